// The way of a post as one would write it with the client's own calls and no checks: `js.publish` and
// iterators. Awaited one by one it is the naive loop, with many open the pipelined one. What the daemon
// is compared with, beside the lean loop.
import { setTimeout as sleep } from 'node:timers/promises';
import { jetstream } from '@nats-io/jetstream';

const NS = 1_000_000_000;
const RUN_MS_MAX = 60_000;

/** At most so many promises at a time; with one each is awaited before the next. */
class Window {
  #open = 0;
  #free = () => {};
  constructor(max) {
    this.max = max;
  }
  async add(promise) {
    this.#open++;
    const done = promise.finally(() => {
      this.#open--;
      this.#free();
    });
    done.catch(() => {}); // the last ones are still open when the connection closes
    if (this.max === 1) await done;
    while (this.#open >= this.max)
      await new Promise((ok) => {
        this.#free = ok;
      });
  }
}

/**
 * @param o.members attached members, o.posts posts, o.body of one
 * @param o.open publishes at a time of each stage
 * @returns copies confirmed a second
 */
export async function clientLoop(broker, { members, posts, body, open }) {
  const { names } = broker;
  const { chat, inbox, dlv } = names.streams;
  for (const role of ['chat', 'inbox', 'dlv']) await broker.makeEmpty(role);
  const { link: work, api } = await broker.access();
  const { link: side } = await broker.access();
  const create = async (stream, name, filter) => {
    const config = { name, durable_name: name, ack_policy: 'explicit', ack_wait: 60 * NS };
    const o = await api.consumerCreate(stream, {
      ...config,
      max_ack_pending: 10_000,
      ...(filter === undefined ? {} : { filter_subject: filter }),
    });
    if (o.kind !== 'done') throw new Error(JSON.stringify(o));
  };
  const keys = Array.from({ length: members }, (_, i) => `local.m${i}.${'u'.repeat(26)}`);
  await create(chat, 'loop');
  await create(inbox, 'loop', `${names.prefix}.dinbox.*.*.*`);
  for (const [i, key] of keys.entries()) await create(dlv, `m${i}`, `${names.prefix}.dlv.${key}`);

  const total = members * posts;
  let confirmed = 0;
  let finish;
  const all = new Promise((ok) => {
    finish = ok;
  });
  const runs = [];
  let isOver = false;
  const stage = async (nc, stream, name, each) => {
    const consumer = await jetstream(nc).consumers.get(stream, name);
    const messages = await consumer.consume();
    const ended = (async () => {
      const window = new Window(open);
      for await (const m of messages) if (!isOver) await each(m, window);
    })();
    runs.push({ messages, ended });
  };
  const js = jetstream(work.nc);
  await stage(work.nc, chat, 'loop', async (m, window) => {
    for (const key of keys) await window.add(js.publish(`${names.prefix}.dinbox.${key}`, m.data));
    m.ack();
  });
  await stage(work.nc, inbox, 'loop', async (m, window) => {
    await window.add(js.publish(m.subject.replace('.dinbox.', '.dlv.'), m.data));
    m.ack();
  });
  for (const i of keys.keys())
    await stage(side.nc, dlv, `m${i}`, async (m, window) => {
      await window.add(m.ackAck());
      if (++confirmed === total) finish();
    });
  const poster = jetstream(side.nc);
  const window = new Window(open);
  const began = performance.now();
  for (let i = 0; i < posts; i++)
    await window.add(poster.publish(`${names.prefix}.chat.local.s${i % 16}.team`, body));
  await Promise.race([all, sleep(RUN_MS_MAX, undefined, { ref: false })]);
  const seconds = (performance.now() - began) / 1_000;
  const copiesPerS = confirmed / seconds;
  isOver = true;
  for (const { messages } of runs) messages.stop();
  // A pull may be queued before the stop, and throws on a connection that is closing.
  await Promise.all(runs.map((run) => run.ended));
  await work.close();
  await side.close();
  return copiesPerS;
}
