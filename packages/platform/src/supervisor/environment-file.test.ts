import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { parseEnvironmentFile } from './environment-file.js';

test('quoted, bare and commented lines are parsed as in systemd, and the last assignment wins', () => {
  const text = [
    '#[Member]',
    '; also a comment',
    'ETCD_NAME="etcd0"',
    'ETCD_HEARTBEAT_INTERVAL=500',
    "  ETCD_DATA_DIR = '/var/lib/$x\\'  ",
    'ETCD_EMPTY=',
    'not an assignment',
    'export ETCD_X=1',
    'ETCD_HASH="a#b" # behind the closing quote',
    'ETCD_NAME="etcd1"',
  ].join('\n');
  expect(parseEnvironmentFile(text)).toEqual({
    kind: 'values',
    values: {
      ETCD_NAME: 'etcd1',
      ETCD_HEARTBEAT_INTERVAL: '500',
      ETCD_DATA_DIR: '/var/lib/$x\\',
      ETCD_EMPTY: '',
      ETCD_HASH: 'a#b',
    },
  });
});

test.each([
  ['ETCD_A="1"\nETCD_B="two', 2],
  ["ETCD_A='", 1],
  ['ETCD_A=one \\\ntwo', 1],
  ['ETCD_A="ends escaped\\"', 1],
])('an unterminated value is reported with its line number: %j', (text, line) => {
  expect(parseEnvironmentFile(text)).toEqual({ kind: 'unterminated', line });
});

test('any value without control characters round-trips in double quotes', async () => {
  const value = fc.string({
    unit: fc.constantFrom('a', '"', '\\', '$', '`', ' ', "'", '#', '=', 'é'),
    maxLength: 20,
  });
  await fc.assert(
    fc.property(value, (original) => {
      const line = `KEY="${original.replace(/["\\`$]/g, '\\$&')}"`;
      expect(parseEnvironmentFile(line)).toEqual({ kind: 'values', values: { KEY: original } });
    }),
  );
});
