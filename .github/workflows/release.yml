# Publishes every package whose version is not published yet, each with a signed statement of the
# commit and the run that made it. Begun by hand, after `npm run version` was landed.
name: release
on: workflow_dispatch
permissions:
  contents: read
  id-token: write # signs the statement, and stands in for a token where npm trusts this workflow
jobs:
  release:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    env:
      CI: "true"
      NPM_CONFIG_PROVENANCE: "true"
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: sudo apt-get update && sudo apt-get install --yes --no-install-recommends chromium
      - run: npm run bootstrap
      - run: node scripts/packing/name-repository.mjs "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
      - run: npm run release
