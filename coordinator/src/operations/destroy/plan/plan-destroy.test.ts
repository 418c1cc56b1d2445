import { expect, it } from 'vitest';
import type { Destruction } from '../../../store/state/destruction.js';
import { type DestroyNodeFacts, planDestroy } from './plan-destroy.js';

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
