import { generateKeyPairSync, hash, sign } from 'node:crypto';
import { signedText } from '@plane3/protocol';
import { expect, onTestFinished, test } from 'vitest';
import { Attachment } from '../src/attachment.ts';
import type { OwnDaemon } from '../src/own-daemon.ts';

const POST = { channel: 'team', seq: 1, body: Buffer.from('post') };

/** With a key of its own, and a frame that it has signed. */
function daemon(epoch: string) {
  const { publicKey, privateKey } = generateKeyPairSync('ed25519');
  const text = signedText(POST.channel, POST.seq, hash('sha256', POST.body));
  return {
    epoch,
    serveKey: `ed25519:${publicKey.export({ format: 'jwk' }).x}`,
    frame: { ...POST, signature: sign(null, Buffer.from(text), privateKey).toString('base64') },
  };
}
const [FIRST, NEXT] = [daemon('1'), daemon('2')];

/** A member that the first daemon has attached by its durable. */
async function attached() {
  const mesh = { serving: FIRST, silentTo: '', describes: 0, called: [] as string[] };
  const answer = async (command: string, data: object) =>
    mesh.silentTo === `${command} for good`
      ? new Promise(() => {})
      : mesh.silentTo === command
        ? { ok: false, outcome: 'unknown', code: 'deadline-exceeded' }
        : { ok: true, instanceId: 'd', epoch: mesh.serving.epoch, data };
  const daemon = {
    call: (command: string) => {
      mesh.called.push(command);
      return answer(command, { mode: 'dlv', renewMs: 60_000 });
    },
    describe: () => {
      mesh.describes++;
      return answer('describe', { serveKey: mesh.serving.serveKey });
    },
  } as unknown as OwnDaemon;
  const ignored = { onChange: () => {}, onAsk: () => {}, onAnswer: () => {} };
  const attachment = new Attachment({
    daemon,
    direct: undefined,
    connected: () => true,
    hasLeftovers: async () => false,
    ...ignored,
  });
  onTestFinished(() => attachment.close());
  await attachment.attach();
  const verdictsAfterAttach = async () => {
    await attachment.attach();
    return [FIRST, NEXT].map(({ frame }) => attachment.verifier?.verifies(frame));
  };
  return { mesh, attachment, verdictsAfterAttach };
}

test('the key is asked for once a term, and kept while no daemon answers', async () => {
  const { mesh, verdictsAfterAttach } = await attached();
  expect(await verdictsAfterAttach()).toEqual([true, false]);
  mesh.silentTo = 'attach';
  expect(await verdictsAfterAttach()).toEqual([true, false]);
  expect(mesh.describes).toBe(1);
});

test('frames of a daemon whose key cannot be had are not judged by that of the one before', async () => {
  const { mesh, verdictsAfterAttach } = await attached();
  mesh.serving = NEXT;
  mesh.silentTo = 'describe';
  expect(await verdictsAfterAttach()).toEqual([undefined, undefined]);
  mesh.silentTo = '';
  expect(await verdictsAfterAttach()).toEqual([false, true]);
});

test('a hand-over anew takes back once, although the counts of the durable show nothing', async () => {
  const { mesh, attachment } = await attached();
  attachment.anew();
  await attachment.attach();
  attachment.lost();
  await attachment.attach();
  expect(mesh.called).toEqual(['attach', 'detach', 'attach', 'attach']);
});

test('and again where that went unanswered', async () => {
  const { mesh, attachment } = await attached();
  mesh.silentTo = 'detach';
  attachment.anew();
  expect(await attachment.attach()).toMatchObject({ answered: false });
  mesh.silentTo = '';
  await attachment.attach();
  expect(mesh.called).toEqual(['attach', 'detach', 'detach', 'attach']);
});

test('a read waits but a moment for a daemon that has left the last attach unanswered', async () => {
  const { mesh, attachment } = await attached();
  mesh.silentTo = 'attach';
  await attachment.ask();
  mesh.silentTo = 'attach for good';
  expect(await attachment.ask()).toMatchObject({ answered: false });
});
