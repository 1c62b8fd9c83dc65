// What the auditor looks at once all is quiet: the posts that are stored, what is left behind, the log.
import { setTimeout as sleep } from 'node:timers/promises';
import { JetStreamApi } from '../../packages/link/dist/index.js';
import {
  handOverBarrierSubject,
  inboxCursorSubject,
  parseChat,
  principalId,
} from '../../packages/protocol/dist/index.js';
import { markerOf } from './people.mjs';

const STORE_READS_AT_ONCE = 64;
const FOLLOW_EVERY_MS = 5_000;
const SEEN_AGAIN = 200;
const LOOKS_MAX = 10;

export const must = (what, o) => {
  if (o.kind === 'done') return o.value;
  throw new Error(`${what}: ${o.kind === 'refused' ? `${o.reason} ${o.detail}` : o.cause}`);
};

/** Every post that CHAT has kept at any time: it forgets the oldest of a sender above a thousand. */
export class ChatLog {
  #world;
  #bySeq = new Map();
  #next = 1;

  constructor(world) {
    this.#world = world;
  }

  get posts() {
    return [...this.#bySeq.values()];
  }

  /** Until the load ends; what one look misses the next one sees. */
  async follow() {
    while (!this.#world.stopping) {
      await sleep(FOLLOW_EVERY_MS);
      await this.look(this.#next - SEEN_AGAIN).catch(() => {});
    }
  }

  /** A broker that was killed may have given a sequence anew: the last ones are read again. */
  async look(fromSeq = 1) {
    const { mesh } = this.#world;
    const { link } = await mesh.linkAs('delivery');
    try {
      const api = new JetStreamApi(link);
      const { state } = must('chat', await api.streamInfo(mesh.names.streams.chat));
      const firstSeq = Math.max(fromSeq, state.first_seq);
      for (let from = firstSeq; from <= state.last_seq; from += STORE_READS_AT_ONCE)
        await this.#read(api, from, Math.min(state.last_seq, from + STORE_READS_AT_ONCE - 1));
      this.#next = state.last_seq + 1;
    } finally {
      await link.close();
    }
  }

  async #read(api, from, to) {
    const { prefix, streams } = this.#world.mesh.names;
    const seqs = Array.from({ length: to - from + 1 }, (_, n) => from + n);
    for (const got of await Promise.all(seqs.map((s) => api.atSeq(streams.chat, s)))) {
      const m = must('post', got);
      if (m === undefined) continue;
      const message = JSON.parse(new TextDecoder().decode(m.body));
      const { from: sender, channel } = parseChat(prefix, m.subject);
      const { id, mentions = [] } = message;
      const marker = markerOf(message);
      const post = { seq: m.seq, from: principalId(sender), channel, marker, id, mentions };
      this.#bySeq.set(m.seq, post);
    }
  }
}

/**
 * What the store and the hand-over stream still hold, by member; and the posts that fan-out has not
 * read yet, by shard: as long as there are any, two empty stores say nothing.
 */
export async function leftBehind(world, shards = 1) {
  const { names } = world.mesh;
  const { prefix, streams } = names;
  const vault = await world.mesh.linkAs('delivery-vault');
  const space = await world.mesh.linkAs('delivery');
  const count = async (link, stream, filter) => {
    const api = new JetStreamApi(link);
    const info = await api.streamInfo(stream, { subjectsFilter: filter });
    return must(stream, info).state.subjects ?? {};
  };
  const inbox = await count(vault.link, streams.inbox, `${prefix}.dinbox.*.*.*`);
  const dlv = await count(space.link, streams.dlv, `${prefix}.dlv.*.*.*`);
  delete dlv[handOverBarrierSubject(prefix)]; // of a daemon that was killed at it: no copy, and it expires
  const dead = await count(vault.link, streams.dead, '>');
  const unread = {};
  const posts = must(streams.chat, await new JetStreamApi(space.link).streamInfo(streams.chat));
  for (let shard = 0; shard < shards; shard++) {
    const subject = inboxCursorSubject(prefix, shard);
    const cursor = must(subject, await new JetStreamApi(vault.link).lastOf(streams.inbox, subject));
    const { seq } = JSON.parse(new TextDecoder().decode(cursor.body));
    unread[subject] = posts.state.last_seq - seq;
  }
  await vault.link.close();
  await space.link.close();
  return { inbox, dlv, dead, unread };
}
export const sum = (counts) => Object.values(counts).reduce((a, b) => a + b, 0);

/** Lines at warning or above, by event; what a fault explains is for the reader to judge. */
export function noise(lines) {
  const counts = {};
  for (const l of lines.filter((x) => x.level >= 40)) {
    const key = `${l.level} ${l.event ?? l.msg} ${l.code ?? l.reason ?? l.why ?? ''}`.slice(0, 140);
    counts[key] = (counts[key] ?? 0) + 1;
  }
  return counts;
}

/** A busy machine may fail a look once; the verdict needs each of them. */
export async function patiently(look) {
  for (let n = 1; ; n++) {
    try {
      return await look();
    } catch (e) {
      if (n === LOOKS_MAX) throw e;
      await sleep(1_000);
    }
  }
}
