import { expect, it } from 'vitest';
import { V2Keys } from './v2-keys.js';

const text = (field: number, value: string): Buffer =>
  Buffer.concat([Buffer.of((field << 3) | 2, value.length), Buffer.from(value)]);
const request = (method: string, path: string, more: Buffer = Buffer.of()): Buffer =>
  Buffer.concat([Buffer.of(0x08, 0x01), text(2, method), text(3, path), more]);
const recursive = Buffer.of(12 << 3, 1);

it.each<[string, Buffer[], string[]]>([
  ['a put adds a key', [request('PUT', '/1/a'), request('PUT', '/1/a')], ['/a']],
  ['reads and internal writes add none', [request('QGET', '/1/a'), request('PUT', '/0/version')], []],
  ['a delete removes it', [request('PUT', '/1/a'), request('DELETE', '/1/a')], []],
  [
    'a conditional delete may fail',
    [request('PUT', '/1/a'), request('DELETE', '/1/a', text(6, 'x'))],
    ['/a'],
  ],
  [
    'a recursive delete removes one directory',
    [request('PUT', '/1/a/b'), request('PUT', '/1/ab'), request('DELETE', '/1/a', recursive)],
    ['/ab'],
  ],
])('in the v2 API, %s', (_, requests, expected) => {
  const keys = new V2Keys();
  keys.addSnapFile(Buffer.from('damaged'));
  for (const [at, data] of requests.entries()) keys.addEntry({ index: at + 1, term: 2, type: 0, data });
  expect(keys.list()).toEqual(expected);
});
