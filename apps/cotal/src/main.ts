// Whoever reads (`| head`) may have seen enough: the verb ends by itself, with its own exit code.
process.stdout.on('error', () => {});

// The daemon runs for months and has no use for the other verbs (ADR 54).
const argv = process.argv.slice(2);
if (argv[0] === 'deliver') {
  const { runDaemon } = await import('./run-daemon.ts');
  process.exit(await runDaemon(argv.slice(1)));
}
const { runVerb } = await import('./run-verb.ts');
await runVerb(argv);
