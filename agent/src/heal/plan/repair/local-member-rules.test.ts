/** Tests the rules for a local etcd with intact data. Default values come from testdata/observed-states.ts. */
import { describe, expect, it } from 'vitest';
import { activeConditions } from '../conditions.js';
import type { ObservedState } from '../observed-state.js';
import { planHeal } from '../plan-heal.js';
import {
  cluster,
  latency,
  member,
  observed,
  peer,
  stoppedState,
  testMemberId,
  unreachablePeer,
} from '../testdata/observed-states.js';
import { dataDirFacts, expectWaiting, localNode, plannedStep } from '../testdata/plan-assertions.js';

describe('a stopped etcd with intact data', () => {
  const lost = { kind: 'unknown', why: 'no leader', responding: 1 } as const;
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
    expect(plannedStep(observed(stoppedState()))).toEqual({ kind: 'checkDisk' });
    expect(plannedStep(observed({ ...stoppedState(), disk: checked() }))).toEqual({
      kind: 'startEtcd',
      permit: 'boot',
    });
  });

  it('is started even without quorum', () => {
    expect(plannedStep(observed({ ...stoppedState(), cluster: lost, disk: checked() }))).toEqual({
      kind: 'startEtcd',
      permit: 'boot',
    });
  });

  it('is started despite an unreadable WAL header only if the agent has recorded a WAL for it', () => {
    const damaged = dataDirFacts({ wal: { kind: 'unreadable', why: 'checksum' } });
    expect(plannedStep(observed({ ...stoppedState(), data: damaged, disk: checked() }))).toEqual({
      kind: 'startEtcd',
      permit: 'boot',
    });
    expect(
      plannedStep(observed({ ...stoppedState(), data: { ...damaged, startedHere: false }, disk: checked() })),
    ).toBeUndefined();
  });

  it('is left alone if its data directory is inaccessible, which does not count as data loss', () => {
    const hidden = dataDirFacts({ kind: 'unknown', why: 'no access', wal: { kind: 'none' } });
    expectWaiting(
      observed({ ...stoppedState(), data: hidden, durations: { dataGone: 60_000 } }),
      /may still contain data/,
    );
    expect(activeConditions(observed({ data: hidden }))).not.toContain('dataGone');
    const plan = planHeal(observed({ data: hidden }));
    expect(plan.decision).toBeUndefined();
    expect(plan.waiting).toMatchObject([{ rule: 'startEtcd', reason: expect.stringContaining('no access') }]);
  });

  describe('when no other agent responds', () => {
    const isolated = (forMs: number, change: Partial<ObservedState> = {}) =>
      observed({
        ...stoppedState(),
        peers: [unreachablePeer(0), unreachablePeer(1)],
        disk: checked(),
        peerWait: { forMs, quorums: [] },
        ...change,
      });
    const started = {
      step: { kind: 'startEtcd', permit: 'boot' },
      why: expect.stringContaining('no other agent'),
    };

    it('is started after five seconds if the other members have quorum', () => {
      expectWaiting(isolated(4_900), /waiting for the other agents.*no agent is responding/);
      expect(planHeal(isolated(5_000)).decision).toMatchObject(started);
    });

    it('waits one minute without quorum, because a stale disk could lose acknowledged writes', () => {
      expectWaiting(isolated(59_000, { cluster: lost }), /starts anyway in 1 s.*no agent is responding/);
      expect(planHeal(isolated(60_000, { cluster: lost })).decision).toMatchObject(started);
    });

    it('reports why each agent is unreachable', () => {
      const { waiting } = planHeal(isolated(1, { cluster: lost }));
      expect(waiting.at(-1)).toMatchObject({
        reason: expect.stringContaining('no quorum is reachable'),
        evidence: { etcd0: expect.any(String), etcd1: expect.any(String) },
      });
    });

    it('is started immediately if there are no peers or all have been removed', () => {
      expect(plannedStep(isolated(1, { peers: [], cluster: lost }))).toEqual({
        kind: 'startEtcd',
        permit: 'boot',
      });
      const removed = { ...observed().localNode, removed: ['etcd0', 'etcd1'] };
      expect(plannedStep(isolated(1, { localNode: removed, cluster: lost }))).toEqual({
        kind: 'startEtcd',
        permit: 'boot',
      });
    });

    it('is started as soon as one agent responds, if the other members have quorum', () => {
      expect(plannedStep(isolated(1, { peers: [unreachablePeer(0), peer(1)] }))).toEqual({
        kind: 'startEtcd',
        permit: 'boot',
      });
    });
  });

  describe('when only some other agents respond', () => {
    const withSomePeers = (
      wait: Partial<NonNullable<ObservedState['peerWait']>>,
      peers: ObservedState['peers'],
      change: Partial<ObservedState> = {},
    ) =>
      observed({
        ...stoppedState(),
        peers,
        disk: checked(),
        cluster: lost,
        peerWait: { forMs: 0, quorums: [], ...wait },
        ...change,
      });
    const one = [unreachablePeer(0), peer(1)];

    it('waits one minute before starting if it could have formed a quorum with the unreachable nodes', () => {
      expectWaiting(withSomePeers({ forMs: 59_000 }, one), /starts anyway in 1 s.*waiting for etcd0, which/);
      expect(planHeal(withSomePeers({ forMs: 60_000 }, one)).decision).toMatchObject({
        step: { kind: 'startEtcd', permit: 'boot' },
        why: expect.stringContaining('etcd0 could not be reached for 60 s'),
      });
    });

    it.each([
      ['excluded the missing node', {}, 'startEtcd'],
      ['included the missing node', { absent: [] }, undefined],
      ['did not include this member', { serving: [] }, undefined],
      ['is older than five minutes', { ageMs: 300_001 }, undefined],
    ])(
      "skips the wait only for a recent quorum with this member: a peer's last one %s",
      (_, change, step) => {
        const serving = [observed().localNode.memberId];
        const quorums = [{ by: 'etcd1', ageMs: 300_000, serving, absent: ['etcd0'], ...change }];
        expect(plannedStep(withSomePeers({ quorums }, one))?.kind).toBe(step);
      },
    );

    describe('and a peer has committed a barrier without this member', () => {
      const voters = [0, 1, 2].map((at) => ({ id: testMemberId(at), node: `etcd${at}` }));
      const stateWith = (barrier: object | undefined, change = {}, disk = checked()) => {
        const quorum = { by: 'etcd1', ageMs: 300_000, serving: [], absent: ['etcd2'], ...change };
        const quorums = [{ ...quorum, barrier: barrier && { term: '3', index: '101', voters, ...barrier } }];
        return withSomePeers({ quorums }, one, { disk });
      };

      it.each([
        ['follows its WAL', {}],
        ['has a later term than its longer WAL', { term: '4', index: '90' }],
      ])('starts without the wait if the barrier %s', (_, barrier) => {
        expect(planHeal(stateWith(barrier)).decision).toMatchObject({
          step: { kind: 'startEtcd' },
          why: expect.stringContaining("etcd1 confirms that a majority has all of this member's writes"),
        });
      });

      it.each([
        ['the peer no longer vouches for it', undefined, {}],
        ['another member was the absent one', {}, { absent: ['etcd3'] }],
        ['the peer last served over five minutes ago', {}, { ageMs: 300_001 }],
        ['the WAL contains it', { index: '100' }, {}],
        ['the WAL has a later term', { term: '2' }, {}],
        ['a voter was added', { voters: [...voters, { id: testMemberId(3), node: 'etcd3' }] }, {}],
        ['a voter moved to another node', { voters: voters.with(0, { ...voters[0]!, node: '' }) }, {}],
        ['this member was replaced', { voters: voters.with(2, { id: testMemberId(7), node: 'etcd2' }) }, {}],
      ])('waits if %s', (_, barrier, change) => {
        expectWaiting(stateWith(barrier, change), /starts anyway in 60 s/);
      });

      it('still refuses a disk that an agent knows to be rolled back', () => {
        const remembered = { term: '3', index: '101', by: 'etcd1' };
        expect(plannedStep(stateWith({}, {}, checked({ behind: true, remembered })))).toBeUndefined();
      });
    });

    it.each([
      ['has not reached the agent with that record', {}, undefined],
      ['has only just reached that agent', { agent: 'up', agentForMs: 2_999 }, undefined],
      ['has had time to compare its WAL', { agent: 'up', agentForMs: 3_000 }, 'startEtcd'],
      ['has stopped its etcd', { etcd: 'down' }, 'startEtcd'],
      ['has not reached it, but this member is as current as the record', { index: '100' }, 'startEtcd'],
      ['has not reached it for a minute', { forMs: 60_000 }, 'startEtcd'],
    ])('does not elect a peer that may lack recorded entries: the peer %s', (_, change, step) => {
      const defaults = { agent: 'silent', agentForMs: 0, etcd: 'starting', index: '101', forMs: 0 };
      const { agent, agentForMs, etcd, index, forMs } = { ...defaults, ...change };
      const sights = [{ node: 'etcd1', agent, agentForMs, etcd: 'silent', etcdForMs: 0 }];
      const remembered = [{ memberId: testMemberId(0), term: '3', index }];
      const peers = [peer(0, { etcd, sights } as never), peer(1, { remembered })];
      expect(plannedStep(withSomePeers({ forMs }, peers))?.kind).toBe(step);
    });

    it('keeps waiting if the last quorum included one of two missing nodes', () => {
      const peers = [peer(0), peer(1), unreachablePeer(3), unreachablePeer(4)];
      const stepWithout = (absent: string[]) => {
        const quorums = [{ by: 'etcd1', ageMs: 0, serving: [observed().localNode.memberId], absent }];
        return plannedStep(withSomePeers({ quorums }, peers))?.kind;
      };
      expect([stepWithout(['etcd3']), stepWithout(['etcd3', 'etcd4'])]).toEqual([undefined, 'startEtcd']);
    });

    it('counts earlier isolation toward the wait only if the other members have a quorum', () => {
      const alone = { durations: { alone: 600_000 } };
      const none = [unreachablePeer(0), unreachablePeer(1)];
      expectWaiting(withSomePeers({}, none, alone), /starts anyway in 60 s/);
      const serving = { ...alone, cluster: cluster([0, 1, 2], [0, 1]) };
      expect(plannedStep(withSomePeers({}, none, serving))?.kind).toBe('startEtcd');
    });

    it('is started immediately if it cannot have formed a quorum with the unreachable nodes', () => {
      expect(plannedStep(withSomePeers({}, [peer(0), peer(1)]))).toEqual({
        kind: 'startEtcd',
        permit: 'boot',
      });
      const three = [peer(0), peer(1), peer(3), unreachablePeer(4)];
      expect(plannedStep(withSomePeers({}, three))).toEqual({ kind: 'startEtcd', permit: 'boot' });
      expectWaiting(
        withSomePeers({}, [peer(0), peer(1), unreachablePeer(3), unreachablePeer(4)]),
        /waiting for etcd3, etcd4, which/,
      );
    });

    it('does not wait for permanently removed nodes', () => {
      const removed = { ...observed().localNode, removed: ['etcd0'] };
      expect(plannedStep(withSomePeers({}, one, { localNode: removed }))).toEqual({
        kind: 'startEtcd',
        permit: 'boot',
      });
    });
  });

  it('is not started if truncating its damaged WAL would discard entries that peers recorded', () => {
    const disk = checked({
      damaged: true,
      behind: true,
      remembered: { term: '3', index: '500', by: 'etcd0' },
    });
    expect(planHeal(observed({ ...stoppedState(), disk })).decision).toMatchObject({
      rule: 'rejoinCorrupt',
      step: { kind: 'beginRepair' },
    });
    expectWaiting(
      observed({ ...stoppedState(), disk, cluster: lost, peers: [] }),
      /rejoinCorrupt: .*would discard.*operator must decide/,
    );
    expect(plannedStep(observed({ ...stoppedState(), disk: checked({ damaged: true }) }))).toEqual({
      kind: 'startEtcd',
      permit: 'boot',
    });
  });

  it('rejoins if its disk was rolled back, or waits for an operator if there is no quorum', () => {
    const disk = checked({ behind: true, remembered: { term: '3', index: '500', by: 'etcd0' } });
    expect(plannedStep(observed({ ...stoppedState(), disk }))).toEqual({
      kind: 'beginRepair',
      oldId: testMemberId(2),
    });
    expectWaiting(
      observed({ ...stoppedState(), disk, cluster: { kind: 'unknown', why: 'no leader', responding: 1 } }),
      /rolled back.*operator must decide/,
    );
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
    expectWaiting(observed({ ...stoppedState(service), disk: checked() }), reason);
  });

  it("is not started on a host that lacks the node's address", () => {
    expectWaiting(
      observed({ ...stoppedState(), localNode: localNode({ addressHere: false }) }),
      /wrongAddress: .*10\.0\.0\.2/,
    );
  });

  it('is not started if the installed binary skips a minor version', () => {
    const versionBlocker = 'etcd 3.7.4 is installed, and etcd 3.5.30 ran here last';
    expectWaiting(
      observed({ ...stoppedState(), disk: checked(), localNode: localNode({ versionBlocker }) }),
      /3\.5\.30 ran here last/,
    );
  });

  it('is neither started nor quarantined if the data belongs to another cluster', () => {
    const wal = {
      kind: 'present',
      clusterId: 'dddddddddddddddd',
      memberId: testMemberId(2),
    } as unknown as ObservedState['data']['wal'];
    expectWaiting(
      observed({ ...stoppedState(), data: dataDirFacts({ wal }) }),
      /foreignData: .*cluster dddd/,
    );
  });

  it('is not started if the data is a copy from another node', () => {
    const wal = {
      kind: 'present',
      clusterId: observed().localNode.clusterId,
      memberId: testMemberId(1),
    } as const;
    expectWaiting(observed({ ...stoppedState(), data: dataDirFacts({ wal }) }), /a copy of that node's data/);
  });

  it("is accepted as this node's member if the data belongs to a member that was added manually for this node", () => {
    const withManualMember = cluster([0, 1], [0, 1], {
      members: [member(0), member(1), member(7, { peerURLs: ['https://10.0.0.2:2380'], node: 'etcd2' })],
    });
    const wal = {
      kind: 'present',
      clusterId: observed().localNode.clusterId,
      memberId: testMemberId(7),
    } as const;
    expect(
      plannedStep(observed({ ...stoppedState(), cluster: withManualMember, data: dataDirFacts({ wal }) })),
    ).toEqual({
      kind: 'adoptMember',
      id: testMemberId(7),
    });
  });
});

