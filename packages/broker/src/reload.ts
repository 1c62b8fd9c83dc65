import { createReadStream } from 'node:fs';
import { stat } from 'node:fs/promises';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { Plane3Error } from '@plane3/protocol';
import { logLinesOf } from './log-lines.ts';
import type { BrokerRecord } from './record.ts';
import { signalProved } from './stop.ts';

const RELOAD_MAX_MS = 5_000;
const LOOK_EVERY_MS = 20;
const RELOADED = '[INF] Reloaded server configuration';
const REFUSED = '[ERR] Failed to reload server configuration: ';

/**
 * Has a detached broker read its configuration and its certificate anew, and waits until its log says
 * so: connections stay. Throws `failed-precondition` with what speaks against it.
 */
export async function reloadBroker(record: BrokerRecord): Promise<void> {
  const { logFile = '' } = record;
  const start = await stat(logFile).then(
    ({ size }) => size,
    () => 0,
  );
  await signalProved(record, 'SIGHUP');
  let why = `it did not say so within ${RELOAD_MAX_MS} ms`;
  for (const endMs = performance.now() + RELOAD_MAX_MS; performance.now() < endMs;) {
    const said = await text(createReadStream(logFile, { start })).catch(() => '');
    const lines = logLinesOf(`\n${said}`).map((line) => line.text);
    if (lines.some((line) => line.startsWith(RELOADED))) return;
    const refusal = lines.find((line) => line.startsWith(REFUSED));
    if (refusal !== undefined) {
      why = refusal.slice(REFUSED.length);
      break;
    }
    await sleep(LOOK_EVERY_MS);
  }
  throw new Plane3Error('failed-precondition', {
    detail: `the broker does not read its configuration anew: ${why}`,
    help: 'start it again: cotal down && cotal up',
  });
}
