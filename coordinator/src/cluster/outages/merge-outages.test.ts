import {
  cleanShutdownDetail,
  mergeOutages,
  type OutageCause,
  type OutageReport,
  outageRow,
  type StartDelay,
  shiftOutage,
} from '@etcd-agent/protocol';
import { describe, expect, test } from 'vitest';
import { problemsAffecting } from '../../cli/output/explain.js';
import { outageEvent } from '../events/outage-event.js';
import { diagnosisOf } from '../status/testing/staged.js';

/** The polls before and after are 3 s away. Without `until`, the outage continues. */
function down(member: string, cause: OutageCause, from: number, until?: number, change = {}): OutageReport {
  return {
    member,
    basis: 'own',
    cause,
    detail: '',
    voters: 3,
    servedMs: (from - 3) * 1_000,
    downMs: from * 1_000,
    stillDownMs: (until ?? 900) * 1_000,
    ...(until !== undefined && { backMs: (until + 3) * 1_000 }),
    ...change,
  };
}

const missed = (member: string, from: number, until?: number, basis = 'witness') =>
  down(member, 'unreachable', from, until, { basis });
/** The reports of an agent whose own member did not serve either. */
const isolated = (from: readonly string[], since: number, until: number) =>
  from.map((member) => missed(member, since, until, 'minority'));
const elected = (previous: string, leader: string, at: number, cause: OutageCause = 'unknown') =>
  down(previous, cause, at, at, { basis: 'election', leader, term: 5 });

function rowsOf(reports: Record<string, OutageReport[]>) {
  return mergeOutages(Object.entries(reports).map(([node, outages]) => ({ node, outages }))).map(outageRow);
}
const textsOf = (reports: Record<string, OutageReport[]>) => rowsOf(reports).map(({ text }) => text);

test('the same stall on all members is one row for the cluster, within the tightest bounds', () => {
  const rows = rowsOf({
    n0: [down('n0', 'disk', 100, 114)],
    n1: [down('n1', 'disk', 101, 115)],
    n2: [down('n2', 'unknown', 102, 116)],
  });
  expect(rows).toEqual([
    {
      startedAt: '1970-01-01T00:01:41.000Z',
      endedAt: '1970-01-01T00:01:57.000Z',
      minMs: 14_000,
      maxMs: 18_000,
      scope: 'cluster',
      members: ['n0', 'n1', 'n2'],
      cause: 'disk',
      causeNodes: ['n0', 'n1'],
      leader: null,
      delayMs: 0,
      delays: [],
      text: 'the cluster did not serve for 14 to 18 s. The disk stalled on n0, n1',
    },
  ]);
});

test("a member's own report replaces its peers' reports, and includes the election", () => {
  const seen = [missed('n0', 100, 130), elected('n0', 'n1', 104)];
  expect(textsOf({ n0: [down('n0', 'reboot', 100, 130)], n1: seen, n2: seen })).toEqual([
    'n0 did not serve for 30 to 36 s. n0 rebooted or lost power; n1 was elected leader',
  ]);
});

test('only its peers report a dead host, and a later outage of the cluster is not blamed on it', () => {
  const rows = rowsOf({
    n1: [missed('n0', 100), down('n1', 'exit', 500, 512)],
    n2: [missed('n0', 100), down('n2', 'unknown', 501, 512)],
  });
  expect(rows).toMatchObject([
    { scope: 'member', members: ['n0'], cause: 'unreachable', endedAt: null, maxMs: null },
    { scope: 'cluster', cause: 'exit', causeNodes: ['n1'] },
  ]);
});

test('a host that is cut off does not report the majority as down', () => {
  const n0 = [
    down('n0', 'cutOff', 100, 130),
    missed('n1', 100, 130, 'minority'),
    missed('n2', 100, 130, 'minority'),
  ];
  const others = [missed('n0', 100, 130)];
  expect(rowsOf({ n0, n1: others, n2: others })).toMatchObject([{ members: ['n0'], cause: 'cutOff' }]);
});

