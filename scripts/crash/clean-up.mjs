/** Not through yet. */
const open = new Set();
let isListening = false;
let isBrokenOff = false;

const tell = (why) => process.stderr.write(`${why?.stack ?? why}\n`);

async function breakOff(exit) {
  isBrokenOff = true;
  for (const once of open) await once().catch(tell);
  process.exit(exit);
}

/**
 * The listeners stay. Under overload one failure comes with others, and a Ctrl-C arrives twice, from
 * the terminal and from npm: without a listener the second would end the process in the middle.
 */
function listen() {
  isListening = true;
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(name, () => breakOff(130));
  // Rejections that nobody handles come here, too.
  process.on('uncaughtException', (why) => {
    tell(why);
    void breakOff(1);
  });
}

/**
 * Sees to it that `cleanUp` runs once and to its end, however the script ends: what it has started
 * lives in sessions of its own and would stay. Answers the function for the orderly end.
 */
export function cleanUpAtAnyEnd(cleanUp) {
  if (isBrokenOff) throw new Error('broken off: nothing more is begun');
  if (!isListening) listen();
  let cleaning;
  const once = () => {
    cleaning ??= cleanUp().finally(() => open.delete(once));
    return cleaning;
  };
  open.add(once);
  return once;
}
