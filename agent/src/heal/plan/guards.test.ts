/** Tests which steps the guards block and which they allow. */
import { describe, expect, it } from 'vitest';
import { guardFlapping, guardForecast, type KnownClusterFacts } from './guards.js';
import type { ObservedState } from './observed-state.js';
import { planHeal } from './plan-heal.js';
import { cluster, id, member, observed } from './testdata/observed-states.js';
import { data, waits } from './testdata/plan-assertions.js';

const stepOf = (state: ObservedState) => planHeal(state).decision?.step;

describe('a start request from the host during a pause', () => {
  const pause = { until: '2026-11-25T13:00:00Z', reason: 'r', by: 'b' };
  const refused = { ...observed().service, kind: 'conditionFailed', detail: '', forMs: 1_000 } as const;
  const down = { kind: 'notAsked' } as const;
  const checked = {
    kind: 'checked',
    position: { term: '2', index: '9' },
    why: 'its WAL ends at index 9',
    forMs: 0,
    remembered: undefined,
    behind: false,
  } as const;

  it('is granted once the disk is verified, unless the disk is behind or the unit has failed', () => {
    const after = { service: refused, own: down, disk: checked, cluster: cluster([0, 1, 2], [0, 1]) };
    expect(stepOf(observed({ ...after, pause }))).toEqual({ kind: 'startEtcd' });
    const behind = { ...checked, behind: true };
    expect(stepOf(observed({ ...after, pause, disk: behind }))).toBeUndefined();
    const failed = { ...refused, kind: 'failed' } as const;
    expect(stepOf(observed({ ...after, pause, service: failed }))).toBeUndefined();
  });

  it('restores damaged files first, while those of a running etcd are only reported', () => {
    const files = { kind: 'damaged', which: ['/etc/etcd/etcd.conf'] } as const;
    const after = { files, pause, own: down, disk: checked, cluster: cluster([0, 1, 2], [0, 1]) };
    expect(stepOf(observed({ ...after, service: refused }))).toEqual({ kind: 'restoreFiles' });
    expect(stepOf(observed({ files, pause }))).toBeUndefined();
    // Later rules are still reported.
    const lost = { kind: 'unknown', why: 'no leader', answering: 1 } as const;
    waits(observed({ files, pause, cluster: lost }), /restoreFiles: would run.*quorumLost: /s);
  });
});

describe('a member added manually during a pause', () => {
  it('is adopted as soon as the host requests its start', () => {
    const pause = { until: '2026-11-25T13:00:00Z', reason: 'r', by: 'b' };
    const service = { ...observed().service, kind: 'conditionFailed', detail: '', forMs: 1_000 } as const;
    const manualMember = member(7, { peerURLs: ['https://10.0.0.2:2380'], node: 'etcd2' });
    const state = cluster([0, 1], [0, 1], { members: [member(0), member(1), manualMember] });
    const wal = { kind: 'present', clusterId: observed().me.clusterId, memberId: id(7) } as const;
    const own = { kind: 'notAsked' } as const;
    const asked = { pause, service, own, cluster: state, data: data({ wal }) };
    expect(stepOf(observed(asked))).toEqual({ kind: 'adoptMember', id: id(7) });
  });
});

describe('a repair with a timestamp in the future', () => {
  it('does not trigger the flapping guard', () => {
    const { wallMs } = observed();
    const history = [{ rule: 'rejoinDataGone', startedMs: wallMs + 1e10, endedMs: wallMs + 1e10 + 1_000 }];
    expect(guardFlapping(observed({ history })).ok).toBe(true);
  });
});

describe('a disconnected member that would block adding a member', () => {
  const five = cluster([0, 1, 2, 3, 4], [0, 1, 2]) as KnownClusterFacts;

  it('is reported with a coordinator command that removes it', () => {
    expect(guardForecast(observed(), five, id(2)).reason).toBe(
      'this etcd version cannot add a member while etcd3, etcd4 are not connected; if the outage is permanent, run: coordinator member remove etcd3; coordinator member remove etcd4',
    );
  });

  it('is reported with an etcdctl command if it belongs to no known node', () => {
    const members = five.members.map((member) => (member.id === id(4) ? { ...member, node: '' } : member));
    expect(guardForecast(observed(), { ...five, members }, id(2)).reason).toMatch(
      new RegExp(
        `: coordinator member remove etcd3; eval "\\$\\(coordinator env\\)"; etcdctl member remove ${id(4)}$`,
      ),
    );
  });
});
