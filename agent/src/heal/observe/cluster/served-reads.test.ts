import type { MemberStatus } from '@etcd-agent/etcd';
import { describe, expect, it } from 'vitest';
import type { EndpointObservation } from './observe-cluster.js';
import { ServedReadTracker } from './served-reads.js';

const memberId = '8e9e05c52164694d';

/** An observation of the local etcd at `index`. `reads` sets whether the linearizable read succeeded. */
function own(index: number | undefined, reads: boolean): EndpointObservation {
  const status = index === undefined ? undefined : { memberId, raftAppliedIndex: String(index) };
  return {
    node: 'etcd0',
    admin: undefined,
    status: status as MemberStatus | undefined,
    list: reads ? [] : undefined,
    local: undefined,
    permitted: undefined,
    why: '',
  };
}

/** An observation that took 100 ms. */
const from = (ms: number) => ({ at: new Date(ms), fromMs: ms, untilMs: ms + 100 });
const at = (ms: number) => new Date(ms).toISOString();

describe("the agent's record of the last linearizable read that the local etcd served", () => {
  it("has the read's start time and the raft index from the next poll, once another poll sees the same etcd process", () => {
    const served = new ServedReadTracker(undefined);
    served.add(own(5, true), 7, from(1_000));
    served.add(own(9, true), 7, from(2_000));
    expect(served.last()).toBeUndefined();
    served.add(own(12, false), 7, from(3_000));
    expect(served.last()).toEqual({ memberId, at: at(1_000), index: '9' });
    // After quorum is lost, the last successful read still applies.
    served.add(own(12, false), 7, from(4_000));
    expect(served.last()).toEqual({ memberId, at: at(2_000), index: '12' });
    served.add(own(12, false), 7, from(90_000));
    expect(served.last()?.at).toBe(at(2_000));
  });

  it('omits a read if etcd restarted right after it, because the new process may have lost entries', () => {
    const served = new ServedReadTracker(undefined);
    served.add(own(5, true), 7, from(1_000));
    served.add(own(3, false), 8, from(2_000));
    served.add(own(3, false), 8, from(3_000));
    served.add(own(3, false), 8, from(4_000));
    expect(served.last()).toBeUndefined();
  });

  it('omits a read if etcd exited before a later poll confirmed its raft index', () => {
    const served = new ServedReadTracker(undefined);
    served.add(own(5, true), 7, from(1_000));
    served.add(own(3, false), 7, from(2_000));
    served.add(own(3, false), 8, from(3_000));
    expect(served.last()).toBeUndefined();
  });

  it('omits a read if the only other polls started before that read finished', () => {
    const served = new ServedReadTracker(undefined);
    served.add(own(9, true), 7, from(1_000));
    served.add(own(8, false), 7, from(1_050));
    served.add(own(8, false), 7, from(1_060));
    served.add(own(8, false), 7, from(1_090));
    expect(served.last()).toBeUndefined();
  });

  it('survives an agent restart until a newer read is observed', () => {
    const known = { memberId, at: at(1), index: '4' };
    const served = new ServedReadTracker(known);
    served.add(own(undefined, false), undefined, from(1_000));
    expect(served.last()).toBe(known);
  });
});

describe('overlapping polls', () => {
  it('a poll that overlaps the read does not supply its raft index', () => {
    const served = new ServedReadTracker(undefined);
    served.add(own(5, true), 7, from(1_000));
    served.add(own(5, false), 7, from(1_099));
    served.add(own(9, false), 7, from(2_000));
    expect(served.last()).toBeUndefined();
  });

  it.each([
    [1_199, undefined],
    [1_200, '9'],
  ])(
    'if the poll for the index finishes at 1200 ms, a poll from %i ms confirms the index %s',
    (ms, index) => {
      const served = new ServedReadTracker(undefined);
      served.add(own(5, true), 7, from(1_000));
      served.add(own(9, false), 7, from(1_100));
      served.add(own(9, false), 7, from(ms));
      expect(served.last()?.index).toBe(index);
    },
  );
});

it("a read is not combined with another member's raft index", () => {
  const served = new ServedReadTracker(undefined);
  served.add({ ...own(5, true), status: { memberId: 'a'.repeat(16) } as MemberStatus }, 7, from(1_000));
  for (const ms of [2_000, 3_000]) served.add(own(9, false), 7, from(ms));
  expect(served.last()).toBeUndefined();
});