describe('two guests that were paused with their clocks', () => {
  const n0 = [down('n0', 'cutOff', 100, 130), ...isolated(['n1', 'n2'], 100, 130)];
  const row = { scope: 'cluster', cause: 'unreachable', causeNodes: ['n1', 'n2'] };

  test("are the cluster's outage, and the node that saw it is not blamed", () => {
    expect(rowsOf({ n0, n1: [], n2: [] })).toMatchObject([row]);
    expect(textsOf({ n0, n1: [], n2: [] })).toEqual([
      'the cluster did not serve for 30 to 36 s. The other hosts could not reach n1, n2 (no outage was recorded there, as when a VM is paused)',
    ]);
  });

  test('are listed although they fail some reads when they resume', () => {
    const resumed = (member: string) => [down(member, 'peerTraffic', 128, 131), elected('n0', 'n1', 132)];
    expect(rowsOf({ n0, n1: resumed('n1'), n2: resumed('n2') })).toMatchObject([{ ...row, minMs: 31_000 }]);
  });

  test('are listed once if two of five nodes saw three of them', () => {
    const seen = (member: string) =>
      [down(member, 'unknown', 100, 130), ...isolated(['n2', 'n3', 'n4'], 100, 130)].map((each) => ({
        ...each,
        voters: 5,
      }));
    expect(rowsOf({ n0: seen('n0'), n1: seen('n1'), n2: [], n3: [], n4: [] })).toMatchObject([
      { ...row, causeNodes: ['n2', 'n3', 'n4'] },
    ]);
  });

  test('are not assumed if a peer missed the observer, if the reports are unavailable, or if the time was short', () => {
    expect(rowsOf({ n0, n1: [missed('n0', 100, 130)], n2: [] })).toMatchObject([
      { scope: 'member', members: ['n0'] },
    ]);
    const unconfirmed = [expect.stringMatching(/^n0 did not serve .* \(no other agent confirms this\)$/)];
    const unavailable = mergeOutages([{ node: 'n0', outages: n0 }, { node: 'n1' }, { node: 'n2' }]);
    expect(unavailable.map((each) => outageRow(each).text)).toEqual(unconfirmed);
    const brief = [down('n0', 'cutOff', 100, 105), ...isolated(['n1', 'n2'], 100, 105)];
    expect(textsOf({ n0: brief, n1: [], n2: [] })).toEqual(unconfirmed);
  });
});

describe('a leader that was cut off too briefly to find the cause', () => {
  const n0 = [
    down('n0', 'unknown', 103, 110, { detail: 'reads failed' }),
    ...isolated(['n1', 'n2'], 100, 110),
  ];
  const follower = [missed('n0', 100, 110), elected('n0', 'n1', 105)];

  test('is reported as its peers saw it', () => {
    expect(textsOf({ n0, n1: follower, n2: follower })).toEqual([
      'n0 did not serve for 10 to 13 s. The other hosts could not reach n0; n1 was elected leader',
    ]);
  });

  test.each(['unknown', 'peerTraffic'] as const)("is the cause of its followers' %s outage", (cause) => {
    const waiting = (member: string) => [down(member, cause, 100, 106), missed('n0', 100, 110, 'minority')];
    expect(rowsOf({ n0, n1: waiting('n1'), n2: waiting('n2') })).toMatchObject([
      { scope: 'cluster', cause: 'unreachable', causeNodes: ['n0'] },
    ]);
  });

  test('is the cause of the election, even if only one peer missed it', () => {
    expect(textsOf({ n0: [], n1: follower, n2: [elected('n0', 'n1', 105)] })).toEqual([
      'n1 replaced n0 as the leader. The other hosts could not reach n0',
    ]);
  });

  test('is not inferred from a follower that was itself cut off, or from an old link failure', () => {
    const election = elected('n0', 'n1', 105);
    for (const n2 of [isolated(['n0', 'n1'], 100, 104), [missed('n0', 10, 500)]])
      expect(rowsOf({ n0: [election], n1: [election], n2 })).toMatchObject([{ cause: 'unknown' }]);
  });
});

test('two suspended etcd processes are the cause, and not the member that lost its quorum', () => {
  const texts = textsOf({
    n0: [down('n0', 'unknown', 100, 135, { detail: 'reads failed' })],
    n1: [down('n1', 'unresponsive', 101, 135)],
    n2: [down('n2', 'unresponsive', 102, 135)],
  });
  expect(texts).toEqual([
    expect.stringMatching(/^the cluster .* etcd was running but did not respond on n1, n2$/),
  ]);
});

test.each([
  ['wrongAddress', 'The address in the topology was missing on n0, n1, n2'],
  ['unknown', 'n0, n1, n2 could not reach any other host'],
] as const)('if all addresses change and the agents record %s, the row says what they saw', (cause, text) => {
  const seen = (member: string, ...others: string[]) => [
    down(member, cause, 100, 160),
    ...isolated(others, 100, 160),
  ];
  expect(
    textsOf({ n0: seen('n0', 'n1', 'n2'), n1: seen('n1', 'n0', 'n2'), n2: seen('n2', 'n0', 'n1') }),
  ).toEqual([`the cluster did not serve for 60 to 66 s. ${text}`]);
});

test('a failed link between two serving members is no outage', () => {
  expect(rowsOf({ n0: [missed('n1', 100, 130)], n1: [missed('n0', 100, 130)], n2: [] })).toEqual([]);
});

