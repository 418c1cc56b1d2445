import { expect, it } from 'vitest';
import type { Destruction } from '../../../store/state/destruction.js';
import { type DestroyNodeFacts, guardApplications, planDestroy } from './plan-destroy.js';

const node = { node: 'n0', address: '10.0.0.1', certificateSha256: 'current' };
const down = { kind: 'failed', why: 'timeout' } as const;
const destroyedWith = (certificateSha256: string) =>
  ({ nodes: [{ ...node, status: 'destroyed', certificateSha256 }] }) as Destruction;

it.each<[string, Partial<DestroyNodeFacts>, Destruction | undefined, string]>([
  ['an unreachable host', { agent: down }, undefined, 'missed'],
  ['a host that was never enrolled', { agent: down, certificateSha256: undefined }, undefined, 'untouched'],
  ['a reinstalled host', { agent: { kind: 'notEnrolled', isEtcdListening: false } }, undefined, 'untouched'],
  [
    'a serving host without an identity',
    { agent: { kind: 'notEnrolled', isEtcdListening: true } },
    undefined,
    'missed',
  ],
  ['a host that an earlier run has destroyed', { agent: down }, destroyedWith('current'), 'destroyed'],
  ['a host that was enrolled again since that run', { agent: down }, destroyedWith('previous'), 'missed'],
])('%s gets no request', (_, facts, earlier, status) => {
  expect(planDestroy([{ ...node, agent: down, ...facts }], earlier)).toMatchObject({
    targets: [],
    others: [{ status }],
  });
});

it('a host that was un-enrolled just before an interruption keeps its recorded paths', () => {
  const moved = { data: '/data.aside' };
  const earlier = { nodes: [{ ...node, status: 'missed', moved }] } as Destruction;
  const plan = (agent: DestroyNodeFacts['agent']) => planDestroy([{ ...node, agent }], earlier).others;
  expect(plan({ kind: 'notEnrolled', isEtcdListening: false })).toMatchObject([
    { status: 'destroyed', moved },
  ]);
  expect(plan(down)).toMatchObject([{ status: 'missed', moved }]);
});

it("a host that presents the cluster's identity is destroyed, whatever an earlier run has recorded", () => {
  const plan = planDestroy([{ ...node, agent: { kind: 'connected' } }], destroyedWith('current'));
  expect(plan).toEqual({ targets: ['n0'], others: [] });
});

it('a connected client or a running Patroni needs --disconnect-clients, and a failed search does not', () => {
  const none = { clusters: [], problem: null };
  const patroni = { clusters: [{ prefix: '/service/db/' }], problem: null } as never;
  const client = '10.0.0.9 is connected to n0 (1 connection)';
  expect(() => guardApplications([client], none, false)).toThrow('still use the cluster');
  expect(() => guardApplications([], patroni, false)).toThrow('still use the cluster');
  expect(guardApplications([client], patroni, true)).toHaveLength(2);
  expect(guardApplications([], { ...none, problem: 'no quorum' }, false)).toEqual([
    'warning: cannot check for Patroni: no quorum',
  ]);
});
