// A host that keeps memberships and entries in stores of its own, here files, and uses nothing but
// registry and reader. Their contracts say what such a store must do: this program runs them.
//   node examples/2-own-store.mjs
import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { done, entryId, refused, unknown } from '@plane3/protocol';
import { entryStoreContract } from '@plane3/reader/contract';
import { decodeRow, encodeRow } from '@plane3/registry';
import { storeContract } from '@plane3/registry/contract';

/** The file, and the stores of this process that follow it. */
class RowFile {
  constructor(file) {
    this.file = file;
    this.followers = new Set();
    this.write({ made: 1, seq: 0, rows: {} });
  }
  read() {
    return JSON.parse(readFileSync(this.file, 'utf8'));
  }
  /** Whole or not at all. */
  write(content) {
    writeFileSync(`${this.file}.new`, JSON.stringify(content));
    renameSync(`${this.file}.new`, this.file);
  }
}

/** A port never rejects: that would end the process. What a call that threw has done is unknown. */
const answering = (store) =>
  new Proxy(store, {
    get: (_, name) =>
      typeof store[name] !== 'function'
        ? store[name]
        : (...args) => {
            const answer = store[name](...args);
            return answer instanceof Promise ? answer.catch((e) => unknown(String(e))) : answer;
          },
  });

const OTHER = unknown('the file was made anew');

/** One process' access; `done`, `refused` and `unknown` are the three answers that there are. */
class FileStore {
  constructor(rows) {
    this.rows = rows;
  }

  async load(sink) {
    this.made = this.rows.read().made;
    this.sink = sink;
    this.rows.followers.add(sink);
    const found = [];
    for (const key of Object.keys(this.rows.read().rows)) {
      const o = await this.read(key);
      if (o.kind === 'done') found.push(o.value);
    }
    return done(found);
  }

  async read(key) {
    const { made, rows } = this.rows.read();
    if (this.isOther(made)) return OTHER;
    if (rows[key] === undefined) return done(undefined);
    const row = decodeRow(key, Buffer.from(rows[key].bytes, 'base64'));
    return row === undefined
      ? refused('malformed', key)
      : done({ row, revision: rows[key].revision });
  }

  write(key, row, expected) {
    return this.set(key, Buffer.from(encodeRow(row)).toString('base64'), expected);
  }

  remove(key, expected) {
    return this.set(key, undefined, expected);
  }

  /**
   * Compare-and-set: the one thing on which everything else rests. Here no write is ever on its way; over a network
   * a removal has to leave a marker (`MembershipStore.remove`).
   */
  async set(key, bytes, expected) {
    const content = this.rows.read();
    if (this.isOther(content.made)) return OTHER;
    if ((content.rows[key]?.revision ?? 0) !== expected) return refused('conflict', key);
    const revision = ++content.seq;
    if (bytes === undefined) delete content.rows[key];
    else content.rows[key] = { bytes, revision };
    this.rows.write(content);
    const row = bytes === undefined ? undefined : decodeRow(key, Buffer.from(bytes, 'base64'));
    for (const f of this.rows.followers) queueMicrotask(() => f.changed(key, row, revision));
    return done(revision);
  }

  async lastSeq() {
    const { made, seq } = this.rows.read();
    return this.isOther(made) ? OTHER : done(seq);
  }

  isCurrent() {
    try {
      return !this.isOther(this.rows.read().made);
    } catch {
      return false;
    }
  }

  /** Once loaded it is about that one file: what another one holds, or lacks, says nothing. */
  isOther(made) {
    return made !== (this.made ?? made);
  }

  async close() {
    this.rows.followers.delete(this.sink);
  }
}

/** The reader's store: what each member is owed, and has not confirmed. */
class FileEntries {
  constructor(rows) {
    this.rows = rows;
  }

  /** As fan-out does; a number is never given twice. */
  put(entry) {
    const content = this.rows.read();
    const storeSeq = ++content.seq;
    const body = Buffer.from(entry.body).toString('base64');
    content.rows[storeSeq] = { ...entry, storeSeq, body };
    this.rows.write(content);
    return storeSeq;
  }

  all(member) {
    const entries = Object.values(this.rows.read().rows);
    return member === undefined ? entries : entries.filter((e) => e.entry.member === member);
  }

  /** At least one entry, however large, while there is one. */
  async read(member, fromSeq, max) {
    const owed = this.all(member).filter((e) => e.storeSeq >= fromSeq);
    const entries = [];
    let bytes = 0;
    for (const e of owed) {
      const body = Buffer.from(e.body, 'base64');
      bytes += body.length;
      if (entries.length === max.entries || (entries.length > 0 && bytes > max.bytes)) break;
      entries.push({ ...e, body });
    }
    const nextSeq = (entries.at(-1)?.storeSeq ?? fromSeq - 1) + 1;
    return done({ entries, nextSeq, complete: entries.length === owed.length, foreign: 0 });
  }

  /** Answers how many there were. */
  drop(isOver) {
    const content = this.rows.read();
    const over = Object.values(content.rows).filter(isOver);
    for (const { storeSeq } of over) delete content.rows[storeSeq];
    this.rows.write(content);
    return over.length;
  }

  async remove(storeSeq) {
    return done(this.drop((e) => e.storeSeq === storeSeq) > 0);
  }

  async removeBelow(member, belowSeq) {
    return done(this.drop((e) => e.entry.member === member && e.storeSeq < belowSeq));
  }

  async members() {
    const counts = new Map();
    for (const { entry } of this.all())
      counts.set(entry.member, (counts.get(entry.member) ?? 0) + 1);
    return done(counts);
  }

  async count(member) {
    return done(this.all(member).length);
  }
}

const folder = mkdtempSync(path.join(os.tmpdir(), 'own-store-'));
let files = 0;
const newFile = () => new RowFile(path.join(folder, `${++files}.json`));

const memberships = async () => {
  const rows = newFile();
  return {
    store: answering(new FileStore(rows)),
    another: async () => answering(new FileStore(rows)),
    plant: async (key, bytes) => {
      const content = rows.read();
      content.rows[key] = { bytes: Buffer.from(bytes).toString('base64'), revision: ++content.seq };
      rows.write(content);
    },
    recreate: async () => {
      rows.write({ made: rows.read().made + 1, seq: 0, rows: {} });
      for (const f of rows.followers) queueMicrotask(() => f.recreated());
    },
    end: async () => {},
  };
};

const entries = async () => {
  const store = new FileEntries(newFile());
  const put = async ({
    member,
    seq,
    channel = 'team',
    kind = 'durable',
    body = [0],
    signature,
  }) => {
    const entry = { member, incarnation: 'example', seq, generation: kind === 'durable' ? 1 : 0 };
    const facts = { entry, entryId: entryId(entry), channel, kind, from: 'local.alice' };
    return store.put({ ...facts, storedAt: Date.now(), body, bodyBytes: body.length, signature });
  };
  return { store: answering(store), put };
};

try {
  for (const [cases, harness] of [
    [storeContract, memberships],
    [entryStoreContract, entries],
  ])
    for (const { name, run } of cases) {
      await run(harness);
      console.log(`holds: ${name}`);
    }
} finally {
  rmSync(folder, { recursive: true });
}
