packages:
  - packages/*
  - apps/*
  - examples
  - docs/site

# exact versions only; pnpm-lock.yaml names no registry host (keep lockfile-include-tarball-url off, its default)
savePrefix: ""
saveWorkspaceProtocol: true
linkWorkspacePackages: true
strictPeerDependencies: false
autoInstallPeers: true
engineStrict: true

# no dependency needs a build script today; a new one must be listed here on purpose, or the install fails
strictDepBuilds: true
allowBuilds:
  esbuild: false # works without its install script; tsup brings it
  pnpm: false # bin/pnpm.mjs finds the program without it

# dependency-cruiser parses with the TypeScript JS API, which TypeScript 7 no longer has; without this it reads 0 files and says all is well
packageExtensions:
  dependency-cruiser@18:
    dependencies:
      typescript: 6.0.3
