import type { JetStreamApi, Link, Msg } from '@plane3/link';
import { done } from '@plane3/protocol';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { NatsPostRun } from '../src/nats/post-run.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const STREAM = 'CHAT';
const CONSUMER = 'fanout';
const CREATED = 'then';

/** A consumer as the broker has it, some milliseconds away, now more and now less. */
class Consumer {
  private pulls: { left: number }[] = [];
  private hear: (m: Msg) => void = () => {};
  private inbox = '';
  private handedOut = 0;
  private sent = 0;
  /** Posts that it has and does not give out. */
  withheld = 0;

  get asked(): number {
    return this.pulls.reduce((sum, p) => sum + p.left, 0);
  }

  private soon(f: () => void): void {
    setTimeout(f, 1 + (this.sent++ % 4));
  }

  readonly link = {
    inboxPrefix: '_INBOX',
    connected: true,
    maxPayload: 1 << 20,
    onLost: () => () => {},
    onDenied: () => () => {},
    subscribe: async (inbox: string, hear: (m: Msg) => void) => {
      this.inbox = inbox;
      this.hear = hear;
      return done({ unsubscribe: () => {} });
    },
    publish: (subject: string, body: Uint8Array) => {
      if (!subject.startsWith('$JS.API.CONSUMER.MSG.NEXT.')) return;
      const { batch, expires } = JSON.parse(new TextDecoder().decode(body));
      this.soon(() => this.wait({ left: batch }, expires / 1_000_000));
    },
  } as unknown as Link;

  readonly api = {
    consumerInfo: () =>
      new Promise((ok) => {
        this.soon(() => {
          const delivered = { consumer_seq: this.handedOut };
          const num_waiting = this.pulls.length;
          const info = done({
            created: CREATED,
            config: {},
            delivered,
            num_waiting,
            num_pending: this.withheld,
          });
          this.soon(() => ok(info));
        });
      }),
    streamInfo: async () => done({ state: { last_seq: this.handedOut } }),
  } as unknown as JetStreamApi;

  private wait(pull: { left: number }, ms: number): void {
    this.pulls.push(pull);
    setTimeout(() => {
      if (!this.pulls.includes(pull)) return;
      this.pulls = this.pulls.filter((p) => p !== pull);
      const headers = { code: 408, get: () => String(pull.left), has: () => false };
      this.soon(() => this.hear({ subject: this.inbox, headers } as unknown as Msg));
    }, ms);
  }

  post(): void {
    const pull = this.pulls.shift();
    if (pull === undefined) return;
    if (--pull.left > 0) this.pulls.push(pull);
    const seq = ++this.handedOut;
    const reply = `$JS.ACK.${STREAM}.${CONSUMER}.1.${seq}.${seq}.1000000000.0`;
    this.hear({
      subject: 'a.post',
      reply,
      data: new Uint8Array(1),
      _msg: { hdr: -1 },
    } as unknown as Msg);
  }
}

async function runOf(consumer: Consumer, broken: (why: string) => void): Promise<NatsPostRun> {
  const { link, api } = consumer;
  const opened = await NatsPostRun.open({
    link,
    api,
    stream: STREAM,
    consumer: CONSUMER,
    fromSeq: 1,
    isPublic: true,
    created: CREATED,
    sink: {
      post: ({ seq }) => {
        run.ask(1);
        run.passed(seq);
      },
      broken,
    },
  });
  if (opened.kind !== 'done') throw new Error(opened.kind);
  const run = opened.value;
  return run;
}

test('in a quiet hour no more is asked for than before it, however the ends of pulls and looks at them meet', async () => {
  const consumer = new Consumer();
  const run = await runOf(consumer, (why) => expect.fail(why));
  for (let i = 0; i < 4; i++) run.ask(128);
  for (let i = 0; i < 360; i++) {
    await vi.advanceTimersByTimeAsync(10_000);
    consumer.post();
  }
  await vi.advanceTimersByTimeAsync(5_000);
  expect(consumer.asked).toBeGreaterThan(0);
  expect(consumer.asked).toBeLessThanOrEqual(512);
  run.close();
});

test('a run that asks for posts which wait, and gets none, says so', async () => {
  const [consumer, broken] = [new Consumer(), vi.fn()];
  const run = await runOf(consumer, broken);
  consumer.withheld = 3;
  await vi.advanceTimersByTimeAsync(60_000); // nobody has asked
  run.ask(128);
  for (let i = 0; i < 10; i++) {
    await vi.advanceTimersByTimeAsync(5_000);
    consumer.post();
  }
  expect(broken).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(20_000);
  expect(broken.mock.calls).toEqual([['3 posts wait, and the consumer gives out none']]);
});
