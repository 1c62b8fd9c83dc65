import { readFileSync } from 'node:fs';
import { type LinkOptions, openLink } from '@plane3/link';
import { eventually, type Relay } from '@plane3/testkit';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { createLogger, fingerprintOf, resolveMesh, resolveSettings } from '../src/index.ts';
import type { Mesh } from '../src/mesh.ts';
import { StandingLinks } from '../src/standing-links.ts';
import { fileOf, renewFiles } from './renewing.ts';
import { World } from './world.ts';

const HOUR_MS = 3_600_000;

let world: World;
beforeAll(async () => {
  world = await World.start();
});
afterAll(() => world.stop());

/** Resolves when the next dial has sent its credential; the answer is held back. */
const heldDial = (relay: Relay): Promise<void> =>
  new Promise((ok) =>
    relay.onceSeen('toServer', 'CONNECT {', () => {
      relay.hold('toClient');
      ok();
    }),
  );

/** The links of these names go by a relay, and wait for it. */
const through = (ways: Record<string, Relay>): Partial<Mesh> => ({
  connect: (o: LinkOptions) => {
    const url = ways[o.name.replace('deliveryd-', '')]?.url;
    const servers = url === undefined ? o.servers : [url];
    return openLink({ ...o, servers, connectTimeoutMs: 60_000 });
  },
});

function standingLinks(mesh: Partial<Mesh>) {
  const settings = resolveSettings({ flags: { space: 'main', root: world.root }, env: {} });
  const log = createLogger({ space: 'main', level: 'silent' });
  const standing = new StandingLinks({ ...resolveMesh(settings), ...mesh }, log);
  onTestFinished(() => standing.stop());
  const open = async (name: string, credential: 'delivery' | 'vault') => {
    const link = await standing.open(name, credential, []);
    onTestFinished(() => link.close());
    return link;
  };
  return { standing, open };
}

// Within one second only its lifetime makes a token another one.
test.each([
  ['a later', 'behind', 1],
  ['a later', 'during', 2],
  ['its first', 'behind', 3],
  ['its first', 'during', 4],
])(
  'a link that makes %s dial with the old credential, which ends %s an adoption, hides nothing and gets the new',
  async (which, when, hours) => {
    const [way, vaultWay] = [await world.relay(), await world.relay()];
    const { standing, open } = standingLinks(through({ far: way, vault: vaultWay }));
    await open('near', 'delivery');
    await open('vault', 'vault');
    const before = which === 'a later' ? await open('far', 'delivery') : undefined;
    const dials = heldDial(way);
    way.cut();
    const opening = before ?? open('far', 'delivery');
    await dials;

    const [token = 'none'] = await renewFiles(world, hours * HOUR_MS);
    const vaultDials = when === 'during' ? heldDial(vaultWay) : undefined;
    const reloading = standing.reload();
    await (vaultDials ?? reloading);
    way.release();
    const far = await opening;
    await eventually(() => far.connected);
    vaultWay.release();

    const fingerprint = fingerprintOf(readFileSync(fileOf(world, 'delivery')));
    expect((await reloading)[0]).toMatchObject({ state: 'adopted', fingerprint });
    await expect.poll(() => way.captured('toServer').includes(token)).toBe(true);
    await standing.reload();
  },
);

test('the dials of an adoption begin no other, also where the store has another token at each read', async () => {
  const tokens: Uint8Array[] = [];
  for (let hours = 11; hours < 31; hours++) {
    await renewFiles(world, hours * HOUR_MS);
    tokens.push(readFileSync(fileOf(world, 'delivery')));
  }
  let reads = 0;
  const delivery = () => tokens[reads++ % tokens.length] as Uint8Array;
  const { standing, open } = standingLinks({ delivery });
  const link = await open('near', 'delivery');
  await open('vault', 'vault');
  const reload = vi.spyOn(standing, 'reload');
  await standing.reload();
  await link.flush();
  expect(reload).toHaveBeenCalledOnce();
});

test('a reload that finds an adoption under way is answered with the file that it was asked for', async () => {
  const vaultWay = await world.relay();
  const { standing, open } = standingLinks(through({ vault: vaultWay }));
  await open('near', 'delivery');
  await open('vault', 'vault');
  await renewFiles(world, 41 * HOUR_MS);
  const vaultDials = heldDial(vaultWay);
  const first = standing.reload();
  await vaultDials;

  await renewFiles(world, 42 * HOUR_MS);
  const second = standing.reload();
  vaultWay.release();
  await first;
  expect(await second).toMatchObject(
    (['delivery', 'delivery-vault'] as const).map((name) => ({
      state: 'adopted',
      fingerprint: fingerprintOf(readFileSync(fileOf(world, name))),
    })),
  );
});

test('a dial that ends behind the stop adopts nothing', async () => {
  const way = await world.relay();
  const { standing, open } = standingLinks(through({ far: way }));
  await open('near', 'delivery');
  await open('vault', 'vault');
  const dials = heldDial(way);
  const opening = open('far', 'delivery');
  await dials;
  await renewFiles(world, 43 * HOUR_MS);
  await standing.reload();

  standing.stop();
  const reload = vi.spyOn(standing, 'reload');
  way.release();
  await (await opening).flush();
  expect(reload).not.toHaveBeenCalled();
});

test('a link that comes back with the new credential hides not that another has the old', async () => {
  await renewFiles(world, 50 * HOUR_MS);
  const way = await world.relay();
  const { standing, open } = standingLinks(through({ far: way }));
  await open('near', 'delivery');
  const far = await open('far', 'delivery');
  await open('vault', 'vault');
  await renewFiles(world, 100 * HOUR_MS);
  const back = new Promise<void>((ok) => far.onRestored(() => ok()));
  way.cut();
  await back;
  await far.flush();
  const leftHours = () => (standing.part().counters?.['delivery.left_seconds'] ?? 0) / 3_600;
  expect(leftHours()).toBeCloseTo(50, 0);

  const laterMs = Date.now() + 41 * HOUR_MS;
  const now = vi.spyOn(Date, 'now').mockReturnValue(laterMs);
  onTestFinished(() => now.mockRestore());
  await expect.poll(leftHours).toBeCloseTo(59, 0);
});
