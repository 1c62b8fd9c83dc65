import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import {
  keepStreams,
  putBackSaved,
  releaseStreams,
  requireNoneLeft,
  saveDeleted,
} from '../src/kept-streams.ts';
import { streamFolder } from '../src/store-files.ts';

let store: string;
let whole: string[];
const all = (): string[] => readdirSync(store, { recursive: true, encoding: 'utf8' }).sort();
const at = (stream: string, part = '.'): string =>
  path.join(streamFolder(store, 'A', stream), part);
const remove = (stream: string, part?: string) => rmSync(at(stream, part), { recursive: true });

beforeEach(() => {
  store = mkdtempSync(path.join(tmpdir(), 'kept-'));
  for (const stream of ['CHAT', 'INBOX']) {
    mkdirSync(at(stream, 'msgs'), { recursive: true });
    for (const file of ['meta.inf', 'meta.sum', 'msgs/1.blk', 'msgs/2.blk'])
      writeFileSync(at(stream, file), file);
  }
  whole = all();
  expect(keepStreams(store)).toEqual([]);
});
afterEach(() => rmSync(store, { recursive: true }));

test.each(['.', 'msgs', 'msgs/1.blk msgs/2.blk', 'meta.sum', 'meta.inf'])(
  'a stream that has lost “%s” is put back',
  (parts) => {
    for (const part of parts.split(' ')) remove('CHAT', part);
    expect(releaseStreams(store, 'ended')).toEqual(['CHAT']);
    saveDeleted(store);
    expect(putBackSaved(store)).toEqual(['CHAT']);
    expect(all()).toEqual(whole);
  },
);

test('a file whose messages have expired stays away, and so does a stream that is moved away later', () => {
  remove('CHAT');
  remove('INBOX', 'msgs/1.blk');
  expect(releaseStreams(store, 'ended')).toEqual(['CHAT']);
  saveDeleted(store);
  remove('INBOX');
  putBackSaved(store);
  expect(all()).toEqual(whole.filter((file) => !file.includes('INBOX')));
});

test('what a killed command has kept is dropped where nothing is missing', () => {
  requireNoneLeft(store, 'ended');
  expect(all()).toEqual(whole);
});

test('else it is neither put back nor dropped unasked', () => {
  remove('INBOX');
  for (let start = 0; start < 2; start++) {
    expect(putBackSaved(store)).toEqual([]);
    expect(() => requireNoneLeft(store, 'ended')).toThrow(/INBOX/);
  }
});

test('a broker that is ready may be in the middle of a purge', () => {
  remove('INBOX', 'msgs');
  expect(releaseStreams(store, 'ready')).toEqual([]);
});