test('a late timer is an outage only if a peer noticed it, or if a majority was late', () => {
  const late = (member: string, basis = 'timer') => [down(member, 'paused', 100, 116, { basis })];
  expect(rowsOf({ n0: late('n0'), n1: [], n2: [] })).toEqual([]);
  expect(rowsOf({ n0: late('n0', 'agentTimer'), n1: late('n1', 'agentTimer'), n2: [] })).toEqual([]);
  expect(rowsOf({ n0: late('n0'), n1: [missed('n0', 103, 115)], n2: [] })).toMatchObject([
    { scope: 'member', cause: 'paused' },
  ]);
  expect(rowsOf({ n0: late('n0'), n1: late('n1'), n2: late('n2') })).toMatchObject([
    { scope: 'cluster', cause: 'paused' },
  ]);
});

test('an unplanned election or exit is one row however brief, and a planned one is none', () => {
  const all = (report: OutageReport) => ({ n0: [report], n1: [report], n2: [report] });
  expect(textsOf(all(elected('n0', 'n1', 100)))).toEqual([
    'n1 replaced n0 as the leader. The cause is unknown',
  ]);
  expect(rowsOf(all(elected('n0', 'n1', 100)))).toMatchObject([{ causeNodes: [] }]);
  expect(rowsOf(all(elected('n0', 'n1', 100, 'planned')))).toEqual([]);
  expect(textsOf({ n0: [down('n0', 'exit', 100, 100, { detail: 'SIGKILL' })] })).toEqual([
    'n0 did not serve for up to 6 s. etcd exited on n0 (SIGKILL)',
  ]);
  expect(rowsOf({ n0: [down('n0', 'planned', 100, 101)] })).toEqual([]);
});

test("a row in events has flat evidence, as an agent's event does", () => {
  const [outage] = mergeOutages([{ node: 'n0', outages: [down('n0', 'disk', 100, 120)] }]);
  expect(outageEvent(outage!)).toMatchObject({
    node: 'n0',
    kind: 'failed',
    rule: 'outage',
    evidence: { members: 'n0', cause: 'disk', minMs: 20_000 },
  });
});

test.each([
  ['before', 90],
  ['after', 104],
])('a host that fails %s a drained one goes down is the cause of the outage', (_, failedAt) => {
  const rows = rowsOf({
    n0: [down('n0', 'planned', 100, 160)],
    n1: [down('n1', 'unknown', Math.max(100, failedAt), 160), missed('n2', failedAt)],
  });
  expect(rows).toContainEqual(
    expect.objectContaining({ scope: 'cluster', cause: 'unreachable', causeNodes: ['n2'] }),
  );
});

test('a reboot is called clean only if every host shut down cleanly', () => {
  const clean = (member: string) => [down(member, 'reboot', 100, 160, { detail: cleanShutdownDetail })];
  expect(textsOf({ n0: clean('n0') })).toEqual([
    expect.stringMatching(/n0 rebooted after a clean shutdown$/),
  ]);
  expect(textsOf({ n0: clean('n0'), n1: [down('n1', 'reboot', 100, 160)] })).toEqual([
    expect.stringMatching(/n0, n1 rebooted or lost power$/),
  ]);
});

describe('the note in status', () => {
  test("does not count members' outages as the cluster's", () => {
    const [note] = withOutages({
      n0: [down('n0', 'reboot', 100, 160), down('n0', 'reboot', 500, 560)],
    }).problems;
    expect(note?.detail).toBe(
      'in the last 24 hours, the cluster had no unplanned outage, and single members had 2',
    );
  });

  const withOutages = (reports: Record<string, OutageReport[]>) =>
    diagnosisOf(
      Object.fromEntries(Object.entries(reports).map(([node, outages]) => [node, { report: { outages } }])),
    );

  test("names the cluster's outage before a member's longer one, and changes no verdict", () => {
    const diagnosis = withOutages({
      n0: [down('n0', 'disk', 100, 114), down('n0', 'reboot', 500, 800)],
      n1: [down('n1', 'disk', 100, 114)],
    });
    expect(diagnosis.problems).toMatchObject([
      {
        id: 'recentOutage',
        severity: 'note',
        cause: expect.stringContaining(
          'the cluster did not serve for 14 to 20 s at about 1970-01-01 00:01:40 UTC',
        ),
        consequence: 'The disk stalled on n0, n1',
        detail: 'in the last 24 hours, the cluster had 1 unplanned outage, and single members had 1',
      },
    ]);
    expect(diagnosis.verdict).toEqual(diagnosisOf().verdict);
  });

  test('after a reboot, names the log that remains if the journal was only in memory', () => {
    const [note] = withOutages({ n0: [down('n0', 'reboot', 100, 160)] }).problems;
    expect(note?.action.text).toMatch(/\/var\/log\/messages .*: journalctl --since /);
  });

  test("omits planned outages, and appears only in an affected node's explanation", () => {
    expect(withOutages({ n0: [down('n0', 'planned', 100, 160)] }).problems).toEqual([]);
    const diagnosis = withOutages({ n0: [down('n0', 'exit', 100, 160)] });
    expect(problemsAffecting('n0', diagnosis)).toMatchObject([{ id: 'recentOutage' }]);
    expect(problemsAffecting('n1', diagnosis)).toEqual([]);
  });
});

