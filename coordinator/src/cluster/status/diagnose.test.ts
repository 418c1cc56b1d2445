/** Combinations that are too many, or too brief, to record from real incidents. */
import { execFileSync } from 'node:child_process';
import { describe, expect, test } from 'vitest';
import { withRotationStage } from '../../store/ca/plan/rotation-stages.js';
import { latencyOf } from '../../testing/healing.js';
import { type StagedNode, statusFactsOf, waitOf } from '../../testing/status-facts.js';
import { diagnose } from './diagnose.js';
import {
  diagnosisOf,
  everyNode,
  failed,
  listOf,
  lost,
  paused,
  type Staged,
  stepsOf,
  survivor,
  twoLost,
  watch,
  wiped,
  withoutN2,
} from './testing/staged.js';

const stale = { stale: { generation: 1, agentGeneration: 2 } };

test('a healthy cluster has no problems, whatever the state of a removed node', () => {
  for (const staged of [{}, { ...withoutN2, n2: { ...lost, isRemoved: true } }] as Staged[])
    expect(diagnosisOf(staged)).toMatchObject({ verdict: 'serving', exit: 'ok', problems: [] });
});

describe('the cause hides its symptoms, and has the first step', () => {
  test.each<[string, Staged, string[], RegExp]>([
    [
      'a lost host',
      { ...withoutN2, n2: lost },
      ['hostDown n2'],
      /^bring n2 .*\n.*is lost or has a new address: coordinator apply [^\n]*$/,
    ],
    [
      'a host that only this host cannot reach',
      { n2: lost },
      ['agentUnreachable n2'],
      /^check the routes[^\n]*$/,
    ],
    [
      'a host that its peers still reach',
      { n2: { ...lost, failure: 'noRoute' } },
      ['hostDown n2'],
      /^bring n2.*\n.*new address.*$/,
    ],
    [
      'a stopped agent',
      { n2: { failure: 'refused' } },
      ['agentDown n2'],
      /^on n2: systemctl start etcd-agent\nif it does not start.*\nif it is running[^\n]*$/,
    ],
    [
      'dropped large packets',
      { n2: { failure: 'slow' } },
      ['agentUnresponsive n2'],
      /^check the MTU.* 10.0.0.12/,
    ],
    [
      'a hung agent',
      { ...withoutN2, n2: { failure: 'slow' } },
      ['agentUnresponsive n2'],
      /^on n2, .*restart etcd-agent/,
    ],
    [
      'a reinstalled host',
      { n2: { ...lost, failure: 'notEnrolled' } },
      ['hostReinstalled n2'],
      /^coordinator apply -f FILE --package .*\nwithout ssh, coordinator token n2 --replace/,
    ],
    ['no route to any host', everyNode(lost), ['clusterUnreachable n0 n1 n2'], /^repair this host's network/],
    ['two lost hosts', twoLost, ['hostDown n1 n2'], /^bring n1, n2 .*recover --without n1 n2 /s],
    [
      'two wiped members',
      { n0: survivor, n1: wiped, n2: wiped },
      ['dataMissing n1 n2'],
      /^coordinator recover +#[^\n]*$/,
    ],
    [
      'a wiped and a masked member',
      { n0: survivor, n1: wiped, n2: failed('startEtcd/masked') },
      ['etcdMasked n2', 'dataMissing n1'],
      /^on n2: systemctl unmask/,
    ],
    [
      'a wiped and isolated member',
      { ...withoutN2, n2: { ...wiped, misses: ['n0', 'n1'] } },
      ['memberIsolated n2', 'dataMissing n2'],
      /^on n2, repair the routes/,
    ],
    [
      'an isolated member whose agent is stopped',
      { ...withoutN2, n2: { etcd: 'unhealthy', failure: 'refused' } },
      ['memberIsolated n2', 'agentDown n2'],
      /^on n2, repair the routes/,
    ],
    [
      'a blocked peer port',
      { n2: { etcd: 'unhealthy' } },
      ['peerTrafficBlocked n2'],
      /^on n2, open the peer port 2380.*-s 1472 10.0.0.12/s,
    ],
    [
      'an election',
      everyNode({ ...survivor, view: { etcdForMs: 2_000 } }),
      ['memberUnhealthy n0 n1 n2'],
      /^wait/,
    ],
    [
      'a one-way link failure',
      { n0: { misses: ['n2'] } },
      ['linkDown n0 n2'],
      /^check the routes and firewalls between n0 and n2/,
    ],
    [
      'a stalled disk without a quorum',
      { n0: survivor, n1: failed('unhang/quorum', 'diskStalled'), n2: failed('diskStalled') },
      ['diskStalled n1 n2'],
      /^on n1, n2: fsfreeze/,
    ],
    [
      'a full disk',
      { n2: failed('lowDiskSpace', 'etcdCrashes/diskFull') },
      ['diskFull n2'],
      /^on n2, free up/,
    ],
    [
      'a taken port',
      { n2: { ...failed('etcdCrashes/portInUse'), endpoint: { tlsError: 'wrong version number' } } },
      ['portInUse n2'],
      /ss -ltnp/,
    ],
    [
      'a new disk',
      { n2: failed('resumeRepair/otherDisk') },
      ['diskChanged n2'],
      /^on n2, mount.*\n.*node accept-disk n2$/,
    ],
    [
      'a hang in watch mode',
      { n2: { ...failed('unhang/mode'), healing: watch } },
      ['etcdHung n2', 'watchMode n2'],
      /^coordinator restart n2/,
    ],
    [
      'a wipe during a pause',
      { n2: { ...failed('rejoinDataGone/notPaused'), healing: paused } },
      ['dataMissing n2', 'healingPaused n2'],
      /^coordinator heal resume/,
    ],
    [
      'a wipe after too many repairs',
      { n2: failed('rejoinDataGone/notFlapping') },
      ['dataMissing n2'],
      /member replace n2/,
    ],
    ['a wipe that the agent repairs', { n2: failed('rejoinDataGone/turn') }, ['dataMissing n2'], /^wait/],
    [
      'a slow member whose requests time out',
      { n2: { ...failed('unhang'), report: { latency: latencyOf('disk') } } },
      ['slowDisk n2'],
      /slow.md#disk/,
    ],
    [
      'a host that keeps disconnecting',
      { n0: { waits: [waitOf('repeatedOutages', { nodes: 'n2' })] } },
      ['repeatedOutages n2'],
      /^on n2, .*\/var\/log\/messages.*journalctl _TRANSPORT=kernel/,
    ],
    [
      'a binary that was deleted under etcd',
      { n2: { observation: { pendingRestart: { settings: [], trust: false, program: true } } } },
      ['etcdNotInstalled n2'],
      /^on n2, reinstall/,
    ],
    [
      'lost writes',
      { n0: failed('writesLost'), n1: failed('writesLost') },
      ['writesLost n0 n1'],
      /^save the data first.*--data-dir n0-data --data-dir n1-data\n.*replace n0 && coordinator member replace n1 .*\n.*restore salvaged.db +# discards/,
    ],
    [
      'a failed link to the leader',
      { n0: { misses: ['n2'] }, n2: { etcd: 'unhealthy' } },
      ['linkDown n0 n2'],
      /^check the routes/,
    ],
    [
      'an offline defragmentation during a pause',
      { n2: { ...failed('defragment'), healing: paused, observation: { service: { kind: 'inactive' } } } },
      ['etcdStopped n2', 'healingPaused n2'],
      /^wait/,
    ],
    [
      'a hang just after a start',
      { n2: { ...failed(), healing: { seen: [{ what: 'unresponsive', text: '' }] } } },
      ['etcdHung n2'],
      /^wait.*\n.*restart n2/,
    ],
    [
      'a crash during an upgrade',
      { n0: { status: { version: '3.6.1' } }, n2: failed('etcdCrashes/startsFail') },
      ['upgradeUnfinished', 'etcdCrashing n2'],
      /^coordinator upgrade$/,
    ],
    [
      'members that diverged during NOSPACE',
      { n0: { status: { errors: ['alarm:NOSPACE '] }, waits: [waitOf('membersDiverged')] } },
      ['membersDiverged n0'],
      /^save the data/,
    ],
    [
      'different remedies on two hosts',
      {
        n0: { waits: [waitOf('stateFileDamaged', { remedy: 'mv a' })] },
        n1: { waits: [waitOf('stateFileDamaged', { remedy: 'mv b' })] },
      },
      ['stateFileDamaged n0 n1'],
      /^on n0: mv a\non n1: mv b$/,
    ],
    [
      'removed members whose writes the agents have yet to compare',
      { n0: failed('rejoinRemoved', 'etcdCrashes/wanted'), n1: failed('rejoinRemoved') },
      ['memberRemoved n0 n1'],
      /^wait[^\n]*$/,
    ],
    [
      'a lost host and a hang during a pause',
      {
        n0: { ...failed('unhang/notPaused'), healing: paused, misses: ['n2'] },
        n1: { ...survivor, misses: ['n2'] },
        n2: lost,
      },
      ['etcdHung n0', 'hostDown n2', 'healingPaused n0'],
      /^coordinator restart n0/,
    ],
    [
      'a lack of file descriptors',
      { n2: { ...failed(), endpoint: { tlsError: 'tlsv1 alert internal error' } } },
      ['certificateUnreadable n2'],
      /^on n2, find and stop a client/,
    ],
  ])('%s', (_, staged, problems, steps) => {
    expect(listOf(staged)).toEqual(problems);
    expect(stepsOf(staged)).toMatch(steps);
  });
});

test('a recovery is not suggested while the quorum exists or can return', () => {
  const cases: Staged[] = [{ n2: wiped }, { n0: survivor, n1: wiped, n2: failed('startEtcd/masked') }];
  for (const staged of cases) expect(JSON.stringify(diagnosisOf(staged).problems)).not.toContain('recover');
});

test('reports from before a member recovered are ignored', () => {
  const waits = ['quorumLost', 'unhang', 'etcdCrashes/startsFail', 'noSpace'].map((name) => waitOf(name));
  expect(listOf({ ...withoutN2, n2: { waits, view: { etcdForMs: 2_000 } } })).toEqual([]);
});

test('a link is not blamed while a node that was isolated has yet to poll again', () => {
  expect(listOf({ ...withoutN2, n2: { misses: ['n0', 'n1'], view: { etcd: 'unhealthy' } } })).toEqual([]);
});

test('data that is deleted under a running etcd degrades the cluster at once', () => {
  const staged: Staged = { n2: { healing: watch, observation: { dataDir: { kind: 'empty' } } } };
  expect(diagnosisOf(staged).exit).toBe('degraded');
  expect(stepsOf(staged)).toMatch(/^coordinator member replace n2/);
});

test('if only this host cannot reach the client ports, the cluster is degraded and the paging rule applies', () => {
  expect(diagnosisOf(everyNode({ etcd: 'silent' }), { agentReads: ['n0', 'n1', 'n2'] })).toMatchObject({
    verdict: 'degraded',
    exit: 'degraded',
    failedWrites: [{ kind: 'unreachable' }, {}, {}],
    problems: [{ id: 'clientPortUnreachable', severity: 'critical' }],
  });
});

describe('a stale state directory', () => {
  test('hides the problems that its old addresses could cause', () => {
    expect(listOf({ n2: lost }, stale)).toEqual(['stateStale']);
  });

  test('does not hide a lost quorum, and is refreshed before a recovery', () => {
    expect(diagnosisOf(twoLost, stale)).toMatchObject({ verdict: 'down', exit: 'noQuorum' });
    expect(stepsOf(twoLost, stale)).toContain('state refresh && coordinator recover');
  });

  test('does not hide readable keys or a pending state backup', () => {
    const stateDir = { exposedKeys: ['key.pem'], backup: { state: 'pending' } };
    expect(listOf({}, { ...stale, stateDir })).toEqual([
      'stateStale',
      'stateKeysExposed',
      'stateNotBackedUp',
    ]);
  });
});

describe('a NOSPACE alarm', () => {
  const full = 2 * 1024 ** 3;
  const alarmed = (dbSizeBytes: number, dbSizeInUseBytes: number, more: StagedNode = {}) =>
    everyNode({ status: { errors: ['alarm:NOSPACE '], dbSizeBytes, dbSizeInUseBytes }, ...more });
  const automatic = { maintenance: { emergencyRetention: 'auto' } };

  test('means that writes fail, and the paging rule applies', () => {
    expect(diagnosisOf(alarmed(full, full))).toMatchObject({
      verdict: 'rejectingWrites',
      exit: 'degraded',
      failedWrites: [{ kind: 'alarmed' }, {}, {}],
      problems: [{ id: 'quotaExceeded' }],
    });
  });

  test('gets only the steps that remain, and the one that loses nothing first', () => {
    expect(stepsOf(alarmed(full, full))).toMatch(
      /^coordinator quota set 4GiB && .*disarm.*\n.*compact.*discards/,
    );
    expect(stepsOf(alarmed(full, 1))).toBe('coordinator defrag && coordinator alarm disarm NOSPACE');
    expect(stepsOf(alarmed(1, 1))).toBe('coordinator alarm disarm NOSPACE');
    expect(stepsOf(alarmed(full, full), stale)).toMatch(/^coordinator compact/);
  });

  test('is left to the agents only while they can clear it', () => {
    expect(stepsOf(alarmed(full, full), {}, automatic)).toMatch(/^wait/);
    for (const more of [
      { healing: paused },
      { healing: watch },
      { waits: [waitOf('quotaFull')] },
      { waits: [waitOf('defragment/noWindow')] },
    ])
      expect(stepsOf(alarmed(full, full, more), {}, automatic)).toMatch(/^coordinator quota set/);
  });

  test('is left to agents that may not compact only if a defragmentation is enough', () => {
    expect(stepsOf(alarmed(full, 1), {}, { maintenance: {} })).toMatch(/^wait/);
    expect(stepsOf(alarmed(full, full), {}, { maintenance: {} })).toMatch(/^coordinator quota set/);
  });

  test('is left to the agents without a host, but not without the agent of a serving member', () => {
    expect(stepsOf({ ...alarmed(full, full), n2: lost }, {}, automatic)).toMatch(/^wait/);
    expect(stepsOf({ ...alarmed(full, full), n2: { failure: 'refused' } }, {}, automatic)).toMatch(
      /^coordinator compact && coordinator defrag --yes /,
    );
  });

  test('is not cleared by restarts while a member is down, and is postponed without a quorum', () => {
    expect(stepsOf({ ...alarmed(full, full), n2: wiped })).toMatch(/^coordinator compact/);
    const n0 = { ...alarmed(full, full).n0, ...twoLost.n0 };
    expect(listOf({ ...twoLost, n0 })).toEqual(['hostDown n1 n2']);
  });

  test('has a command in which a key prefix stays text', () => {
    const prefix1 = `/it's $(echo a) "b" \\x1b;*/`;
    const [, argument] = stepsOf(alarmed(full, full, { waits: [waitOf('quotaFull', { prefix1 })] })).split(
      ' data list ',
    );
    expect(execFileSync('sh', ['-c', `printf '[%s]' ${argument}`], { encoding: 'utf8' })).toBe(
      `[${prefix1}]`,
    );
  });
});

test.each([
  ['trusting', ['certs rotate-ca']],
  ['issuing', ['certs rotate-ca']],
  ['restarting', ['certs rotate-ca']],
  ['overlapping', ['restart --pending', 'certs rotate-ca --finish']],
  ['dropping', ['certs rotate-ca']],
  ['finishing', ['certs rotate-ca --finish']],
  ['aborting', ['certs rotate-ca --abort']],
] as const)(
  'during a CA rotation in stage %s with a pending restart, the status command suggests %j',
  (stage, commands) => {
    const rotation = withRotationStage({ startedAt: '', former: { etcd: 'key' } }, stage);
    const staged = everyNode({
      observation: { pendingRestart: { settings: [], trust: true, program: false } },
    });
    const { problems } = diagnosisOf(staged, { rotation });
    expect(problems.map(({ action }) => action.command)).toEqual(
      commands.map((command) => `coordinator ${command}`),
    );
  },
);

test('before a bootstrap, the "adopt take" command is suggested only if etcd already runs on a host', () => {
  const stopped = everyNode({ observation: { service: { kind: 'inactive' } } });
  expect(stepsOf({}, { record: undefined, observed: undefined })).toMatch(/^.* adopt take\n/);
  expect(stepsOf(stopped, { record: undefined, observed: undefined })).toBe('coordinator apply -f FILE');
});

test.each([true, false])(
  'an interrupted restore hides the stopped members (can be undone: %s)',
  (canUndo) => {
    const resume = 'coordinator restore --resume';
    const change = {
      operation: { id: '1', nodes: [], title: 'a restore', resume, canUndo },
      unfinished: { action: 'restore', next: resume },
    };
    const staged = everyNode(failed('operation'));
    expect(listOf(staged, change)).toEqual(['restoreUnfinished']);
    expect(stepsOf(staged, change)).toBe(
      canUndo ? `${resume}\nto roll it back: coordinator restore undo` : resume,
    );
  },
);

test('during a rebuild, restoring the data is the only advice', () => {
  expect(listOf({ n2: wiped }, { stateDir: { isRebuilding: true } })).toEqual(['rebuildUnfinished']);
});

test('while a command is running, the first step is to let it finish, unless the host has a fault', () => {
  expect(stepsOf({ n2: failed('etcdCrashes/diskFull') }, { runningCommand: 'restart' })).toMatch(
    /^on n2, free/,
  );
  const staged = { n2: failed('startEtcd/stoppedByHand') };
  expect(stepsOf(staged, { runningCommand: 'restart' })).toMatch(
    /^wait: .*"restart".*\nif it fails.*systemctl start/,
  );
});

test.each([
  [61_000, null, 'warning', '61s behind', 'reduce the disk and CPU load'],
  [61_000, { kind: 'archive', text: 'ENOSPC' }, 'warning', '61s behind: ENOSPC', 'free disk space'],
  [61_000, { kind: 'upload', text: 'denied' }, 'warning', '61s behind: denied', 'snapshot upload'],
  [5_000, { kind: 'upload', text: 'denied' }, 'note', '5s behind: denied', 'wait'],
  [0, { kind: 'noBase', text: 'no base' }, 'warning', 'cannot be restored: no base', 'snapshot list'],
  [0, { kind: 'replay', text: 'damaged' }, 'warning', 'cannot be restored: damaged', 'snapshot save'],
] as const)(
  'an archive lag of %i ms with the problem %j is reported, unless the member is down',
  (lagMs, problem, severity, line, step) => {
    const report = { log: { archive: { history: '', lagMs, problem, upload: null } } };
    const settings = { snapshots: { every: '1h', continuous: true } };
    expect(diagnosisOf({ n2: { report } }, {}, settings).problems).toMatchObject([
      {
        id: 'archiveDegraded',
        severity,
        detail: `n2: ${line}`,
        action: { text: expect.stringContaining(step) },
      },
    ]);
    expect(listOf({ n2: { ...failed('etcdCrashes/diskReadOnly'), report } }, {}, settings)).toEqual([
      'diskReadOnly n2',
    ]);
  },
);

test('keeping one side of a dispute replaces every member that is not known to have its data, largest side first', () => {
  const waits = [
    waitOf('dataDisputed', { side1: 'a b', side2: 'c', side3: 'd', notCompared: 'e', canReplace: true }),
  ];
  expect(stepsOf({ n0: { waits } }).replaceAll('coordinator member ', '')).toMatch(
    /\nto keep the data of d: move-leader d && replace a && replace b && replace c && replace e$/,
  );
});

test('if etcd denies the agent access, the step renews its certificate or recreates its user', () => {
  const steps = (user: string) => stepsOf({ n0: { waits: [waitOf('accessDenied', { user })] } });
  expect(steps('etcd')).toContain('certs renew');
  expect(steps('etcd-agent-1a')).toContain('etcdctl user grant-role etcd-agent-1a root');
});

test('a crash is explained with the log command that the agent reports, or with journalctl', () => {
  const steps = (evidence = {}) =>
    stepsOf({ n0: { etcd: 'silent', waits: [waitOf('etcdCrashes/startsFail', evidence)] } });
  expect(steps({ log: 'tail etcd.log' })).toMatch(/: tail etcd.log$/m);
  expect(steps()).toMatch(/: journalctl -u etcd -n 50$/m);
  const seen = [
    { what: 'crashes', text: 'etcd crashed twice' },
    { what: 'logCommand', text: 'tail etcd.log' },
  ];
  expect(stepsOf({ n1: { healing: { seen } } })).toMatch(/on n1, .*: tail etcd.log$/);
});

test("a full disk below the agent's files is named, unless a full data disk explains it", () => {
  const full = waitOf('stateDiskUnusable', { remedy: 'df -h /run' });
  expect(stepsOf({ n1: { waits: [full] } })).toBe('on n1: df -h /run');
  const { problems } = diagnosisOf({ n1: { waits: [full, waitOf('lowDiskSpace')] } });
  expect(problems.map(({ id }) => id)).toEqual(['lowDiskSpace']);
});

test('an agent that keeps restarting is a note, which changes no exit code', () => {
  const staged = {
    n1: { healing: { seen: [{ what: 'agentFailures', text: 'failed 4 times (watchdog)' }] } },
  };
  expect(diagnosisOf(staged)).toMatchObject({
    exit: 'ok',
    problems: [{ id: 'agentRestarting', nodes: ['n1'], cause: 'failed 4 times (watchdog)' }],
  });
  expect(stepsOf(staged)).toMatch(/on n1, .*journalctl -u etcd-agent/);
});

test('without a member list, removed members do not count as voters', () => {
  const { quorum, members } = diagnosisOf({ n0: failed(), n1: { isRemoved: true }, n2: { isRemoved: true } });
  expect(quorum).toEqual({ voters: 1, healthy: 0, tolerates: 0 });
  expect(members.map(({ name }) => name)).toEqual(['n0']);
});

test('a stalled disk is named even if it keeps the agent from observing its host', () => {
  const facts = statusFactsOf({ n2: { etcd: 'unhealthy', failure: 'other' } });
  Object.assign(facts.agents.failures[0]!, { healing: { waiting: [waitOf('diskStalled')] } });
  expect(diagnose(facts).problems).toMatchObject([{ id: 'diskStalled', nodes: ['n2'] }]);
});

test("a node's damaged record in the state directory is reported once", () => {
  const staged: Staged = { n2: { failure: 'stateDamaged' } };
  const damage = { stateDir: '/state', files: [{ path: 'nodes/n2.json', why: 'it is not JSON' }] };
  expect(listOf(staged, { stateDir: { damage, exposedKeys: [] } })).toEqual(['stateDamaged']);
  expect(listOf(staged)).toEqual(['agentRejected n2']);
});

describe('different builds', () => {
  const early = '0.3.0+20270102033402.gffffffff';
  const late = '0.3.0+20270102033403.g00000000';
  function diagnosisWith(coordinatorVersion: string, versions: string[], staged: Staged = {}) {
    const facts = statusFactsOf(staged);
    const rows = facts.agents.rows.map((row, at) => ({ ...row, version: versions[at]! }));
    return diagnose({ ...facts, coordinatorVersion, agents: { ...facts.agents, rows } });
  }

  test.each([
    ['every agent is of the previous release', late, ['0.2.0', '0.2.0', '0.2.0'], 'n0 n1 n2', '--package'],
    ['one agent is of an earlier commit', late, [late, early, late], 'n1', '--package'],
    ['the coordinator runs from a checkout', '0.3.0', [late, late, early], 'n2', '--package'],
    ['the coordinator is older', early, [late, early, early], 'n0', `etcd-coordinator ${late}`],
  ])('are a note if %s', (_, own, versions, nodes, step) => {
    const action = { text: expect.stringContaining(step) };
    expect(diagnosisWith(own, versions)).toMatchObject({
      exit: 'ok',
      problems: [{ id: 'buildsDiffer', nodes: nodes.split(' '), action }],
    });
  });

  test.each([late, '0.3.0'])('are not reported if the agents match the coordinator %s', (own) => {
    expect(diagnosisWith(own, [late, late, late]).problems).toEqual([]);
  });

  test('are not reported during an outage', () => {
    expect(diagnosisWith(late, [early, early, early], twoLost).problems).toEqual(
      diagnosisOf(twoLost).problems,
    );
  });
});
