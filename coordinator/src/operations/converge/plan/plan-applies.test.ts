import { expect, it } from 'vitest';
import { Failure } from '../../../base/failure.js';
import { requireTopologySupport } from '../../../cluster/agents/plan/require-agents.js';
import { parseTopology, type Topology } from '../../../store/topology/read.js';
import { canRehearse } from './plan-applies.js';

function topologyWith(settings: string): Topology {
  const text = `{ name: c1, nodes: [{ name: n0, address: 127.0.0.1 }], ${settings} }`;
  return parseTopology(text, 'c.yaml', () => '').topology;
}

it.each([
  ['maintenance: { emergencyRetention: auto }', 8],
  ['etcd: { options: { initial-election-tick-advance: false } }', 8],
  ['healing: { slowThreshold: 1s }', 9],
  ['healing: { moveSlowLeader: true }', 9],
  ['snapshots: { every: 1h, continuous: true }', 10],
])('the rehearsal of "%s" waits for the upgrade of an agent below level %i', (settings, level) => {
  const topology = topologyWith(settings);
  expect(canRehearse(level - 1, topology, undefined)).toBe(false);
  expect(() => requireTopologySupport(new Map([['n0', level - 1]]), topology)).toThrow(
    'requires a newer etcd-agent on n0',
  );
  expect(canRehearse(level, topology, undefined)).toBe(true);
  expect(() => requireTopologySupport(new Map([['n0', level]]), topology)).not.toThrow();
});

it('the rehearsal of a credential program waits for the upgrade of an agent below level 11', () => {
  const program = { config: () => ({ credentials: {} }) };
  const keys = { config: () => ({ credentials: { accessKeyId: 'id', secretAccessKey: 'key' } }) };
  expect(canRehearse(10, topologyWith(''), program)).toBe(false);
  expect(canRehearse(11, topologyWith(''), program)).toBe(true);
  expect(canRehearse(10, topologyWith(''), keys)).toBe(true);
});

it('an unusable credentials file is left for the rehearsal to report', () => {
  const config = (): never => {
    throw new Failure({ exit: 'refused', what: 'cannot read the file' });
  };
  expect(canRehearse(10, topologyWith(''), { config })).toBe(true);
});

it.each([undefined, 4])(
  'an agent at level %s rehearses nothing before it is started or upgraded',
  (level) => {
    expect(canRehearse(level, topologyWith(''), undefined)).toBe(false);
  },
);
