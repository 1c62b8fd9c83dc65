// A member that knows only the wire contract: it takes whatever comes and confirms it at once.
import { handOverDurable, lifecycleKey } from '../../packages/protocol/dist/index.js';

const BATCH = 256;
const PULL_NS = 20e9;
const EMPTY = new Uint8Array(0);

export class BenchAgent {
  /** @param mode `dlv`: by its durable; `direct`: plain messages */
  constructor(mesh, lifecycle, creds, mode) {
    Object.assign(this, { mesh, lifecycle, creds, mode });
    this.received = 0;
    this.firstMs = undefined;
    this.latencies = [];
  }

  async open(openCaller) {
    this.link = await this.mesh.link(this.lifecycle.actor, () => this.creds);
    this.caller = await openCaller(this.link, this.lifecycle);
  }

  #take(m) {
    this.received++;
    this.firstMs ??= performance.now();
    const at = /"t":([0-9.]+)/.exec(m.string())?.[1];
    if (at !== undefined) this.latencies.push(performance.now() - Number(at));
  }

  async attach() {
    if (this.mode === 'direct') await this.#attachDirectly();
    else this.#pullForEver();
  }

  /** Confirms what came in one go in one message. */
  async #attachDirectly() {
    const { nc } = this.link;
    const key = lifecycleKey(this.lifecycle);
    const { prefix } = this.mesh.names;
    let tokens = [];
    const confirm = () => {
      if (this.isClosed) return;
      nc.publish(`${prefix}.hand-ack.${key}`, JSON.stringify(tokens));
      tokens = [];
    };
    this.sub = nc.subscribe(`${prefix}.hand.${key}`, {
      callback: (_, m) => {
        const token = m.headers?.get('Cotal-Token') ?? '';
        if (token === '') return;
        this.#take(m);
        if (tokens.push(token) === 1) setImmediate(confirm);
      },
    });
    const args = { mode: 'direct', window: 64, bytes: 1 << 20 };
    const renew = async () => {
      const o = await this.caller.call('attach', args, { deadlineMs: 20_000 });
      if (!o.ok) throw new Error(JSON.stringify(o));
      return o.data.renewMs;
    };
    this.renewing = setInterval(() => void renew().catch(() => {}), (await renew()) / 2);
  }

  #pullForEver() {
    const { nc, inboxPrefix } = this.link;
    const stream = this.mesh.names.streams.dlv;
    const subject = `$JS.API.CONSUMER.MSG.NEXT.${stream}.${handOverDurable(this.lifecycle)}`;
    const inbox = `${inboxPrefix}.pull`;
    let left = 0;
    const pull = () => {
      left = BATCH;
      nc.publish(subject, JSON.stringify({ batch: BATCH, expires: PULL_NS }), { reply: inbox });
    };
    this.sub = nc.subscribe(inbox, {
      callback: (_, m) => {
        if (m.subject === inbox) return void pull(); // a status
        this.#take(m);
        m.respond(EMPTY);
        if (--left <= BATCH / 2) pull();
      },
    });
    pull();
  }

  async close() {
    this.isClosed = true;
    this.sub?.unsubscribe();
    clearInterval(this.renewing);
    await this.link.close();
  }
}