describe('a crash-looping etcd', () => {
  const exits = (corruptInARow: number, code: string) => ({ corruptInARow, code, text: `panic: ${code}` });
  const crashLooping = stoppedState({ kind: 'restarting' });

  it('is replaced after three exits with a data corruption error', () => {
    expectWaiting(observed({ ...crashLooping, exits: exits(2, 'walCrc') }), /2 of 3 attempts to start/);
    expect(plannedStep(observed({ ...crashLooping, exits: exits(3, 'walCrc') }))).toEqual({
      kind: 'beginRepair',
      oldId: testMemberId(2),
    });
  });

  it('is replaced after unrecognized errors if inspection finds its files damaged', () => {
    expect(planHeal(observed({ ...crashLooping, exits: exits(3, 'foundDamaged') })).decision).toMatchObject({
      rule: 'rejoinCorrupt',
      why: expect.stringContaining('unrecognized error'),
    });
  });

  it('is replaced immediately after a tocommit panic, which indicates a lost raft log', () => {
    expect(plannedStep(observed({ ...crashLooping, exits: exits(1, 'tocommit') }))?.kind).toBe('beginRepair');
  });

  it('is not replaced if it exits for another reason', () => {
    expect(planHeal(observed({ ...crashLooping, exits: exits(0, '') })).decision).toBeUndefined();
  });
});

