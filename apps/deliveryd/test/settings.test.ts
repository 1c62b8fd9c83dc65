import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { isPlane3Error } from '@plane3/protocol';
import { describe, expect, it, onTestFinished } from 'vitest';
import { environmentName, resolveSettings, settingsSchema } from '../src/settings.ts';

const flags = { space: 'main', root: '/tmp' };

const refusal = (f: () => unknown): string => {
  try {
    f();
  } catch (e) {
    if (isPlane3Error(e) && e.code === 'settings-invalid') return e.message;
    throw e;
  }
  throw new Error('was accepted');
};

const file = (value: unknown): string => {
  const dir = mkdtempSync(path.join(tmpdir(), 'plane3-settings-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const name = path.join(dir, 'settings.json');
  writeFileSync(name, typeof value === 'string' ? value : JSON.stringify(value));
  return name;
};

describe('settings of the daemon', () => {
  it('come from the flag, else the environment, else the file, else the default', () => {
    const config = file({ windowEntries: 10, ackWaitMs: 5_000, logLevel: 'warn' });
    const s = resolveSettings({
      flags: { ...flags, logLevel: 'debug' },
      env: { DELIVERYD_ACK_WAIT_MS: '7000', DELIVERYD_LOG_LEVEL: 'error' },
      file: config,
    });
    expect(s).toMatchObject({
      logLevel: 'debug',
      ackWaitMs: 7_000,
      windowEntries: 10,
      windowBytes: 1 << 20,
    });
  });

  it('take their place from the file too, before that of who says nothing', () => {
    const unsaid = () => ({ root: '/here', space: 'other' });
    const config = file({ root: '/srv/mesh' });
    expect(resolveSettings({ flags: {}, env: {}, file: config, unsaid })).toMatchObject({
      root: '/srv/mesh',
      space: 'other',
    });
  });

  it('refuse unknown keys wherever they come from', () => {
    expect(refusal(() => resolveSettings({ flags, env: { DELIVERYD_WINDOWS: '1' } }))).toMatch(
      /DELIVERYD_WINDOWS/,
    );
    expect(refusal(() => resolveSettings({ flags, env: {}, file: file({ windw: 1 }) }))).toMatch(
      /windw/,
    );
  });

  it('take no word for "no TLS" that does not say so', () => {
    const tls = (word: string) => resolveSettings({ flags, env: { DELIVERYD_TLS: word } }).tls;
    for (const word of ['1', 'true', 'TRUE', 'yes', 'on']) expect(tls(word), word).toBe(true);
    for (const word of ['0', 'false', 'No', 'off']) expect(tls(word), word).toBe(false);
    for (const word of ['required', 'ture']) expect(refusal(() => tls(word))).toMatch(/tls/);
  });

  it('name every wrong value at once', () => {
    const text = refusal(() =>
      resolveSettings({ flags: { space: '', root: '/tmp', ackWaitMs: 5, shard: 'x' }, env: {} }),
    );
    for (const key of ['space', 'ackWaitMs', 'shard']) expect(text).toMatch(key);
  });

  it('let the grace of a member that went away follow the ack wait', () => {
    const env = { DELIVERYD_ACK_WAIT_MS: '7000' };
    expect(resolveSettings({ flags, env }).detachGraceMs).toBe(7_000);
    expect(resolveSettings({ flags: { ...flags, detachGraceMs: 5 }, env }).detachGraceMs).toBe(5);
  });

  it('refuse a file that is no JSON object', () => {
    expect(refusal(() => resolveSettings({ flags, env: {}, file: file('[1]') }))).toMatch(/object/);
    expect(refusal(() => resolveSettings({ flags, env: {}, file: file('{') }))).toMatch(/JSON/);
    expect(refusal(() => resolveSettings({ flags, env: {}, file: '/nowhere/x' }))).toMatch(/read/);
  });
});

describe('what nobody can have meant', () => {
  const keys = Object.keys(settingsSchema.shape);

  it('an empty variable is one that is not set, never a zero or a no', () => {
    const env = Object.fromEntries(keys.map((key) => [environmentName(key), ' ']));
    const config = file({ tls: true });
    expect(resolveSettings({ flags, env, file: config })).toEqual(
      resolveSettings({ flags, env: {}, file: config }),
    );
  });

  it.each([
    ['shard', '1,'],
    ['brokers', 'a,,b'],
    ['server', 'nats://a:1,nats://user:s3cret@b:1'],
    ['mentionsPerMinute', ''],
    ['catchUpMs', null],
    ['httpToken', 's3cret!pass#word:1234'],
    ['timersCompareMs', 2 ** 31],
    ['viewFreshnessMs', 2 ** 31],
    ['brokerGoneMs', 2 ** 30],
  ])('%s = %j is refused', (key, value) => {
    expect(
      refusal(() => resolveSettings({ flags: { ...flags, [key]: value }, env: {} })),
    ).toContain(key);
  });

  it('blanks are no part of a name', () => {
    expect(resolveSettings({ flags, env: { DELIVERYD_BROKERS: 'a, b' } }).brokers).toEqual([
      'a',
      'b',
    ]);
  });
});
