import type { MemberStatus } from '@etcd-agent/etcd';
import { describe, expect, it } from 'vitest';
import type { EndpointObservation } from './observe-cluster.js';
import { ServedReads } from './served-reads.js';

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

describe('the last served linearizable read', () => {
  it('is reported with its start time and a later index once the same process is observed again', () => {
    const served = new ServedReads(undefined);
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

  it('is not reported after a restart, because the new process may have lost entries', () => {
    const served = new ServedReads(undefined);
    served.add(own(5, true), 7, from(1_000));
    served.add(own(3, false), 8, from(2_000));
    served.add(own(3, false), 8, from(3_000));
    served.add(own(3, false), 8, from(4_000));
    expect(served.last()).toBeUndefined();
  });

  it('is not reported if the process exited before its index was confirmed', () => {
    const served = new ServedReads(undefined);
    served.add(own(5, true), 7, from(1_000));
    served.add(own(3, false), 7, from(2_000));
    served.add(own(3, false), 8, from(3_000));
    expect(served.last()).toBeUndefined();
  });

  it('is not confirmed by a poll that started before the read finished', () => {
    const served = new ServedReads(undefined);
    served.add(own(9, true), 7, from(1_000));
    served.add(own(8, false), 7, from(1_050));
    served.add(own(8, false), 7, from(1_060));
    served.add(own(8, false), 7, from(1_090));
    expect(served.last()).toBeUndefined();
  });

  it('from before an agent restart is kept until a newer one is observed', () => {
    const known = { memberId, at: at(1), index: '4' };
    const served = new ServedReads(known);
    served.add(own(undefined, false), undefined, from(1_000));
    expect(served.last()).toBe(known);
  });
});
