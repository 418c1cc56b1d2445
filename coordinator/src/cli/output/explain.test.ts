/** Tests the output of `explain`: node state, next step, blockers and advice. */
import { DialError } from '@etcd-agent/platform';
import { type DecisionEvidence, type HealStatus, type Reachability, slowCauses } from '@etcd-agent/protocol';
import { describe, expect, it } from 'vitest';
import { diagnoseTimeout } from '../../cluster/agents/diagnose-timeout.js';
import { toNodeFailure } from '../../cluster/link/dial-error.js';
import { nodeAddresses } from '../../testing/bootstrap-scenarios.js';
import { fakeConnections } from '../../testing/fake-agents.js';
import { healStatusOf, latencyOf, peerView } from '../../testing/healing.js';
import { type ExplainInputs, explainSections } from './explain.js';
import { healingTable, safetyCheckTable } from './healing.js';

const now = new Date('2026-01-01T00:10:00.000Z');
const names = ['n0', 'n1', 'n2'];
const reachabilityOf = (change: Partial<Reachability>): Reachability => ({
  node: 'n2',
  agent: 'up',
  agentForMs: 0,
  etcd: 'silent',
  etcdForMs: 12_000,
  ...change,
});
const others = (change: Partial<Reachability> = {}) =>
  ['n0', 'n1'].map((name) => peerView(name, { sights: [reachabilityOf(change)] }));
const waiting = [
  {
    rule: 'rejoinDataGone',
    reason: 'no WAL; quorum: 1 of 3 voters healthy',
    evidence: { healthy: 1, needed: 2 },
  },
];

function text(change: Partial<ExplainInputs>, status: Partial<HealStatus> = {}): string {
  const inputs: ExplainInputs = {
    node: 'n2',
    dataDir: '/srv/etcd',
    nodeAddresses: nodeAddresses(3),
    own: { kind: 'answers', status: healStatusOf('n2', status) },
    views: others(),
    isRemoved: false,
    now,
    ...change,
  };
  return explainSections(inputs)
    .flatMap(({ head, lines }) => [`${head}:`, ...lines])
    .join('\n');
}

it('if etcd denies the agent access, the suggested etcdctl commands match the etcd version', () => {
  const refused = (evidence: DecisionEvidence) =>
    text({}, { waiting: [{ rule: 'accessDenied', reason: 'refused', evidence }] });
  expect(refused({ user: 'etcd', passwordless: true })).toContain(
    'eval "$(coordinator env)"; etcdctl user add etcd --no-password; etcdctl user grant-role etcd root',
  );
  expect(refused({ user: 'our etcd', passwordless: false })).toContain(
    `etcdctl user add 'our etcd':"$(openssl rand -hex 20)"; etcdctl user grant-role 'our etcd' root`,
  );
});

describe('the latency of a member', () => {
  const views = others({ etcd: 'healthy' });

  it('is shown for a healthy member, without the unknown figures', () => {
    const shown = text({ views, latency: latencyOf() });
    expect(shown).toContain(
      'Latency:\nthe member adds a delay of 1.5 ms; it is reported as slow only after 30s above the limit\nWAL sync 1.5 ms, round trip 0.4 ms\n',
    );
    expect(shown).not.toContain('pressure');
    expect(shown).toContain('no action needed');
  });

  it('is not called normal while a high delay has no verdict yet', () => {
    const shown = text({ views, latency: { ...latencyOf(), delayMs: 301 } });
    expect(shown).toContain('adds a delay of 301 ms');
    expect(shown).not.toContain('not slow');
  });

  it.each(slowCauses)(
    'comes with advice if the member is slow (%s), even before the agent reports the wait',
    (cause) => {
      const shown = text({ views, latency: latencyOf(cause) });
      expect(shown).toMatch(/n2 is slow \(.*\): a WAL sync takes 302 ms \(for 45s\)/);
      expect(shown).toContain(`docs/guides/slow.md#${cause}`);
      expect(shown).not.toContain('no action needed');
      expect(
        text({ views, latency: latencyOf(cause) }, { waiting: [{ rule: 'slowMember', reason: '' }] }),
      ).toBe(shown);
    },
  );
});

it('the healing table does not call a slow member healthy', () => {
  const value = healStatusOf('n0', { waiting: [{ rule: 'slowMember', reason: 'n0 is slow' }] });
  const responded = [{ nodeAddress: nodeAddresses(1)[0]!, value }];
  expect(healingTable(['n0'], { responded, unreachable: [] }, now)).toMatch(/^n0 +heal +slow /m);
});

