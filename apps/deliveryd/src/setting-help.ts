import * as z from 'zod';
import { type Settings, settingsSchema } from './settings.ts';

/** Kinds, bounds and defaults as a JSON Schema. */
export const settingShapes = () =>
  z.toJSONSchema(settingsSchema, { io: 'input', unrepresentable: 'any' }).properties ?? {};

/** What each setting means; the reference page is made from this. */
export const SETTING_HELP: Readonly<Record<keyof Settings, string>> = {
  space: 'the space to serve',
  root: 'the folder that holds `.cotal`',
  server: 'broker addresses, with commas between; unset: what the mesh record says',
  tls: 'demand TLS; a mesh record that demands it cannot be overridden downwards',
  tlsCa: 'demand TLS, with this authority',
  sync: '`always`: the broker syncs to disk before it answers, and copies are written in batches that share a sync; unset: what the mesh record says',
  creds: 'credential file for the space account; unset: the one of the root',
  vaultCreds: 'credential file for the vault; unset: the one of the root',
  brokers: 'names of all brokers of a cluster: without them nobody can be proved gone from it',
  shards: 'how many shards the space has: its first daemon fixes it; unset: what it fixed, else 1',
  shard: 'the shards that this daemon serves; unset: all that it does not stand by for',
  standby: 'those that it takes over when nobody has held them for `standbyMs`',
  standbyMs: 'see `standby`',
  logLevel: 'the least that is logged',
  ackWaitMs: 'how long a copy may wait for its confirmation before the broker repeats it',
  detachGraceMs:
    'how long the copies of a member that went away stay handed over; unset: `ackWaitMs`',
  attemptsMax: 'an entry that its member refused so often becomes a dead letter',
  windowEntries: 'copies that one member may have unconfirmed',
  windowBytes: 'their bytes together',
  memberEntriesMax: 'entries that may wait for one member; posts beyond are named to it as lost',
  memberBytesMax: 'their bytes together',
  mentionsPerMinute: 'copies for mentioned peers that one sender may cause',
  catchUpPosts: 'how far back a join may claim, in posts',
  catchUpMs: 'how far back a join may claim, in time',
  feedEveryMs: 'how often the display feed of memberships looks who is there',
  viewFreshnessMs: 'a view of a bucket that was not proved current for this long decides nothing',
  onRecreated:
    'a channel stream that was made anew: refuse and say so, or take it up; what the old one held above the cursor is lost either way. With `restart` a start also accepts memberships made anew, and a loss of rights for which an earlier one was refused: do not leave it set',
  http: '`HOST:PORT` of live, ready, status, metrics and the status page; unset: nobody listens',
  httpToken: 'opens status and metrics over HTTP; unset: a new one at each start',
  timersCompareMs: 'from one comparison of armed timers with waiting ones to the next',
  brokerGoneMs: 'the daemon ends when the broker was out of reach for this long',
};
