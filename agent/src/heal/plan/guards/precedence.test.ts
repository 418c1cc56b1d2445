/**
 * Tests that, without the lock, two voters are never stopped at once and no agent waits for a peer that will not
 * proceed.
 */
import { describe, expect, it } from 'vitest';
import { LockRefusals, ReportedStopClaim } from '../../reported-claim.js';
import type { ObservedState } from '../observed-state.js';
import { cluster, member, observed, peer } from '../testdata/observed-states.js';
import { guardPrecedence, type LocalStopClaim, noStopClaim, stopClaimOf } from './precedence.js';

const running = cluster([0, 1, 2], [0, 1, 2]);
const old: LocalStopClaim = { claim: 'ofServing', forMs: 10_000 };
const fresh: LocalStopClaim = { claim: 'ofServing', forMs: 9_999 };
const repairing = { intent: 'repairing' } as const;

/** Whether etcd1 may stop its member. */
const mayStop = (peers: ObservedState['peers'], own = old, known = running) =>
  guardPrecedence({ localNode: { ...observed().localNode, node: 'etcd1' }, peers, cluster: known }, own).ok;

describe('when the cluster lock is unavailable and agents announce their intent to stop a member', () => {
  it('an agent stops its member immediately if no peer has announced a stop', () => {
    expect(mayStop([peer(0), peer(2)], fresh)).toBe(true);
    expect(mayStop([peer(0, { ...repairing, paused: true }), peer(2)], fresh)).toBe(true);
  });

  it('if two agents announce a stop, the first by name proceeds once its announcement has had time to propagate', () => {
    expect(mayStop([peer(0, { intent: 'rejoin' }), peer(2)])).toBe(false);
    expect(mayStop([peer(0), peer(2, repairing)])).toBe(true);
    expect(mayStop([peer(0), peer(2, repairing)], fresh)).toBe(false);
  });

  it('an unhealthy member is stopped before a serving one, regardless of name', () => {
    expect(mayStop([peer(0), peer(2, { ...repairing, etcd: 'unhealthy' })])).toBe(false);
    expect(mayStop([peer(0, repairing), peer(2)], { claim: 'ofSilent', forMs: 10_000 })).toBe(true);
    expect(mayStop([peer(0, repairing), peer(2)], { claim: 'ofSilent', forMs: 0 })).toBe(false);
  });

  it('a single failed read on either member does not change which one is stopped first', () => {
    expect(mayStop([peer(0, repairing), peer(2)], old, cluster([0, 1, 2], [0, 2]))).toBe(false);
    expect(mayStop([peer(0, repairing), peer(2)], old, cluster([0, 1, 2], [1, 2]))).toBe(false);
  });

  it('an agent does not wait for a peer whose member is removed or is rejoining as a learner', () => {
    expect(mayStop([peer(0, repairing), peer(2)], fresh, cluster([1, 2], [1, 2]))).toBe(true);
    const joining = [member(0, { role: 'learner' }), member(1), member(2)];
    expect(mayStop([peer(0, repairing), peer(2)], fresh, { ...running, members: joining })).toBe(true);
  });

  it('an unreachable or newly started agent blocks stops on other nodes while its etcd is healthy', () => {
    const unreachable = { node: 'etcd2', kind: 'silent', why: 'timeout', forMs: 9_000 } as const;
    for (const unknownPeer of [unreachable, peer(2, { bootstrapId: null })]) {
      expect(mayStop([peer(0), unknownPeer])).toBe(false);
      expect(mayStop([peer(0), unknownPeer], old, cluster([0, 1, 2], [0, 1]))).toBe(true);
    }
  });

  it('a restart requested by an operator waits for any peer that has announced a stop', () => {
    expect(mayStop([peer(0), peer(2, repairing)], noStopClaim)).toBe(false);
    expect(mayStop([peer(0), peer(2)], noStopClaim)).toBe(true);
  });
});

describe("an agent's announcement that it will stop its member", () => {
  const { view } = peer(0, repairing) as Extract<ReturnType<typeof peer>, { kind: 'up' }>;

  it("keeps its age while etcd's health flaps, so that the agent does not wait indefinitely", () => {
    const claim = new ReportedStopClaim();
    claim.report(stopClaimOf(view), 1_000);
    claim.report(stopClaimOf({ ...view, etcd: 'unhealthy' }), 5_000);
    expect(claim.reported(6_000)).toEqual({ claim: 'ofSilent', forMs: 1_000 });
    claim.report(stopClaimOf(view), 7_000);
    expect(claim.reported(11_000)).toEqual({ claim: 'ofServing', forMs: 10_000 });
  });

  it('restarts from age zero after healing was paused', () => {
    const claim = new ReportedStopClaim();
    claim.report(stopClaimOf(view), 1_000);
    claim.report(stopClaimOf({ ...view, paused: true }), 2_000);
    expect(claim.reported(3_000)).toEqual(noStopClaim);
    claim.report(stopClaimOf(view), 4_000);
    expect(claim.reported(5_000)).toEqual({ claim: 'ofServing', forMs: 1_000 });
  });
});

it('the agent tracks how long etcd has refused the cluster lock, and resets the duration 10 s after the last refusal', () => {
  const refusals = new LockRefusals();
  expect(refusals.forMs(1_000)).toBeUndefined();
  refusals.note(20_000);
  refusals.note(29_000);
  expect(refusals.forMs(30_000)).toBe(10_000);
  expect(refusals.forMs(39_000)).toBe(19_000);
  expect(refusals.forMs(39_001)).toBeUndefined();
  refusals.note(50_000);
  expect(refusals.forMs(51_000)).toBe(1_000);
});
