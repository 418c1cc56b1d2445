import type { HealStatus, WaitReason } from '@etcd-agent/protocol';
import { expect, test } from 'vitest';
import { healStatusOf } from '../../testing/healing.js';
import { type ActivityInputs, nodeActivity } from './live-activity.js';

const hostSilent: WaitReason = { rule: 'hostSilent', reason: 'n2 is unreachable' };
const down = (node: string) => ({ node, agent: 'silent', etcd: 'silent' }) as const;
const waiting = (node: string, ...waits: WaitReason[]): HealStatus => ({
  ...healStatusOf(node),
  waiting: waits,
});
const oneHostOff: ActivityInputs = {
  statuses: [waiting('n0', hostSilent), waiting('n1', hostSilent)],
  reachability: [down('n2'), down('n2')],
  hasQuorum: true,
  isCommandRunning: false,
  now: new Date(0),
};

function needingOperator(change: Partial<ActivityInputs>): string[] {
  return ['n0', 'n1', 'n2'].filter((name) => {
    const activity = nodeActivity(name, { ...oneHostOff, ...change });
    return activity !== undefined && 'needsPerson' in activity && activity.needsPerson;
  });
}

test('a host that is off needs an operator, and the agents that report it do not', () => {
  expect(needingOperator({})).toEqual(['n2']);
});

test('a host that is off during a command or a pause needs no operator', () => {
  expect(needingOperator({ isCommandRunning: true })).toEqual([]);
  const pause = { until: '2030-01-01T00:00:00Z', reason: 'new memory' } as HealStatus['pause'];
  expect(needingOperator({ statuses: oneHostOff.statuses.map((each) => ({ ...each, pause })) })).toEqual([]);
});

test('a host that is off needs no operator while it is drained', () => {
  expect(needingOperator({ drainedNode: 'n2' })).toEqual([]);
  expect(needingOperator({ drainedNode: 'n1' })).toEqual(['n2']);
});

test('a survivor without a quorum needs an operator only if no host is down', () => {
  const lost = { statuses: [waiting('n0', { rule: 'quorumLost', reason: 'reads fail' })], hasQuorum: false };
  expect(needingOperator({ ...lost, reachability: [down('n1'), down('n2')] })).toEqual(['n1', 'n2']);
  expect(needingOperator({ ...lost, reachability: [] })).toEqual(['n0']);
});

test('a host that another agent reaches is not down, and the agent that cannot reach it keeps its wait', () => {
  const statuses = [waiting('n0', { ...hostSilent, cause: 'linkDown' }), waiting('n1')];
  const reachability = [down('n2'), { ...down('n2'), agent: 'up' } as const];
  expect(needingOperator({ statuses, reachability })).toEqual(['n0']);
});

test('repeated outages are shown on the node that has them', () => {
  const wait: WaitReason = { rule: 'repeatedOutages', reason: '3 outages', evidence: { nodes: 'n1' } };
  const statuses = [waiting('n0', wait), waiting('n1'), waiting('n2', wait)];
  expect(needingOperator({ statuses, reachability: [] })).toEqual(['n1']);
});
