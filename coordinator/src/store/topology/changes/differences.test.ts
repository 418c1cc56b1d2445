/** Tests that topology changes are reported per key. */
import { expect, it } from 'vitest';
import { recordWithNodes, recordWithoutNodes } from '../../../cluster/record/plan/record-nodes.js';
import { clusterRecordOf, nodeAddresses } from '../../../testing/bootstrap-scenarios.js';
import { threeNodeTopology } from '../../../testing/topologies.js';
import { parseTopology, type Topology } from '../read.js';
import { addedNodes, diffTopologies, diffTopologiesByNodeName, droppedNodes } from './differences.js';

const read = (text: string) => parseTopology(text, 'c.yaml', () => '').topology;
const between = (after: string) =>
  diffTopologies(read(threeNodeTopology), read(after)).map(({ path, before, after: now }) => [
    path,
    before,
    now,
  ]);

it('explicit defaults and comments are not differences', () => {
  expect(
    between(`# a remark\n${threeNodeTopology}healing: { orphan: 15m }\netcd: { clientPort: 2379 }\n`),
  ).toEqual([]);
});

it('each changed key is reported by its path, with the old and new value', () => {
  expect(
    between(`${threeNodeTopology.replace('10.0.0.12', '10.0.0.13')}healing: { mode: watch, hang: 20s }\n`),
  ).toEqual([
    ['nodes[2].address', '10.0.0.12', '10.0.0.13'],
    ['healing.mode', 'heal', 'watch'],
    ['healing.hang', '10s', '20s'],
  ]);
});

it('a removed node and a changed key size are reported', () => {
  const paths = between(threeNodeTopology.replace(/^.*n2.*$/m, '').replace('256', '384')).map(
    ([path]) => path,
  );
  expect(paths).toContain('nodes[2]');
  expect(paths).toContain('pki.key.size');
});

const topology = (nodes: Readonly<Record<string, string>>) =>
  ({ nodes: Object.entries(nodes).map(([name, address]) => ({ name, address })) }) as unknown as Topology;

it('removed, added and moved nodes are distinguished by name, regardless of position', () => {
  const before = topology({ a: '10.0.0.1', b: '10.0.0.2', c: '10.0.0.3' });
  const after = topology({ d: '10.0.0.4', c: '10.0.0.9', a: '10.0.0.1' });
  const changes = diffTopologiesByNodeName(before, after);
  expect(changes.map(({ path }) => path)).toEqual(['nodes.d', 'nodes.b', 'nodes[1].address']);
  expect(addedNodes(changes)).toEqual(['d']);
  expect(droppedNodes(changes)).toEqual(['b']);
});

it('reordering the nodes is not a change', () => {
  expect(
    diffTopologiesByNodeName(
      topology({ a: '10.0.0.1', b: '10.0.0.2' }),
      topology({ b: '10.0.0.2', a: '10.0.0.1' }),
    ),
  ).toEqual([]);
});

it('adding a node to the cluster record is idempotent, and removing it bars it from rejoining', () => {
  const [first, second, third] = nodeAddresses(3);
  const record = clusterRecordOf([first!, second!], true);
  const grown = recordWithNodes(record, [first!, second!, third!], ['n2']);
  expect(grown.members.map(({ name }) => name)).toEqual(['n0', 'n1', 'n2']);
  expect(grown.replaces).toEqual([{ node: 'n2', memberId: grown.members[2]!.memberId }]);
  expect(record.members.map(({ memberId }) => memberId)).not.toContain(grown.members[2]!.memberId);
  expect(recordWithNodes(grown, [first!, second!, third!], ['n2'])).toEqual(grown);
  const shrunk = recordWithoutNodes(grown, ['n2']);
  expect(shrunk).toEqual({ ...record, unwanted: ['n2'] });
  expect(recordWithNodes(shrunk, [first!, second!, third!], ['n2'])).toEqual(grown);
});
