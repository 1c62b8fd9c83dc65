import { join } from 'node:path';
import { spaceNames } from '@plane3/protocol';
import { serverConfig, spacePaths, TrustStore } from '@plane3/space';
import { AdminLinks, missingRoute } from '@plane3/space/nats';
import { makeDir, type NatsProc, startNats } from '@plane3/testkit';
import { expect, onTestFinished, test } from 'vitest';

/** `left` and `right` dial `middle`, and each other only where it can tell them how. Answers what each of them finds. */
async function threeBrokers(areIntroduced: boolean) {
  const root = makeDir('routes');
  const trust = await new TrustStore(root).create('main');
  const start = async (name: string, cluster: string): Promise<NatsProc> => {
    const own = await serverConfig(spacePaths(join(root, name), 'main'), trust, { port: -1 });
    const named = own.replace(/^server_name:.*$/m, `server_name: ${name}`);
    const config = `${named.replace(/^jetstream \{[^}]*\}\n/m, '')}cluster { name: c, listen: "127.0.0.1:-1", ${cluster} }\n`;
    const nats = await startNats({ config, jetstream: false });
    onTestFinished(() => nats.stop());
    return nats;
  };
  const middle = await start('middle', 'routes: []');
  const line = await middle.waitForLine(/Listening for route connections on .*:\d+/);
  const nowhere = areIntroduced ? '' : ', advertise: "127.0.0.1:1"';
  const routes = `routes: ["nats://127.0.0.1:${/(\d+)$/.exec(line)?.[1]}"]${nowhere}`;
  const [left, right] = [await start('left', routes), await start('right', routes)];
  const at = [left, middle, right].map(({ url }) => {
    const transport = { kind: 'plain' } as const;
    const links = new AdminLinks({ trust, names: spaceNames('main'), servers: [url], transport });
    onTestFinished(() => links.close());
    return links;
  });
  return { right, found: (count = 3) => Promise.all(at.slice(0, count).map(missingRoute)) };
}

test('two brokers without a route to each other are named, whichever of the three is asked, until one is frozen', async () => {
  const { found, right } = await threeBrokers(false);
  await expect.poll(() => found()).toEqual(Array(3).fill(['left', 'right']));
  right.pause(); // `middle` still lists it, as for a while one of a whole cluster
  onTestFinished(() => right.resume());
  await expect.poll(() => found(2)).toEqual([undefined, undefined]);
});

test('none are in a whole cluster', async () => {
  const { found, right } = await threeBrokers(true);
  await right.waitForLine(/Route connection created/);
  await expect.poll(() => found()).toEqual([undefined, undefined, undefined]);
});
