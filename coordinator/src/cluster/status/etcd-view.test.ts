import { clusterId, type MemberStatus, memberId } from '@etcd-agent/etcd';
import { expect, test } from 'vitest';
import type { EndpointView } from '../members/probe-members.js';
import { endpointsVerdict, unadoptedNodes } from './etcd-view.js';

test('during an adoption, the health command skips only the nodes that the agents do not manage yet', () => {
  const nodes = [{ name: 'n0' }, { name: 'n1' }, { name: 'n2' }];
  expect(unadoptedNodes(nodes, { adoption: { stage: 'taking', taken: ['n1'], endpoints: [] } })).toEqual([
    'n0',
    'n2',
  ]);
  expect(unadoptedNodes(nodes, {})).toEqual([]);
});

const status: MemberStatus = {
  ...{ version: '3.6.18', memberId: memberId('1'), clusterId: clusterId('1'), leader: memberId('1') },
  ...{ dbSizeBytes: 1, raftIndex: '1', raftTerm: '1', raftAppliedIndex: '1', revision: '1' },
  ...{ errors: [], isLearner: false },
};
const failing = { kind: 'unhealthy', why: 'failed' } as const;
const healthy = { kind: 'healthy', tookMs: 1 } as const;
const states = {
  healthy: { health: healthy, status },
  alarmed: { health: healthy, status: { ...status, errors: ['alarm:NOSPACE'] } },
  leaderless: { health: failing, status },
  learner: { health: failing, status },
  unlisted: { health: failing, status: undefined },
  down: { health: failing, status: undefined },
  badTls: { health: failing, status: undefined, tlsError: 'expired' },
} satisfies Record<string, Partial<EndpointView>>;

test.each<[(keyof typeof states)[], string]>([
  [['healthy', 'healthy', 'healthy'], 'ok'],
  [['alarmed', 'healthy', 'healthy'], 'degraded'],
  [['healthy', 'healthy', 'down'], 'degraded'],
  [['leaderless', 'down', 'down'], 'noQuorum'],
  [['down', 'down', 'down'], 'unreachable'],
  [['healthy', 'badTls', 'badTls'], 'identity'],
  [['healthy', 'learner'], 'degraded'],
  [['healthy', 'unlisted'], 'degraded'],
  [['healthy', 'healthy', 'down', 'learner'], 'degraded'],
])('if the members are %j, the verdict of the health command is %s', (kinds, verdict) => {
  const nodes = kinds.map((kind, at) => ({ kind, name: `n${at}`, peerURL: `https://n${at}:2380` }));
  const endpoints = nodes.map(({ kind, name }) => ({ name, endpoint: name, ...states[kind] }));
  const members = nodes
    .filter(({ kind }) => kind !== 'unlisted')
    .map(({ kind, name, peerURL }) => ({
      ...{ id: memberId('1'), name, peerURLs: [peerURL], clientURLs: [], started: true },
      role: kind === 'learner' ? ('learner' as const) : ('voter' as const),
    }));
  expect(endpointsVerdict(nodes, { endpoints, members }, false)).toBe(verdict);
});
