import { expect, it } from 'vitest';
import { nodeAddressesOf } from '../../../store/topology/node-addresses.js';
import { parseTopology } from '../../../store/topology/read.js';
import type { HostProbe } from '../../setup/install-agent/plan/probe.js';
import { type ConvergeFacts, type PlannedApply, planConvergeStages } from './plan-stages.js';

const text = '{ name: c1, nodes: [{ name: old, address: 127.0.0.1 }, { name: new, address: 127.0.0.2 }] }';
const reading = parseTopology(text, 'c.yaml', () => '');
const apply: PlannedApply = {
  reading,
  request: { file: 'c.yaml', remove: [], noRestart: false, canary: undefined, restartsPending: true },
  plan: { kind: 'store', changes: [] },
};
const probe = { installed: {}, status: { kind: 'absent' } } as HostProbe;
const everything: Partial<ConvergeFacts> = {
  hosts: ['old', 'new'].map((node) => ({ node, probe, steps: [{ kind: 'enable' }] })),
  joining: ['new'],
  settings: apply,
  upgrade: { kind: 'unknown', nodes: ['old'], file: 'etcd' },
  additions: apply,
};

function plan(facts: Partial<ConvergeFacts>) {
  const { topology: target } = reading;
  const desired = nodeAddressesOf(target);
  return planConvergeStages({
    target,
    desired,
    removed: [],
    lifecycle: 'running',
    hosts: [],
    joining: [],
    warnings: [],
    ...facts,
  });
}
const names = (facts: Partial<ConvergeFacts>) => plan(facts).stages.map(({ name }) => name);

it('marks a lost member before the topology changes, and a removed one only after the others have restarted', () => {
  const hosts = [{ node: 'new', probe, steps: [{ kind: 'enable' }], replaces: true }] as const;
  const lost = { hosts, joining: ['new'], settings: apply };
  expect(names({ ...lost, lostMembers: ['new'] })).toEqual(['replace', 'apply', 'install', 'bootstrap']);
  expect(names(lost)).toEqual(['apply', 'replace', 'install', 'bootstrap']);
  expect(plan(lost).confirmation).toMatchObject({ nameWithYes: reading.topology.name });
  expect(plan(everything).confirmation).not.toHaveProperty('nameWithYes');
});

it('finishes every change to the existing members before it adds a node', () => {
  expect(names(everything)).toEqual([
    'update-agents',
    'apply',
    'upgrade',
    'add-nodes',
    'install',
    'bootstrap',
  ]);
});

it('upgrades to an installed etcd package before a settings change restarts the members', () => {
  expect(names({ ...everything, isUpgradeFirst: true }).slice(1, 4)).toEqual([
    'upgrade',
    'apply',
    'add-nodes',
  ]);
});

it('plans nothing for a cluster that already matches the topology file', () => {
  expect(names({ hosts: [{ node: 'old', probe, steps: [] }] })).toEqual([]);
});

it('requires the cluster name as confirmation only if an address change rebuilds the cluster', () => {
  expect(plan(everything).confirmation.name).toBeUndefined();
  expect(plan({ readdress: { steps: ['rebuild'], isResumed: false } }).confirmation.name).toBe('c1');
});
