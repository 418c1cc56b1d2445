/** Tests the situations that trigger a rejoin. Default values come from testdata/observed-states.ts. */
import { describe, expect, it } from 'vitest';
import type { ObservedState } from './observed-state.js';
import { planHeal } from './plan-heal.js';
import { cluster, id, member, observed, peer, silent, stopped, wiped } from './testdata/observed-states.js';
import { me, stepOf, waits } from './testdata/plan-assertions.js';

describe('data gone', () => {
  it('begins a repair of the member that was there', () => {
    expect(planHeal(wiped())).toMatchObject({
      decision: { rule: 'rejoinDataGone', step: { kind: 'beginRepair', oldId: id(2) } },
      intent: 'rejoin',
    });
  });

  it('under an etcd that still runs begins one too', () => {
    const { data: gone, durations } = wiped();
    expect(stepOf(observed({ data: gone, durations }))).toEqual({ kind: 'beginRepair', oldId: id(2) });
  });

  it('begins one where somebody has added a new entry for this node that nobody has started', () => {
    const added = member(9, { name: '', started: false, node: 'etcd2', peerURLs: ['https://10.0.0.2:2380'] });
    const list = cluster([0, 1], [0, 1], { members: [member(0), member(1), added] });
    expect(stepOf(wiped({ cluster: list }))).toEqual({ kind: 'beginRepair', oldId: id(2) });
  });

  it('under an etcd that somebody had made another member of meanwhile replaces that member', () => {
    const other = member(9, { name: 'etcd2', node: 'etcd2', peerURLs: ['https://10.0.0.2:2380'] });
    const list = cluster([0, 1], [0, 1, 9], { members: [member(0), member(1), other] });
    const own = { ...observed().own, memberId: id(9) } as ObservedState['own'];
    const { data: gone, durations } = wiped();
    expect(stepOf(observed({ data: gone, durations, cluster: list, own }))).toEqual({
      kind: 'beginRepair',
      oldId: id(9),
    });
  });

  it('that was seen a moment ago is watched first', () => {
    waits(wiped({ durations: { dataGone: 300 } }), /missing for 0.3 s/);
  });

  it('on another file system waits for a person: it may be an unmounted volume', () => {
    waits(wiped({ data: { ...wiped().data, fileSystem: 'other' } }), /accept-disk/);
  });

  it('where the cluster cannot be read waits, and says that it wants to rejoin', () => {
    const seen = wiped({ cluster: { kind: 'unknown', why: 'no leader', answering: 2 } });
    waits(seen, /no leader/);
    expect(planHeal(seen).intent).toBe('rejoin');
  });

  it.each<[string, Partial<ObservedState>, RegExp]>([
    [
      'paused',
      { pause: { until: '2026-11-25T13:00:00Z', reason: 'disk swap', by: 'ann' } },
      /paused until .* by ann: disk swap/,
    ],
    ['told to watch only', { policy: { ...observed().policy, mode: 'watch' } }, /mode is watch/],
    ['just started', { watchedMs: 1_000 }, /watched: .* 1 s \(5 s/],
    [
      'without a valid certificate',
      { me: me({ certificate: { usable: false, why: 'expired' } }) },
      /certificate: expired/,
    ],
    ['without room for the data', { me: me({ freeBytes: 1_000_000 }) }, /room: 977 KiB of disk space free/],
    ['not wanted any more', { me: me({ unwantedBy: 'generation 7 does not want it' }) }, /generation 7/],
    [
      'while another member joins',
      {
        cluster: cluster([0, 1, 2], [0, 1], {
          members: [member(0), member(1), member(2), member(3, { role: 'learner' })],
        }),
      },
      /joining: etcd3 \(learner\)/,
    ],
    ['with one healthy voter left', { cluster: cluster([0, 1, 2], [0]) }, /quorum: 1 of 3 .* 2 needed/],
    ['of two voters', { cluster: cluster([0, 2], [0]) }, /quorum: at least three/],
    [
      'after a repair that did not hold',
      {
        history: [
          {
            rule: 'rejoinDataGone',
            startedMs: observed().wallMs - 40_000,
            endedMs: observed().wallMs - 20_000,
          },
        ],
      },
      /notFlapping: .*next repair in 40 s/,
    ],
  ])('on a node that is %s waits and says so', (_, change, reason) => {
    waits(wiped(change), reason);
  });

  it('three times within a day, each soon after the last, waits for a person', () => {
    const now = observed().wallMs;
    const history = [30, 20, 10].map((minutes) => ({
      rule: 'rejoinDataGone',
      startedMs: now - (minutes - 1) * 60_000 - 120_000,
      endedMs: now - (minutes - 1) * 60_000,
    }));
    waits(
      wiped({ history, policy: { ...observed().policy, holdMs: 20 * 60_000 } }),
      /notFlapping: .*operator must investigate/,
    );
  });

  it('on five nodes, with one silent, is not removed where that one would keep it from being added again', () => {
    const five = cluster([0, 1, 2, 3, 4], [0, 1, 3]);
    const peers = [peer(0), peer(1), peer(3), silent(4)];
    waits(wiped({ cluster: five, peers }), /while etcd4 is not connected.*member remove etcd4/);
    expect(stepOf(wiped({ cluster: five, peers, me: me({ addNeeds: 'quorum' }) }))?.kind).toBe('beginRepair');
  });

  it('after a stop by hand is not replaced meanwhile', () => {
    const byHand = {
      kind: 'inactive',
      enabled: 'yes',
      detail: '',
      stoppedCleanly: true,
      upMs: 0,
      forMs: 5_000,
      failedStarts: 0,
      vainRestarts: 0,
      hasAnswered: false,
    } as const;
    waits(wiped({ service: byHand }), /stopped manually and its WAL is missing/);
  });

  it('held back by more than the cluster does not tell others that it is about to rejoin', () => {
    const pause = { until: '2026-11-25T13:00:00Z', reason: 'r', by: 'b' };
    expect(planHeal(wiped({ pause })).intent).toBe('none');
    expect(planHeal(wiped({ watchedMs: 1_000 })).intent).toBe('rejoin');
  });

  it('on five nodes, with another that wants to rejoin too, goes on: both are removed before either is added', () => {
    const five = cluster([0, 1, 2, 3, 4], [0, 1, 3]);
    const peers = [peer(0), peer(1), peer(3), peer(4, { etcd: 'down', intent: 'rejoin' })];
    expect(stepOf(wiped({ cluster: five, peers }))?.kind).toBe('beginRepair');
  });
});

describe('removed by other hands', () => {
  const gone = (change: Partial<ObservedState> = {}) =>
    observed({
      ...stopped({ kind: 'restarting' }),
      cluster: cluster([0, 1], [0, 1]),
      durations: { removed: 61_000 },
      ...change,
    });

  it('rejoins after a minute', () => {
    waits(gone({ durations: { removed: 10_000 } }), /rejoin in 50 s/);
    expect(stepOf(gone())).toEqual({ kind: 'beginRepair', oldId: id(2) });
  });

  it('stays out where an operator wanted it, and its etcd is stopped', () => {
    const unwanted = { me: me({ unwantedBy: 'generation 9 does not want this node' }) };
    expect(stepOf(gone(unwanted))).toEqual({ kind: 'stopEtcd' });
    waits(gone({ ...unwanted, service: stopped().service }), /removed intentionally: generation 9/);
  });

  it('stays stopped without access to etcd once its peers have dropped it from the topology', () => {
    const dropped: Partial<ObservedState> = {
      me: me({ unwantedBy: 'generation 9 does not want this node' }),
      cluster: { kind: 'unknown', why: 'the connection was closed', answering: 0 },
      peers: [peer(0, { unwanted: [me({}).node] })],
    };
    expect(stepOf(observed(dropped))).toEqual({ kind: 'stopEtcd' });
    waits(observed({ ...dropped, service: stopped().service }), /removed intentionally/);
  });
});

describe('a CORRUPT alarm', () => {
  const alarmed = (change: Partial<ObservedState> = {}) =>
    observed({
      cluster: cluster([0, 1, 2], [0, 1, 2], { alarms: [{ memberId: id(0), type: 'CORRUPT' }] }),
      ...change,
    });

  it('replaces this node where its keys alone differ from a quorum', () => {
    const seen = alarmed({
      hashes: { kind: 'differ', others: [id(2)], agreeing: 2 },
      durations: { hashDiffers: 6_000 },
    });
    expect(stepOf(seen)).toEqual({ kind: 'beginRepair', oldId: id(2) });
  });

  it.each<[string, ObservedState['hashes']]>([
    ['another differs', { kind: 'differ', others: [id(1)], agreeing: 2 }],
    ['there is no majority', { kind: 'unclear', why: 'no quorum of voters has the same keys' }],
  ])('is only reported where %s', (_, hashes) => {
    waits(alarmed({ hashes, durations: { hashDiffers: 6_000 } }), /corrupt/i);
  });

  it('is taken back by one agent when all keys are equal again', () => {
    const hashes = { kind: 'equal', voters: 3 } as const;
    expect(stepOf(alarmed({ hashes }))).toBeUndefined();
    expect(stepOf(alarmed({ hashes, me: me({ node: 'etcd0' }) }))?.kind).toBe('disarm');
  });
});

describe('keys that differ without an alarm', () => {
  const differing = (others: readonly number[], change: Partial<ObservedState> = {}) =>
    observed({
      hashes: { kind: 'differ', others: others.map(id), agreeing: 2 },
      durations: { hashDiffers: 6_000 },
      ...change,
    });

  it('replace the member that differs alone, and no other', () => {
    expect(stepOf(differing([2]))).toEqual({ kind: 'beginRepair', oldId: id(2) });
    waits(differing([1]), /corruptAlarm: the data on .*1 differ/);
  });

  it('replace nobody without the others, or where no entry could be added again', () => {
    waits(differing([2], { cluster: cluster([0, 1, 2], [0, 2]) }), /quorum: 1 of 3/);
    const five = cluster([0, 1, 2, 3, 4], [0, 1, 2, 3]);
    waits(
      differing([2], { cluster: five, peers: [peer(0), peer(1), peer(3), silent(4)] }),
      /forecast: .*etcd4/,
    );
  });

  it('of which no quorum is equal are left to a person', () => {
    waits(observed({ hashes: { kind: 'unclear', why: 'a person must choose' } }), /a person must choose/);
  });
});

describe('a reinstalled host', () => {
  const fresh = (inactive: number) =>
    wiped({
      data: { ...wiped().data, begun: false, begunHere: false, fileSystem: 'neverSeen' },
      me: me({ replaces: id(2) }),
      durations: { [`inactive:${id(2)}`]: inactive },
    });

  it('takes the place of its former member once nobody sees that one alive', () => {
    waits(fresh(3_000), /two hosts with the same name/);
    expect(stepOf(fresh(11_000))).toEqual({ kind: 'beginRepair', oldId: id(2) });
  });
});
