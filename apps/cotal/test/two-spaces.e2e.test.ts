import { expect, onTestFinished, test } from 'vitest';
import { Mesh } from './cli.ts';

/** The address of the broker of a space `main`, and another root. */
async function besideMain(...flags: string[]): Promise<{ url: string; other: Mesh }> {
  const [main, other] = [new Mesh(), new Mesh()];
  onTestFinished(async () => void (await Promise.all([main.end(), other.end()])));
  const { broker } = await main.ok<{ broker: string | { url: string } }>('up', ...flags);
  return { url: typeof broker === 'string' ? broker : broker.url, other };
}

test('an open space takes no stream of another one that has the name of one of its own', async () => {
  const { url, other } = await besideMain('--open');
  const up = (space: string) => other.run('up', '--open', '--server', url, '--space', space);
  for (const space of ['ACK_main', 'REQ_main'])
    expect(await up(space)).toMatchObject({
      code: 9,
      stderr: expect.stringContaining('of another space'),
    });
  expect((await up('main2')).code).toBe(0);
});

test('a new space is told that the broker of another one does not know its keys', async () => {
  const { url, other } = await besideMain();
  expect(await other.run('up', '--server', url)).toMatchObject({
    code: 7,
    stderr: expect.stringMatching(/repair: .*one space/),
  });
});