describe('a node that waits to be repaired', () => {
  const observed = [{ what: 'data', text: 'no WAL in /var/lib/etcd' }];
  const shown = text(
    {},
    { waiting, seen: observed, view: peerView('n2', { etcd: 'down', etcdForMs: 12_000 }) },
  );

  it('shows its own observations and those of its peers', () => {
    expect(shown).toContain('etcd state: down for 12s');
    expect(shown).toContain('no WAL in /var/lib/etcd');
    expect(shown).toContain('n1    etcd down 12s');
    expect(shown).toContain('etcd on n2: down for 12s according to all peers');
  });

  it('shows the reason for the wait, with evidence', () => {
    expect(shown).toContain(
      'waiting (rejoinDataGone): no WAL; quorum: 1 of 3 voters healthy [healthy=1 needed=2]',
    );
  });
});

it('a repair in progress is shown with its stage, both member IDs and its duration', () => {
  const repair = {
    id: '5f6d3a55-6b6b-4f4e-9c0f-3a6b0b6f2d11',
    rule: 'rejoinDataGone',
    stage: 'joining',
    startedAt: '2026-01-01T00:09:15.000Z',
    oldMemberId: 'a'.repeat(16),
    newMemberId: 'b'.repeat(16),
  };
  const shown = text({}, { repair });
  expect(shown).toContain(
    `repair in progress (rejoinDataGone): joining ${'a'.repeat(16)} -> ${'b'.repeat(16)} for 45s`,
  );
  expect(shown).toContain('coordinator events --node n2 --follow');
});

describe('a node whose agent is unreachable', () => {
  const unreachable: ExplainInputs['own'] = { kind: 'silent', why: 'connect ECONNREFUSED' };

  it("is described from its peers' observations, and no automatic action is announced", () => {
    const shown = text({ own: unreachable, views: others({ agent: 'silent', agentForMs: 40_000 }) });
    expect(shown).toContain('no response: connect ECONNREFUSED');
    expect(shown).toContain('agent unreachable 40s');
    expect(shown).toContain("no automatic action: this node's agent is unreachable");
    expect(shown).toContain('coordinator token n2 --replace');
    expect(shown).toContain('coordinator member remove n2');
  });

  it('is shown with a note if no other agent responds either', () => {
    expect(text({ own: unreachable, views: [] })).toContain('no other agent is responding');
  });
});

describe('advice for the operator', () => {
  const flapping = [
    {
      rule: 'rejoinDataGone',
      cause: 'notFlapping',
      reason: 'no WAL; notFlapping: 3 repairs of a day did not hold for 600 s: a person must look',
    },
  ];
  const pause = { until: '2026-01-01T01:00:00.000Z', reason: 'disk swap', by: 'ann@admin1' };
  it.each<[string, Partial<ExplainInputs>, Partial<HealStatus>, string]>([
    ['healing is paused', {}, { pause }, 'coordinator heal resume'],
    [
      'healing is in watch mode',
      {},
      { policy: { ...healStatusOf('n2').policy!, mode: 'watch' } },
      'coordinator apply -f FILE',
    ],
    ['an operator removed the node', { isRemoved: true }, {}, 'coordinator member replace n2'],
    ['the agent has no spec yet', {}, { view: peerView('n2', { generation: 0 }) }, 'coordinator bootstrap'],
    [
      'the disk is new',
      {},
      { waiting: [{ rule: 'newDisk', reason: 'another file system is in the place of the data dir' }] },
      'coordinator node accept-disk n2',
    ],
    [
      'the disk changed during a repair',
      {},
      { waiting: [{ rule: 'resumeRepair', cause: 'otherDisk', reason: 'another file system' }] },
      'coordinator node accept-disk n2',
    ],
    ['repairs are flapping (events)', {}, { waiting: flapping }, 'coordinator events --node n2 --since 24h'],
    [
      'repairs are flapping (repair limit)',
      {},
      { waiting: flapping },
      'raise healing.repairsPerDayMax in the topology, then coordinator apply -f FILE',
    ],
  ])('suggests the right command if %s', (_name, change, status, line) => {
    expect(text(change, status)).toContain(line);
  });

  it.each(['a read-only file system', 'File system full'])(
    'does not suggest the accept-disk command if the etcd error contains: %s',
    (words) => {
      const reason = `start 3 in 4 s: open /var/lib/etcd/member/wal: ${words}`;
      expect(text({}, { waiting: [{ rule: 'startEtcd', reason }] })).not.toContain('accept-disk');
    },
  );

  it("does not suggest new certificates if a reason quotes another endpoint's TLS error", () => {
    const reason = 'no linearizable read succeeds: etcd0: x509: certificate has expired';
    const shown = text({}, { waiting: [{ rule: 'quorumLost', reason }] });
    expect(shown).not.toContain('new certificates');
    expect(shown).toContain('coordinator recover --dry-run');
  });

  it('does not suggest raising the repair limit during a cooldown', () => {
    const reason = 'no WAL; notFlapping: the last repair did not hold; the next one in 60 s';
    const shown = text({}, { waiting: [{ rule: 'rejoinDataGone', cause: 'coolDown', reason }] });
    expect(shown).not.toContain('repairsPerDayMax');
  });

  it('is "no action needed" if the node is healthy', () => {
    const shown = text({ views: others({ etcd: 'healthy' }) });
    expect(shown).not.toContain('What you can do');
    expect(shown).toContain('no action needed');
  });

  it.each<[string, Partial<ExplainInputs>, Partial<HealStatus>]>([
    ['healing is paused', { views: others({ etcd: 'healthy' }) }, { pause }],
    ['peers cannot reach its etcd', {}, {}],
  ])('is not "no action needed" while %s', (_what, change, status) => {
    const shown = text(change, status);
    expect(shown).not.toContain('no action needed');
    expect(shown).toContain('agent reports that etcd is healthy');
  });

  it('is not "no action needed" while etcd is down', () => {
    const shown = text({}, { view: peerView('n2', { etcd: 'down', etcdForMs: 3_000 }) });
    expect(shown).not.toContain('no action needed');
    expect(shown).toContain('no action yet: etcd has been down for 3s');
  });
});

