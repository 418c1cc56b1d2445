/** Tests the rules for a local etcd with intact data. Default values come from testdata/observed-states.ts. */
import { describe, expect, it } from 'vitest';
import { conditions } from '../conditions.js';
import type { ObservedState } from '../observed-state.js';
import { planHeal } from '../plan-heal.js';
import {
  cluster,
  id,
  latency,
  member,
  observed,
  peer,
  silent,
  stopped,
} from '../testdata/observed-states.js';
import { data, me, stepOf, waits } from '../testdata/plan-assertions.js';

describe('a stopped etcd with intact data', () => {
  const lost = { kind: 'unknown', why: 'no leader', answering: 1 } as const;
  const checked = (change: Partial<Extract<ObservedState['disk'], { kind: 'checked' }>> = {}) =>
    ({
      kind: 'checked',
      position: { term: '3', index: '100' },
      why: 'ends at 100',
      remembered: undefined,
      behind: false,
      forMs: 10,
      ...change,
    }) as const;

  it("is started after its log position is checked against the peers' records", () => {
    expect(stepOf(observed(stopped()))).toEqual({ kind: 'checkDisk' });
    expect(stepOf(observed({ ...stopped(), disk: checked() }))).toEqual({ kind: 'startEtcd' });
  });

  it('is started even without quorum', () => {
    expect(stepOf(observed({ ...stopped(), cluster: lost, disk: checked() }))).toEqual({ kind: 'startEtcd' });
  });

  it('is checked again if the disk check is stale, because a backup may have been restored', () => {
    expect(stepOf(observed({ ...stopped(), disk: checked({ forMs: 60_000 }) }))).toEqual({
      kind: 'checkDisk',
    });
  });

  it('is started despite an unreadable WAL header only if the agent has recorded a WAL for it', () => {
    const damaged = data({ wal: { kind: 'unreadable', why: 'checksum' } });
    expect(stepOf(observed({ ...stopped(), data: damaged, disk: checked() }))).toEqual({ kind: 'startEtcd' });
    expect(
      stepOf(observed({ ...stopped(), data: { ...damaged, begunHere: false }, disk: checked() })),
    ).toBeUndefined();
  });

  it('is left alone if its data directory is inaccessible, which does not count as data loss', () => {
    const hidden = data({ kind: 'unknown', why: 'no access', wal: { kind: 'none' } });
    waits(
      observed({ ...stopped(), data: hidden, durations: { dataGone: 60_000 } }),
      /may still contain data/,
    );
    expect(conditions(observed({ data: hidden }))).not.toContain('dataGone');
    const plan = planHeal(observed({ data: hidden }));
    expect(plan.decision).toBeUndefined();
    expect(plan.waiting).toMatchObject([{ rule: 'startEtcd', reason: expect.stringContaining('no access') }]);
  });

  describe('when no other agent responds', () => {
    const alone = (forMs: number, change: Partial<ObservedState> = {}) =>
      observed({
        ...stopped(),
        peers: [silent(0), silent(1)],
        disk: checked(),
        durations: { alone: forMs, unasked: forMs },
        ...change,
      });
    const started = { step: { kind: 'startEtcd' }, why: expect.stringContaining('no other agent') };

    it('is started after five seconds if the other members have quorum', () => {
      waits(alone(4_900), /waiting for the other agents.*no agent is responding/);
      expect(planHeal(alone(5_000)).decision).toMatchObject(started);
    });

    it('waits five minutes without quorum, because a stale disk could lose acknowledged writes', () => {
      waits(alone(299_000, { cluster: lost }), /starts anyway in 1 s.*no agent is responding/);
      expect(planHeal(alone(300_000, { cluster: lost })).decision).toMatchObject(started);
    });

    it('reports why each agent is unreachable', () => {
      const { waiting } = planHeal(alone(1, { cluster: lost }));
      expect(waiting.at(-1)).toMatchObject({
        reason: expect.stringContaining('no quorum is reachable'),
        evidence: { etcd0: expect.any(String), etcd1: expect.any(String) },
      });
    });

    it('is started immediately if there are no peers or all have been removed', () => {
      expect(stepOf(alone(1, { peers: [], cluster: lost }))).toEqual({ kind: 'startEtcd' });
      const removed = { ...observed().me, unwanted: ['etcd0', 'etcd1'] };
      expect(stepOf(alone(1, { me: removed, cluster: lost }))).toEqual({ kind: 'startEtcd' });
    });

    it('is started as soon as one agent responds, if the other members have quorum', () => {
      expect(stepOf(alone(1, { peers: [silent(0), peer(1)] }))).toEqual({ kind: 'startEtcd' });
    });
  });

  describe('when only some other agents respond', () => {
    const withSomePeers = (
      held: ObservedState['durations'],
      peers: ObservedState['peers'],
      change: Partial<ObservedState> = {},
    ) => observed({ ...stopped(), peers, disk: checked(), cluster: lost, durations: held, ...change });
    const one = [silent(0), peer(1)];

    it('waits one minute before starting if it could have formed a quorum with the unreachable nodes', () => {
      waits(
        withSomePeers({ unasked: 59_000, someUnasked: 59_000 }, one),
        /starts anyway in 1 s.*waiting for etcd0, which/,
      );
      expect(planHeal(withSomePeers({ unasked: 60_000, someUnasked: 60_000 }, one)).decision).toMatchObject({
        step: { kind: 'startEtcd' },
        why: expect.stringContaining('etcd0 could not be reached for 60 s'),
      });
    });

    it("waits one minute from the first agent's response before starting, and at most five minutes in total", () => {
      waits(withSomePeers({ unasked: 240_000, someUnasked: 1_000 }, one), /anyway in 59 s/);
      waits(withSomePeers({ unasked: 299_000, someUnasked: 1_000 }, one), /anyway in 1 s/);
      expect(stepOf(withSomePeers({ unasked: 300_000, someUnasked: 1_000 }, one))).toEqual({
        kind: 'startEtcd',
      });
    });

    it('is started immediately if it cannot have formed a quorum with the unreachable nodes', () => {
      expect(stepOf(withSomePeers({}, [peer(0), peer(1)]))).toEqual({ kind: 'startEtcd' });
      const three = [peer(0), peer(1), peer(3), silent(4)];
      expect(stepOf(withSomePeers({}, three))).toEqual({ kind: 'startEtcd' });
      waits(withSomePeers({}, [peer(0), peer(1), silent(3), silent(4)]), /waiting for etcd3, etcd4, which/);
    });

    it('does not wait for permanently removed nodes', () => {
      const removed = { ...observed().me, unwanted: ['etcd0'] };
      expect(stepOf(withSomePeers({}, one, { me: removed }))).toEqual({ kind: 'startEtcd' });
    });
  });

  it('is not started if truncating its damaged WAL would discard entries that peers recorded', () => {
    const disk = checked({
      damaged: true,
      behind: true,
      remembered: { term: '3', index: '500', by: 'etcd0' },
    });
    expect(planHeal(observed({ ...stopped(), disk })).decision).toMatchObject({
      rule: 'rejoinCorrupt',
      step: { kind: 'beginRepair' },
    });
    waits(
      observed({ ...stopped(), disk, cluster: lost, peers: [] }),
      /rejoinCorrupt: .*would discard.*operator must decide/,
    );
    expect(stepOf(observed({ ...stopped(), disk: checked({ damaged: true }) }))).toEqual({
      kind: 'startEtcd',
    });
  });

  it('rejoins if its disk was rolled back, or waits for an operator if there is no quorum', () => {
    const disk = checked({ behind: true, remembered: { term: '3', index: '500', by: 'etcd0' } });
    expect(stepOf(observed({ ...stopped(), disk }))).toEqual({ kind: 'beginRepair', oldId: id(2) });
    waits(
      observed({ ...stopped(), disk, cluster: { kind: 'unknown', why: 'no leader', answering: 1 } }),
      /rolled back.*operator must decide/,
    );
    // The operator may attach the correct disk in the meantime.
    const old = { ...disk, forMs: 61_000 };
    expect(stepOf(observed({ ...stopped(), disk: old, cluster: lost }))).toEqual({ kind: 'checkDisk' });
  });

  it.each<[string, Partial<ObservedState['service']>, RegExp]>([
    [
      'within the grace period of a manual stop',
      { kind: 'inactive', stoppedCleanly: true, forMs: 10_000 },
      /stopped manually.*again in 50 s/,
    ],
    ['disabled', { kind: 'inactive', enabled: 'no' }, /disabled/],
    ['masked', { kind: 'masked' }, /masked/],
    ['backing off after failed starts', { failedStarts: 3, forMs: 1_000 }, /attempt 4 in 3 s/],
    [
      'blocked by a start condition',
      { kind: 'conditionFailed', detail: 'the WAL was replaced', failedStarts: 3, forMs: 1_000 },
      /in 3 s: the WAL was replaced/,
    ],
  ])('is not started while it is %s', (_, service, reason) => {
    waits(observed({ ...stopped(service), disk: checked() }), reason);
  });

  it("is not started on a host that lacks the node's address", () => {
    waits(observed({ ...stopped(), me: me({ addressHere: false }) }), /wrongAddress: .*10\.0\.0\.2/);
  });

  it('is not started if the installed binary skips a minor version', () => {
    const versionObjection = 'etcd 3.7.4 is installed, and etcd 3.5.30 ran here last';
    waits(
      observed({ ...stopped(), disk: checked(), me: me({ versionObjection }) }),
      /3\.5\.30 ran here last/,
    );
  });

  it('is neither started nor quarantined if the data belongs to another cluster', () => {
    const wal = {
      kind: 'present',
      clusterId: 'dddddddddddddddd',
      memberId: id(2),
    } as unknown as ObservedState['data']['wal'];
    waits(observed({ ...stopped(), data: data({ wal }) }), /foreignData: .*cluster dddd/);
  });

  it('is not started if the data is a copy from another node', () => {
    const wal = { kind: 'present', clusterId: observed().me.clusterId, memberId: id(1) } as const;
    waits(observed({ ...stopped(), data: data({ wal }) }), /a copy of that node's data/);
  });

  it("is accepted as this node's member if the data belongs to a member that was added manually for this node", () => {
    const withManualMember = cluster([0, 1], [0, 1], {
      members: [member(0), member(1), member(7, { peerURLs: ['https://10.0.0.2:2380'], node: 'etcd2' })],
    });
    const wal = { kind: 'present', clusterId: observed().me.clusterId, memberId: id(7) } as const;
    expect(stepOf(observed({ ...stopped(), cluster: withManualMember, data: data({ wal }) }))).toEqual({
      kind: 'adoptMember',
      id: id(7),
    });
  });
});

describe('a crash-looping etcd', () => {
  const ends = (corruptInARow: number, code: string) => ({ corruptInARow, code, text: `panic: ${code}` });
  const crashLooping = stopped({ kind: 'restarting' });

  it('is replaced after three exits with a data corruption error', () => {
    waits(observed({ ...crashLooping, exits: ends(2, 'walCrc') }), /2 of 3 attempts to start/);
    expect(stepOf(observed({ ...crashLooping, exits: ends(3, 'walCrc') }))).toEqual({
      kind: 'beginRepair',
      oldId: id(2),
    });
  });

  it('is replaced after unrecognized errors if inspection finds its files damaged', () => {
    expect(planHeal(observed({ ...crashLooping, exits: ends(3, 'foundDamaged') })).decision).toMatchObject({
      rule: 'rejoinCorrupt',
      why: expect.stringContaining('unrecognized error'),
    });
  });

  it('is replaced immediately after a tocommit panic, which indicates a lost raft log', () => {
    expect(stepOf(observed({ ...crashLooping, exits: ends(1, 'tocommit') }))?.kind).toBe('beginRepair');
  });

  it('is not replaced if it exits for another reason', () => {
    expect(planHeal(observed({ ...crashLooping, exits: ends(0, '') })).decision).toBeUndefined();
  });
});

describe('a running but unresponsive etcd', () => {
  const silentFor = (ms: number) =>
    ({
      own: { kind: 'silent', why: 'no answer' },
      durations: { silent: ms },
      cluster: cluster([0, 1, 2], [0, 1]),
    }) as const;

  it('is restarted after ten seconds if the other voters have quorum', () => {
    waits(observed(silentFor(5_000)), /restarted after 10 s/);
    expect(stepOf(observed(silentFor(11_000)))).toEqual({ kind: 'restartEtcd' });
    waits(observed({ ...silentFor(11_000), cluster: cluster([0, 1, 2], [0]) }), /1 of 3 voters/);
  });

  it('is left running while it still applies writes, and restarted once it does not', () => {
    const progressed = (progressAgeMs: number, syncMs: number) => {
      const own = latency({ figures: { ...latency().figures, syncMs } });
      return observed({ ...silentFor(60_000), latency: { own, peers: [], progressAgeMs } });
    };
    waits(progressed(5_000, 2), /is applying writes/);
    waits(progressed(25_000, 2_000), /is applying writes/);
    expect(stepOf(progressed(11_000, 2))).toEqual({ kind: 'restartEtcd' });
    expect(stepOf(progressed(31_000, 2_000))).toEqual({ kind: 'restartEtcd' });
  });

  describe('after the quorum is lost', () => {
    const noQuorum = { kind: 'unknown', why: 'no leader', answering: 1, reading: 0 } as const;
    const hung = (change: Partial<ObservedState> = {}, ms = 30_000) =>
      observed({
        ...silentFor(ms),
        cluster: noQuorum,
        service: { ...observed().service, hasServed: true },
        ...change,
      });

    it('is restarted after thirty seconds', () => {
      waits(hung({}, 29_000), /restarted after 30 s/);
      expect(stepOf(hung())).toEqual({ kind: 'restartEtcd' });
    });

    it.each<[string, Partial<ObservedState>]>([
      ['the process has never responded', { service: observed().service }],
      ['no member responds to this agent', { cluster: { ...noQuorum, answering: 0 } }],
      ['another member serves reads', { cluster: { ...noQuorum, reading: 1 } }],
      ['the cluster still commits writes', { cluster: { ...noQuorum, quorum: 'committing' } }],
      ['its WAL is gone', { data: data({ wal: { kind: 'none' } }) }],
    ])('is left running if %s', (_, change) => {
      expect(stepOf(hung(change))).toBeUndefined();
    });
  });

  it('is not restarted while a peer reports it healthy', () => {
    const sights = [{ node: 'etcd2', agent: 'up', agentForMs: 1, etcd: 'healthy', etcdForMs: 1 }] as const;
    waits(
      observed({ ...silentFor(11_000), peers: [peer(0, { sights: [...sights] }), peer(1)] }),
      /etcd0 reports this member as healthy/,
    );
  });

  it('is not restarted during defragmentation', () => {
    waits(observed({ ...silentFor(11_000), data: data({ busy: 'db.tmp.123' }) }), /busy \(db\.tmp\.123\)/);
  });

  it('gets twice as long to respond after each ineffective restart, because it may be replaying a long log', () => {
    const started = (vainRestarts: number, upMs: number) =>
      observed({
        ...silentFor(11_000),
        service: { ...observed().service, vainRestarts, failedStarts: 9, upMs },
      });
    expect(stepOf(started(0, 61_000))).toEqual({ kind: 'restartEtcd' });
    waits(started(1, 100_000), /until it has run for 2 min/);
    expect(stepOf(started(1, 121_000))).toEqual({ kind: 'restartEtcd' });
    waits(started(2, 121_000), /run for 4 min/);
    waits(started(20, 1_900_000), /run for 32 min/);
    expect(stepOf(started(20, 1_921_000))).toEqual({ kind: 'restartEtcd' });
  });

  it('is not restarted shortly after it started or under disk I/O pressure', () => {
    expect(
      stepOf(observed({ ...silentFor(11_000), service: { ...observed().service, upMs: 20_000 } })),
    ).toBeUndefined();
    waits(observed({ ...silentFor(11_000), me: me({ ioPressure: 80 }) }), /disk I\/O 80%/);
  });
});

describe("etcd's files", () => {
  it('are restored if damaged, and reported if they cannot be restored', () => {
    expect(stepOf(observed({ files: { kind: 'damaged', which: ['/etc/etcd/etcd.conf'] } }))).toEqual({
      kind: 'restoreFiles',
    });
    waits(observed({ ...stopped(), files: { kind: 'lost', why: 'no keys' } }), /no keys/);
  });
});

describe('an etcd that keeps crashing for a reason unrelated to its data', () => {
  const crashing = (change: Partial<ObservedState> = {}) =>
    observed({
      service: { ...observed().service, kind: 'restarting', detail: 'exit status 1', forMs: 500 },
      own: { kind: 'notAsked' },
      cluster: cluster([0, 1, 2], [0, 1]),
      crashes: { inARow: 4, notStarted: undefined, againInMs: 8_000 },
      ...change,
    });
  const waitOf = (state: ObservedState) => planHeal(state).waiting.find(({ rule }) => rule === 'etcdCrashes');

  it.each([
    ['noSpace', 'diskFull', 'write: no space left on device'],
    ['readOnly', 'diskReadOnly', 'read-only file system'],
    ['permission', 'forbidden', 'operation not permitted'],
    ['portInUse', 'portInUse', 'bind: address already in use'],
    ['tls', 'certificate', 'tls: private key does not match public key'],
    ['', 'startsFail', 'words that nobody knows'],
  ])('reports error %s as cause %s, with the last log line and the next start time', (code, cause, text) => {
    const wait = waitOf(crashing({ exits: { corruptInARow: 0, code, text } }));
    expect(wait).toMatchObject({ rule: 'etcdCrashes', cause });
    expect(wait?.reason).toBe(`etcd exited 4 times in a row; next start in 8 s; last log line: ${text}`);
  });

  it('is reported with the command that shows its log file', () => {
    const logCommand = 'tail -n 100 /srv/agent/etcd.log';
    const service = { ...crashing().service, logCommand };
    expect(waitOf(crashing({ service }))?.evidence).toEqual({ ends: 4, log: logCommand });
  });

  it('is reported with the cause "program" if its binary cannot be executed', () => {
    const crashes = { inARow: 1, notStarted: 'spawn /usr/bin/etcd ENOENT', againInMs: 100 };
    expect(waitOf(crashing({ crashes }))).toMatchObject({ cause: 'program' });
  });

  it('is reported only while it crashes repeatedly and no data damage explains the crashes', () => {
    const runs = { ...observed().service, kind: 'active', upMs: 13_000 } as const;
    expect(waitOf(crashing({ service: runs, own: { kind: 'silent', why: 'no leader' } }))).toBeUndefined();
    const once = { inARow: 1, notStarted: undefined, againInMs: 100 };
    expect(waitOf(crashing({ crashes: once }))).toBeUndefined();
    const damaged = { corruptInARow: 1, code: 'walCrc', text: 'crc mismatch' };
    expect(waitOf(crashing({ exits: damaged }))).toBeUndefined();
  });
});