describe('a running but unresponsive etcd', () => {
  const unresponsiveFor = (ms: number) =>
    ({
      own: { kind: 'silent', why: 'no answer' },
      durations: { silent: ms },
      cluster: cluster([0, 1, 2], [0, 1]),
    }) as const;

  it('is restarted after ten seconds if the other voters have quorum', () => {
    expectWaiting(observed(unresponsiveFor(5_000)), /restarted after 10 s/);
    expect(plannedStep(observed(unresponsiveFor(11_000)))).toEqual({ kind: 'restartEtcd' });
    expectWaiting(
      observed({ ...unresponsiveFor(11_000), cluster: cluster([0, 1, 2], [0]) }),
      /1 of 3 voters/,
    );
  });

  it('is left running while it still applies writes, and restarted once it does not', () => {
    const progressed = (progressAgeMs: number, syncMs: number) => {
      const own = latency({ figures: { ...latency().figures, syncMs } });
      return observed({ ...unresponsiveFor(60_000), latency: { own, peers: [], progressAgeMs } });
    };
    expectWaiting(progressed(5_000, 2), /is applying writes/);
    expectWaiting(progressed(25_000, 2_000), /is applying writes/);
    expect(plannedStep(progressed(11_000, 2))).toEqual({ kind: 'restartEtcd' });
    expect(plannedStep(progressed(31_000, 2_000))).toEqual({ kind: 'restartEtcd' });
  });

  describe('after the quorum is lost', () => {
    const noQuorum = { kind: 'unknown', why: 'no leader', responding: 1, reading: 0 } as const;
    const hung = (change: Partial<ObservedState> = {}, ms = 30_000) =>
      observed({
        ...unresponsiveFor(ms),
        cluster: noQuorum,
        service: { ...observed().service, hasServed: true },
        ...change,
      });

    it('is restarted after thirty seconds', () => {
      expectWaiting(hung({}, 29_000), /restarted after 30 s/);
      expect(plannedStep(hung())).toEqual({ kind: 'restartEtcd' });
    });

    it.each<[string, Partial<ObservedState>]>([
      ['the process has never responded', { service: observed().service }],
      ['no member responds to this agent', { cluster: { ...noQuorum, responding: 0 } }],
      ['another member serves reads', { cluster: { ...noQuorum, reading: 1 } }],
      ['the cluster still commits writes', { cluster: { ...noQuorum, quorum: 'committing' } }],
      ['its WAL is gone', { data: dataDirFacts({ wal: { kind: 'none' } }) }],
    ])('is left running if %s', (_, change) => {
      expect(plannedStep(hung(change))).toBeUndefined();
    });
  });

  it('is not restarted while a peer reports it healthy', () => {
    const reachability = [
      { node: 'etcd2', agent: 'up', agentForMs: 1, etcd: 'healthy', etcdForMs: 1 },
    ] as const;
    expectWaiting(
      observed({ ...unresponsiveFor(11_000), peers: [peer(0, { sights: [...reachability] }), peer(1)] }),
      /etcd0 found it healthy at its last poll; if this continues/,
    );
  });

  it('is not restarted during defragmentation', () => {
    expectWaiting(
      observed({ ...unresponsiveFor(11_000), data: dataDirFacts({ busy: 'db.tmp.123' }) }),
      /busy \(db\.tmp\.123\)/,
    );
  });

  it('gets twice as long to respond after each ineffective restart, because it may be replaying a long log', () => {
    const started = (vainRestarts: number, upMs: number) =>
      observed({
        ...unresponsiveFor(11_000),
        service: { ...observed().service, ineffectiveRestarts: vainRestarts, failedStarts: 9, upMs },
      });
    expect(plannedStep(started(0, 61_000))).toEqual({ kind: 'restartEtcd' });
    expectWaiting(started(1, 100_000), /until it has run for 2 min/);
    expect(plannedStep(started(1, 121_000))).toEqual({ kind: 'restartEtcd' });
    expectWaiting(started(2, 121_000), /run for 4 min/);
    expectWaiting(started(20, 1_900_000), /run for 32 min/);
    expect(plannedStep(started(20, 1_921_000))).toEqual({ kind: 'restartEtcd' });
  });

  it('is not restarted shortly after it started or under disk I/O pressure', () => {
    expect(
      plannedStep(observed({ ...unresponsiveFor(11_000), service: { ...observed().service, upMs: 20_000 } })),
    ).toBeUndefined();
    expectWaiting(
      observed({ ...unresponsiveFor(11_000), localNode: localNode({ ioPressure: 80 }) }),
      /disk I\/O 80%/,
    );
  });
});

