/**
 * Sees to it that `cleanUp` runs once and to its end, however the script ends: what it has started
 * lives in sessions of its own and would stay. Answers the function for the orderly end.
 *
 * The listeners stay. Under overload one failure comes with others, and a Ctrl-C arrives twice, from
 * the terminal and from npm: without a listener the second would end the process in the middle.
 */
export function cleanUpAtAnyEnd(cleanUp) {
  let cleaning;
  const once = () => {
    cleaning ??= cleanUp();
    return cleaning;
  };
  const tell = (why) => process.stderr.write(`${why?.stack ?? why}\n`);
  const breakOff = async (exit) => {
    await once().catch(tell);
    process.exit(exit);
  };
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(name, () => breakOff(130));
  // Rejections that nobody handles come here, too.
  process.on('uncaughtException', (why) => {
    tell(why);
    void breakOff(1);
  });
  return once;
}