describe("etcd-agent's own share", () => {
  const delay = (kind: StartDelay['kind'], from: number, until: number, detail = ''): StartDelay => ({
    kind,
    detail,
    fromMs: from * 1_000,
    untilMs: until * 1_000,
  });
  const rebooted = (member: string, from: number, until: number, ...delays: StartDelay[]) => [
    down(member, 'reboot', from, until, { delays }),
  ];
  const clusterShares = (reports: Record<string, OutageReport[]>) =>
    rowsOf(reports).find(({ scope }) => scope === 'cluster')?.delays;

  test('counts the concurrent waits of two hosts once, and omits their brief checks', () => {
    const delays = [delay('agent', 103, 105), delay('peers', 105, 165, 'n2'), delay('checks', 165, 166)];
    const reports = { n0: rebooted('n0', 100, 167, ...delays), n1: rebooted('n1', 100, 167, ...delays) };
    expect(rowsOf(reports)).toMatchObject([
      {
        cause: 'reboot',
        delayMs: 60_000,
        delays: [{ kind: 'peers', ms: 60_000, nodes: ['n0', 'n1'], detail: 'n2' }],
        text: 'the cluster did not serve for 67 to 73 s. n0, n1 rebooted or lost power. During the outage, etcd-agent spent 60 s on n0 and n1 waiting for n2 to rule out a rolled-back disk',
      },
    ]);
  });

  test('does not name a host that was awaited only for a moment', () => {
    const n0 = rebooted('n0', 100, 167, delay('peers', 105, 165, 'n2'));
    const n1 = rebooted('n1', 100, 167, delay('peers', 105, 106, 'n0, n2'), delay('peers', 106, 165, 'n2'));
    expect(clusterShares({ n0, n1 })).toMatchObject([{ ms: 60_000, detail: 'n2' }]);
  });

  test('includes a wait for the next rebooted host, while the third member runs without a quorum', () => {
    expect(
      clusterShares({
        n0: rebooted('n0', 90, 161, delay('peers', 98, 160, 'n1')),
        n1: rebooted('n1', 100, 161, delay('checks', 159, 160)),
        n2: [down('n2', 'unknown', 101, 161)],
      }),
    ).toEqual([{ kind: 'peers', ms: 62_000, nodes: ['n0'], detail: 'n1' }]);
  });

  test('excludes a wait during which too few hosts were up for a quorum', () => {
    const n0 = rebooted('n0', 100, 361, delay('peers', 110, 170, 'n1, n2'));
    expect(clusterShares({ n0, n1: rebooted('n1', 100, 361, delay('peers', 300, 360, 'n2')) })).toEqual([
      { kind: 'peers', ms: 60_000, nodes: ['n1'], detail: 'n2' },
    ]);
    expect(clusterShares({ n0, n1: rebooted('n1', 100, 361, delay('checks', 359, 360)) })).toEqual([]);
  });

  test('excludes the delay of a member that the quorum did not need', () => {
    expect(
      clusterShares({
        n0: [down('n0', 'peerTraffic', 100, 160)],
        n1: [down('n1', 'peerTraffic', 100, 160)],
        n2: rebooted('n2', 100, 160, delay('checks', 110, 150)),
      }),
    ).toEqual([]);
  });

  test('is listed for one member, longest first, and its sum is in the event', () => {
    const delays = [delay('agent', 100, 112), delay('checks', 112, 177)];
    const [outage] = mergeOutages([{ node: 'n1', outages: [down('n1', 'stopped', 100, 178, { delays })] }]);
    expect(outageEvent(outage!)).toMatchObject({
      message: expect.stringMatching(
        /on n1. During the outage, etcd-agent spent 65 s on n1 checking the database and the WAL, and 12 s on n1 starting up$/,
      ),
      evidence: { cause: 'stopped', delayMs: 77_000 },
    });
  });

  test.each([
    [2, 3, 0],
    [3, 12, 3_000],
    [9, 60, 0],
    [10, 600, 10_000],
  ])('of %i s in an outage of %i s is listed as %i ms', (seconds, length, delayMs) => {
    const n0 = rebooted('n0', 100, 100 + length, delay('checks', 100, 100 + seconds));
    expect(rowsOf({ n0 })).toMatchObject([{ delayMs }]);
  });

  test("survives the conversion from the agent's clock", () => {
    const n0 = rebooted('n0', 100, 165, delay('checks', 104, 164)).map((each) => shiftOutage(each, 500_000));
    expect(rowsOf({ n0 })).toMatchObject([{ delayMs: 60_000 }]);
  });
});