describe("etcd's files", () => {
  it('are restored if damaged, and reported if they cannot be restored', () => {
    expect(plannedStep(observed({ files: { kind: 'damaged', which: ['/etc/etcd/etcd.conf'] } }))).toEqual({
      kind: 'restoreFiles',
    });
    expectWaiting(observed({ ...stoppedState(), files: { kind: 'lost', why: 'no keys' } }), /no keys/);
  });
});

describe('an etcd that keeps crashing for a reason unrelated to its data', () => {
  const crashing = (change: Partial<ObservedState> = {}) =>
    observed({
      service: { ...observed().service, kind: 'restarting', detail: 'exit status 1', forMs: 500 },
      own: { kind: 'notAsked' },
      cluster: cluster([0, 1, 2], [0, 1]),
      crashes: { inARow: 4, notStarted: undefined, retryInMs: 8_000 },
      ...change,
    });
  const waitOf = (state: ObservedState) => planHeal(state).waiting.find(({ rule }) => rule === 'etcdCrashes');

  it("keeps the previous crash's cause until the log has the new one, but only in a crash loop", () => {
    const exits = { corruptInARow: 0, code: '', text: '', previousCode: 'portInUse' };
    expect(waitOf(crashing({ exits }))?.cause).toBe('portInUse');
    expect(
      waitOf(crashing({ exits, crashes: { inARow: 1, notStarted: undefined, retryInMs: 0 } })),
    ).toBeUndefined();
  });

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
    const crashes = { inARow: 1, notStarted: 'spawn /usr/bin/etcd ENOENT', retryInMs: 100 };
    expect(waitOf(crashing({ crashes }))).toMatchObject({ cause: 'program' });
  });

  it('is reported only while it crashes repeatedly and no data damage explains the crashes', () => {
    const runs = { ...observed().service, kind: 'active', upMs: 13_000 } as const;
    expect(waitOf(crashing({ service: runs, own: { kind: 'silent', why: 'no leader' } }))).toBeUndefined();
    const once = { inARow: 1, notStarted: undefined, retryInMs: 100 };
    expect(waitOf(crashing({ crashes: once }))).toBeUndefined();
    const damaged = { corruptInARow: 1, code: 'walCrc', text: 'crc mismatch' };
    expect(waitOf(crashing({ exits: damaged }))).toBeUndefined();
  });
});

it('in watch mode, no restart is announced after a manual stop', () => {
  const stopped = stoppedState({ kind: 'inactive', stoppedCleanly: true, forMs: 1 });
  expectWaiting(
    observed({ ...stopped, policy: { ...observed().policy, mode: 'watch' } }),
    /manually; healing.mode is watch/,
  );
});
