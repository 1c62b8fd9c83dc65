// Many members of a mesh at the price of one connection, whose credential may do anything in the space
// account, as none of a mesh may. They know the wire contract alone and confirm at once what comes.
import { encodeUser, fmtCreds } from '@nats-io/jwt';
import { createUser } from '@nats-io/nkeys';
import { Caller } from '../../packages/endpoint/dist/nats/index.js';
import { headerBlockOf, JetStreamApi, Publisher } from '../../packages/link/dist/index.js';
import {
  bucketSubject,
  handOverDurable,
  handOverDurableConfig,
  lifecycleKey,
} from '../../packages/protocol/dist/index.js';
import { AdminLinks } from '../../packages/space/dist/nats/index.js';

const BATCH = 512;
const PULL_NS = 5e9;
const AT_ONCE = 100;
const EMPTY = new Uint8Array(0);
export const WINDOW = { mode: 'direct', window: 64, bytes: 1 << 20 };
const encode = (value) => new TextEncoder().encode(JSON.stringify(value));
const must = (o) => {
  if (o.kind !== 'done') throw new Error(JSON.stringify(o));
  return o.value;
};

const TOKEN_LINE = Buffer.from('\r\nCotal-Token: ');

/** The members share two cores with what is measured, so they take no other header apart. */
function tokenOf(m) {
  const block = headerBlockOf(m);
  const line = block?.indexOf(TOKEN_LINE) ?? -1;
  if (line < 0) return undefined;
  const from = line + TOKEN_LINE.length;
  return block.toString('latin1', from, block.indexOf('\r', from));
}

export class Crowd {
  /** `tally` counts for a crowd and all its parts. */
  constructor(mesh, link, members, tally = { received: 0 }) {
    Object.assign(this, { mesh, link, members, tally });
    this.ears = [];
    this.firstMs = undefined;
    /** Of each copy from its post on, while somebody has put a list here. */
    this.latencies = undefined;
    /** What is to be confirmed, while they are busy. */
    this.putOff = undefined;
  }

  /** @param channels patterns that all of them may read */
  static async of(mesh, count, channels) {
    const { names, trust } = mesh;
    const user = createUser();
    const every = { allow: ['>'], deny: [] };
    const signer = trust.signer('space');
    const rights = { pub: every, sub: every };
    const jwt = await encodeUser('crowd', user, trust.accountKey('space'), rights, { signer });
    const creds = fmtCreds(jwt, user);
    const link = await mesh.link('crowd', () => creds);
    const admin = new AdminLinks(mesh.adminOptions());
    const rows = new Publisher(await admin.get('operator-vault'));
    const durables = new JetStreamApi(await admin.get('provisioner'));
    const make = async (n) => {
      const lifecycle = { owner: 'local', actor: `crowd${n}`, uid: String(n).padStart(26, 'a') };
      const may = { allowSubscribe: channels, issuedAllowSubscribe: channels };
      const row = { name: lifecycle.actor, ...may, revision: 1, updatedAt: Date.now() };
      const subject = bucketSubject(names.buckets.acl, lifecycleKey(lifecycle));
      must(await rows.publish(subject, encode(row), undefined));
      const config = handOverDurableConfig(names, lifecycle, undefined, link.isClustered);
      must(
        await durables.consumerCreate(names.streams.dlv, { ...config, name: config.durable_name }),
      );
      const { prefix } = names;
      return { lifecycle, caller: must(await Caller.open({ link, prefix, caller: lifecycle })) };
    };
    const members = [];
    for (let n = 0; n < count; n += AT_ONCE) {
      const some = Array.from({ length: Math.min(AT_ONCE, count - n) }, (_, i) => make(n + i));
      members.push(...(await Promise.all(some)));
    }
    await admin.close();
    return new Crowd(mesh, link, members);
  }

  /** The first `count` of them; their times are kept apart. */
  first(count) {
    return new Crowd(this.mesh, this.link, this.members.slice(0, count), this.tally);
  }

  /** All behind the first `count`. */
  behind(count) {
    return new Crowd(this.mesh, this.link, this.members.slice(count), this.tally);
  }

  /** What the last one was answered. */
  async #ask(command, args, atOnce = AT_ONCE) {
    let last;
    for (let n = 0; n < this.members.length; n += atOnce) {
      const some = this.members.slice(n, n + atOnce);
      const calls = some.map((m) => m.caller.call(command, args, { deadlineMs: 30_000 }));
      for (const o of await Promise.all(calls)) {
        if (!o.ok) throw new Error(JSON.stringify(o));
        last = o.data;
      }
    }
    return last;
  }

  join(channel) {
    return this.#ask('join', { channel });
  }

  health() {
    return this.#ask('health', {});
  }

  async attach(mode) {
    for (const { lifecycle } of this.members)
      if (mode === 'dlv') this.#pull(lifecycle);
      else this.#listen(lifecycle);
    if (mode === 'direct') await this.attachDeaf();
  }

  /** Directly, and nothing is confirmed: as agents in the middle of a turn. */
  async attachDeaf() {
    const { renewMs } = await this.#ask('attach', WINDOW, this.members.length);
    this.renewing = setInterval(
      () => void this.#ask('attach', WINDOW).catch(() => {}),
      renewMs / 2,
    );
  }

  /** They take what comes, and confirm it only after `run`. */
  async busyDuring(run) {
    this.putOff = [];
    const result = await run();
    for (const confirm of this.putOff) confirm();
    this.putOff = undefined;
    return result;
  }

  async detach() {
    clearInterval(this.renewing);
    for (const ear of this.ears.splice(0)) ear.unsubscribe();
    await this.#ask('detach', WINDOW);
  }

  #take(m) {
    this.tally.received++;
    this.firstMs ??= performance.now();
    if (this.latencies === undefined) return;
    const at = /"t":([0-9.]+)/.exec(m.string())?.[1];
    if (at !== undefined) this.latencies.push(performance.now() - Number(at));
  }

  #hear(subject, callback) {
    this.ears.push(this.link.nc.subscribe(subject, { callback: (_, m) => callback(m) }));
  }

  #listen(lifecycle) {
    const { prefix } = this.mesh.names;
    const key = lifecycleKey(lifecycle);
    let tokens = [];
    const confirm = () => {
      this.link.nc.publish(`${prefix}.hand-ack.${key}`, JSON.stringify(tokens));
      tokens = [];
    };
    this.#hear(`${prefix}.hand.${key}`, (m) => {
      const token = tokenOf(m);
      if (token === undefined) return;
      this.#take(m);
      if (tokens.push(token) > 1) return;
      if (this.putOff === undefined) setImmediate(confirm);
      else this.putOff.push(confirm);
    });
  }

  #pull(lifecycle) {
    const { nc, inboxPrefix } = this.link;
    const stream = this.mesh.names.streams.dlv;
    const inbox = `${inboxPrefix}.${lifecycleKey(lifecycle)}`;
    const subject = `$JS.API.CONSUMER.MSG.NEXT.${stream}.${handOverDurable(lifecycle)}`;
    let left = 0;
    const pull = () => {
      left = BATCH;
      nc.publish(subject, JSON.stringify({ batch: BATCH, expires: PULL_NS }), { reply: inbox });
    };
    this.#hear(inbox, (m) => {
      if (m.subject === inbox) return pull(); // a status: its time is over
      this.#take(m);
      if (this.putOff === undefined) m.respond(EMPTY);
      else this.putOff.push(() => m.respond(EMPTY));
      if (--left === 0) pull();
    });
    pull();
  }
}
