import { JetStreamApi, type Link, openLink } from '@plane3/link';
import { type NatsProc, startNats } from '@plane3/testkit';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { walk } from '../src/nats/walk.ts';

const STREAM = 'ROWS';
let nats: NatsProc;
let link: Link;
let api: JetStreamApi;
beforeAll(async () => {
  nats = await startNats();
  link = await openLink({ name: 'walk', servers: [nats.url], transport: { kind: 'plain' } });
  api = new JetStreamApi(link);
  const config = { name: STREAM, subjects: ['row.*'], storage: 'file' };
  await api.call(`STREAM.CREATE.${STREAM}`, config);
  for (let i = 0; i < 3; i++) await link.nc.request(`row.${i}`, '', { timeout: 10_000 });
});
afterAll(async () => {
  await link.close();
  await nats.stop();
});

const subjects: string[] = [];
const walkAll = () => {
  subjects.length = 0;
  return walk(link, api, { stream: STREAM, filter: 'row.*' }, ({ m }) => subjects.push(m.subject));
};

it('reads everything that is stored', async () => {
  expect(await walkAll()).toMatchObject({ kind: 'done', value: { seq: 3 } });
  expect(subjects).toEqual(['row.0', 'row.1', 'row.2']);
});

it('a broker that was held up for as long as a pull lives has not said that nothing is left', async () => {
  const publish = link.publish.bind(link);
  // To the broker the pull is over before it looks at it.
  vi.spyOn(link, 'publish').mockImplementationOnce((subject, _, o) =>
    publish(subject, new TextEncoder().encode(JSON.stringify({ batch: 3, expires: 1 })), o),
  );
  expect(await walkAll()).toMatchObject({ kind: 'unknown' });
  expect(subjects).toEqual([]);
  expect(await walkAll()).toMatchObject({ kind: 'done' });
  expect(subjects).toHaveLength(3);
});

it.each([
  ['row.none', {}],
  ['row.0', {}],
  ['row.0', { sinceMs: 1 }],
  ['row.0', { upToSeq: 2 }],
])('a replica that has only %s has not said that nothing is left, %o', async (has, order) => {
  const create = api.consumerCreate.bind(api);
  vi.spyOn(api, 'consumerCreate').mockImplementationOnce((stream, config) =>
    create(stream, { ...config, filter_subject: has }),
  );
  const walked = await walk(link, api, { stream: STREAM, filter: 'row.*', ...order }, () => {});
  expect(walked).toMatchObject({ kind: 'unknown' });
});

it.each([{ upToSeq: 1 }, { sinceMs: Date.now() + 3_600_000 }])(
  'what was not asked for is not missed, %o',
  async (order) => {
    const walked = await walk(link, api, { stream: STREAM, filter: 'row.*', ...order }, () => {});
    expect(walked).toMatchObject({ kind: 'done' });
  },
);

// `x` is what an agent has had the broker answer to that subject (ADR 120).
it.each([
  ...['x', 'rx', 'xr', 'rxxrr', 'xxrxrxx'].map((rows) => [rows, '\x7f'] as const),
  ['rxxrr', '>'] as const,
])(
  'what the broker counts wrongly hides no row, and is no replica that lags: %s under %j',
  async (rows, odd) => {
    const stream = `ODD${rows}${odd.charCodeAt(0)}`;
    await api.call(`STREAM.CREATE.${stream}`, { name: stream, subjects: [`${stream}.>`] });
    for (const [i, what] of [...rows].entries()) {
      if (what === 'r') await link.nc.request(`${stream}.a.${i}.row`, '', { timeout: 10_000 });
      else link.publish('$JS.API.INFO', new Uint8Array(), { reply: `${stream}.a.${odd}.row` });
      const stored = { value: { state: { last_seq: i + 1 } } };
      await expect.poll(() => api.streamInfo(stream), { interval: 2 }).toMatchObject(stored);
    }
    const read: number[] = [];
    const walked = await walk(link, api, { stream, filter: `${stream}.*.*.row` }, ({ seq }) => {
      if (rows[seq - 1] === 'r') read.push(seq);
    });
    expect(walked).toMatchObject({ kind: 'done', value: { seq: rows.length } });
    expect(read).toEqual([...rows].flatMap((what, i) => (what === 'r' ? [i + 1] : [])));
  },
);

it('what went meanwhile is not waited for', async () => {
  const publish = link.publish.bind(link);
  vi.spyOn(link, 'publish').mockImplementationOnce((subject, body, o) => {
    void api.purge(STREAM, { subject: 'row.*' }).then(() => publish(subject, body, o));
  });
  expect(await walkAll()).toMatchObject({ kind: 'done', value: { seq: 3 } });
  expect(subjects).toEqual([]);
});