it('the healing table includes unreachable nodes, and a line for each wait and pause', () => {
  const [n0, n1, n2] = nodeAddresses(3);
  const pause = { until: '2026-01-01T01:00:00.000Z', reason: 'disk swap', by: 'ann@admin1' };
  const history = [
    { rule: 'x', startedAt: '2026-01-01T00:00:00.000Z', endedAt: '2026-01-01T00:01:00.000Z' },
    { rule: 'x', startedAt: '2025-12-01T00:00:00.000Z', endedAt: '2025-12-01T00:01:00.000Z' },
  ].map((each) => ({ ...each, oldMemberId: 'a'.repeat(16), newMemberId: 'b'.repeat(16) }));
  const shown = healingTable(
    names,
    {
      responded: [
        { nodeAddress: n0!, value: healStatusOf('n0', { pause, history }) },
        { nodeAddress: n1!, value: healStatusOf('n1', { waiting }) },
      ],
      unreachable: fakeConnections([], [n2!]).failures,
    },
    now,
  ).split('\n');
  expect(shown.slice(0, 4).map((line) => line.split(/ {2,}/))).toEqual([
    ['NODE', 'MODE', 'ETCD', 'PAUSED', 'REPAIR', 'REPAIRS 24H', 'BLOCKERS'],
    ['n0', 'heal', 'healthy', 'until 2026-01-01T01:00:00.000Z', '-', '1', '0'],
    ['n1', 'heal', 'healthy', '-', '-', '0', '1'],
    ['n2', 'no response', '-', '-', '-', '-', '-'],
  ]);
  expect(shown.slice(5)).toEqual([
    'healing on n0 is paused by ann@admin1: disk swap',
    'n1 waiting (rejoinDataGone): no WAL; quorum: 1 of 3 voters healthy [healthy=1 needed=2]',
  ]);
});

it('a failed safety check is shown as an uppercase NO', () => {
  expect(safetyCheckTable([{ guard: 'quorum', ok: false, reason: 'r' }])).toBe(
    'GUARD   OK  REASON\nquorum  NO  r',
  );
});

describe('a network fault', () => {
  it.each([
    ['stalled', 'up', 'the network probably drops large packets'],
    ['stalled', 'silent', 'etcd-agent is hung, or the MTU differs'],
    ['timeout', 'up', 'the network between this host and n2 is failing'],
    ['timeout', 'silent', 'the host is down'],
  ] as const)('at the stage %s, with an agent that is %s for its peers: %s', (stage, agent, cause) => {
    const nodeAddress = nodeAddresses(3)[2]!;
    const views = others({ agent });
    const failure = toNodeFailure(nodeAddress, new DialError(stage, 'timed out'));
    const timeout = diagnoseTimeout({ nodeAddress, failure }, views);
    const shown = text({ views, own: { kind: 'silent', why: '', timeout } });
    expect(shown).toContain(cause);
    expect(shown.includes('member remove')).toBe(cause === 'the host is down');
  });

  it('is suggested if nothing else explains why only this member serves no reads', () => {
    const sights = [reachabilityOf({ node: 'n0', etcd: 'healthy' })];
    const view = peerView('n2', { etcd: 'unhealthy', sights });
    expect(text({}, { view })).toContain('blocking its peer traffic');
    expect(text({}, { view })).toContain('ping -c 3 -M do -s 1472 10.0.0.12');
    expect(text({}, { view: { ...view, etcdForMs: 5_000 } })).not.toContain('peer traffic');
    expect(text({ latency: latencyOf('disk') }, { view })).not.toContain('peer traffic');
  });
});

it('without a quorum, a stalled disk is suggested before a recovery', () => {
  const stall = { rule: 'diskStalled', reason: '', evidence: { mountPoint: '/data' } };
  expect(text({}, { waiting: [{ rule: 'quorumLost', reason: '' }, stall] })).toMatch(
    /fsfreeze --unfreeze \/data.*recover --dry-run/s,
  );
});
