/** Tests healing on a node that a new coordinator has re-enrolled but not yet taken over. */
import { expect, it } from 'vitest';
import { planHeal } from './plan-heal.js';
import { observed, peer, unreachablePeer } from './testdata/observed-states.js';
import { plannedStep } from './testdata/plan-assertions.js';

const ordered = { isReenrolled: true, order: { by: 'root', at: '2026-01-01T00:00:00.000Z' } };
const taken = peer(0, { bootstrapId: '00000000-0000-4000-8000-00000000ffff' });

it.each([
  ['has not been re-enrolled', unreachablePeer(0)],
  ['has already been taken over', taken],
])(
  'while a new coordinator is taking over the cluster, a member replacement waits if a peer %s',
  (_, other) => {
    expect(planHeal(observed({ ...ordered, peers: [other, peer(1)] }))).toMatchObject({
      decision: undefined,
      waiting: [{ cause: 'newCoordinator' }],
    });
  },
);

it('a requested member replacement starts once a new coordinator has re-enrolled all agents', () => {
  expect(plannedStep(observed({ ...ordered, peers: [peer(0), peer(1)] }))?.kind).toBe('beginRepair');
});

it('a damaged etcd.conf is restored even while a new coordinator is still re-enrolling the other agents', () => {
  const files = { kind: 'damaged', which: ['etcd.conf'] } as const;
  expect(plannedStep(observed({ isReenrolled: true, files, peers: [taken, unreachablePeer(1)] }))?.kind).toBe(
    'restoreFiles',
  );
});
