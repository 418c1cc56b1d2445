/** Tests that topology changes are reported per key. */
import { expect, it } from 'vitest';
import { threeNodes } from '../../testing/topologies.js';
import { differences } from './differences.js';
import { parseTopology } from './read.js';

const read = (text: string) => parseTopology(text, 'c.yaml', () => '').topology;
const between = (after: string) =>
  differences(read(threeNodes), read(after)).map(({ path, before, after: now }) => [path, before, now]);

it('explicit defaults and comments are not differences', () => {
  expect(between(`# a remark\n${threeNodes}healing: { orphan: 15m }\netcd: { clientPort: 2379 }\n`)).toEqual(
    [],
  );
});

it('each changed key is reported by its path, with the old and new value', () => {
  expect(
    between(`${threeNodes.replace('10.0.0.12', '10.0.0.13')}healing: { mode: watch, hang: 20s }\n`),
  ).toEqual([
    ['nodes[2].address', '10.0.0.12', '10.0.0.13'],
    ['healing.mode', 'heal', 'watch'],
    ['healing.hang', '10s', '20s'],
  ]);
});

it('a removed node and a changed key size are reported', () => {
  const paths = between(threeNodes.replace(/^.*n2.*$/m, '').replace('256', '384')).map(([path]) => path);
  expect(paths).toContain('nodes[2]');
  expect(paths).toContain('pki.key.size');
});
