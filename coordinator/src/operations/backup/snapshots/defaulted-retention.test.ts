import { expect, test } from 'vitest';
import { parseTopology } from '../../../store/topology/read.js';
import { testTopology } from '../../recovery/testing/test-state.js';
import { refuseDefaultedRetention } from './defaulted-retention.js';

const s3 = (more = '') =>
  `s3: { endpoint: "https://s3.example.com", region: r, bucket: backups, credentialsFile: /c, ${more} }`;
const read = (settings: string) =>
  parseTopology(`${testTopology}snapshots: { every: 6h, ${settings} }\n`, 'file', () => '');
const apply = (stored: string, edited: string) => () =>
  refuseDefaultedRetention(read(stored).topology, read(edited), 'file');

test.each([
  ['keep: 30', ''],
  ['maxAge: 90d', 'keep: 8'],
  [s3('keep: 90'), s3()],
])('omitting %s is refused', (stored, edited) => {
  expect(apply(stored, edited)).toThrow('would delete backups');
});

test.each([
  ['keep: 30', 'keep: 8'],
  ['keep: 3, maxAge: 7d', ''],
  ['maxAge: 720h', ''],
  [s3('keep: 90'), ''],
])('replacing "%s" with "%s" is accepted', (stored, edited) => {
  expect(apply(stored, edited)).not.toThrow();
});
