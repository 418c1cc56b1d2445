/** Sample documents for tests of the web UI and `status --watch`. */

import {
  commandAction,
  conditional,
  type Outage,
  outageRow,
  problemOf,
  taskAction,
  thresholds,
  waitAction,
} from '@etcd-agent/protocol';
import type {
  LiveCluster,
  LiveLink,
  LiveNode,
  LiveStatusDocument,
  TimelineEntry,
} from '../cluster/live/document.js';
import { outageEntries } from '../cluster/live/timeline.js';

const nowMs = Date.parse('2026-03-02T09:30:00.000Z');
const ago = (seconds: number): string => new Date(nowMs - seconds * 1000).toISOString();
const mebibyte = 1024 ** 2;
const names = ['etcd1', 'etcd2', 'etcd3'];
const ids = ['8e9e05c52164694d', '91bc3c398fb3c146', 'fd422379fda50e48'];

function node(
  index: number,
  change: Partial<LiveNode> = {},
  member: Partial<LiveNode['member']> = {},
): LiveNode {
  return {
    name: names[index]!,
    address: `10.0.0.1${index + 1}:2400`,
    isRemoved: false,
    member: {
      id: ids[index]!,
      role: 'voter',
      isLeader: index === 0,
      health: 'healthy',
      version: '3.6.5',
      ...member,
    },
    latency: { delay: '2.1 ms', figures: 'WAL sync 2.1 ms, commit 4.8 ms, round trip 0.6 ms', slow: null },
    database: {
      sizeBytes: (612 + index * 9) * mebibyte,
      inUseBytes: 431 * mebibyte,
      quotaBytes: 2048 * mebibyte,
    },
    agent: { connected: true, version: '0.7.0', state: 'active' },
    activity: { kind: 'idle', text: 'nothing to repair' },
    pendingRestart: null,
    ...change,
  };
}

function unreachableNode(index: number): LiveNode {
  return node(
    index,
    {
      latency: null,
      database: null,
      agent: { connected: false, version: null, state: `the agent on ${names[index]} is unreachable` },
      activity: { kind: 'unknown', needsPerson: true, text: 'the other agents cannot reach this host' },
    },
    { health: 'unhealthy', version: '', isLeader: false },
  );
}

function links(of: (from: string, to: string) => Partial<LiveLink> | false): LiveLink[] {
  return names.flatMap((from) =>
    names
      .filter((to) => to !== from)
      .map((to): LiveLink => ({ from, to, state: 'up', text: 'ok', ...of(from, to) })),
  );
}

function event(
  seconds: number,
  on: string,
  kind: TimelineEntry['kind'],
  title: string,
  text: string,
  rule = 'resumeRepair',
): TimelineEntry {
  return { id: `${on} ${seconds}`, at: ago(seconds), source: 'agent', nodes: [on], kind, rule, title, text };
}

const history: readonly TimelineEntry[] = [
  event(1_260, 'etcd2', 'done', 'Started etcd', 'etcd exited with code 1', 'startEtcd'),
  { ...event(9_400, '', 'done', 'restart', 'by root'), source: 'operator', rule: null, nodes: names },
  event(52_000, 'etcd3', 'done', 'Defragmented the database', 'from 1.4 GiB to 420 MiB', 'defragment'),
  { ...event(260_000, '', 'done', 'bootstrap', 'by root'), source: 'operator', rule: null, nodes: names },
];

function outage(
  secondsAgo: number,
  seconds: number,
  scope: Outage['scope'],
  cause: Outage['cause'],
  members: readonly string[],
): Outage {
  const downMs = nowMs - secondsAgo * 1000;
  const stillDownMs = downMs + seconds * 1000;
  const times = { servedMs: downMs - 3_000, downMs, stillDownMs };
  const isOver = seconds < secondsAgo;
  return {
    ...times,
    ...(isOver && { backMs: stillDownMs + 3_000 }),
    scope,
    cause,
    members,
    origins: members,
    detail: '',
    delays: [],
  };
}

function withOutages(outages: readonly Outage[], entries: readonly TimelineEntry[]): Partial<LiveCluster> {
  const timeline = [...outages.flatMap(outageEntries), ...entries].sort((a, b) => b.at.localeCompare(a.at));
  return { outages: outages.map(outageRow), timeline };
}

const certificate = (on: string, name: string, daysLeft: number) =>
  ({ node: on, name, notAfter: ago(-daysLeft * 86_400 - 60), daysLeft, standing: 'good' }) as const;

function sample(change: Partial<LiveCluster>): LiveStatusDocument {
  const cluster: LiveCluster = {
    observedAt: ago(1),
    name: 'production',
    id: 'cdf818194e3a8c32',
    serviceVerdict: 'serving',
    verdict: 'ok',
    headline: '3 of 3 voters healthy, tolerates 1 more failure',
    health: { state: '3 of 3 voters healthy', findings: [] },
    quorum: { voters: 3, healthy: 3, needed: 2, tolerates: 1 },
    problems: [],
    runningCommand: null,
    nodes: [node(0), node(1), node(2)],
    links: links(() => false),
    nearQuotaRatio: thresholds.quota.nearRatio,
    partition: [],
    alarms: [],
    backups: {
      snapshots: { every: '1h', newest: { node: 'etcd2', ageMs: 1_260_000 }, overdue: false },
      uploads: {
        destination: 's3://backups/etcd',
        newest: { node: 'etcd2', ageMs: 1_260_000 },
        overdue: false,
      },
      state: { state: 'current', uploadedAt: ago(9_390) },
    },
    certificates: [
      certificate('client', 'kube-apiserver', 212),
      ...names.flatMap((on) => ['etcd', 'peer', 'agent'].map((name) => certificate(on, name, 361))),
      ...['operator', 'coordinator'].map((name) => certificate('coordinator', name, 361)),
      ...['etcd CA', 'peer CA', 'agent CA'].map((name) => certificate('coordinator', name, 3_646)),
    ],
    timeline: history,
    outages: [],
    ...change,
  };
  return { sentAt: ago(0), staleAfterMs: 15_000, cluster, error: null };
}

const degraded = {
  serviceVerdict: 'degraded',
  verdict: 'degraded',
  headline: 'degraded: 2 of 3 voters healthy, tolerates 0 more failures',
  health: { state: '2 of 3 voters healthy', findings: [] },
  quorum: { voters: 3, healthy: 2, needed: 2, tolerates: 0 },
} as const;
const down = { state: 'down', text: 'etcd down 48s, agent unreachable 48s' } as const;
const quorumLost = {
  kind: 'waiting',
  needsPerson: true,
  text: 'linearizable reads fail on all members',
} as const;

const oneFault = {
  nodes: ['etcd3'],
  severity: 'warning',
  consequence: 'The other members serve, but cannot survive another failure',
} as const;
const slowFigure = 'a WAL sync takes 302 ms; clients write 14.2 MiB/s';

export const liveSamples = {
  healthy: sample({}),
  afterOutages: sample({
    problems: [
      problemOf('recentOutage', {
        severity: 'note',
        cause: 'the cluster did not serve for 14 to 20 s at about 2026-03-02 03:12:40 UTC (6h ago)',
        consequence: 'The disk stalled on etcd1, etcd2, etcd3',
        detail: 'in the last 24 hours, the cluster had 1 unplanned outage, and single members had 1',
        actions: [taskAction([], 'check the storage, and any backup or snapshot that ran at that time')],
      }),
    ],
    ...withOutages(
      [
        outage(70_000, 3_600, 'member', 'reboot', ['etcd3']),
        { ...outage(40_000, 0, 'election', 'unknown', ['etcd2']), leader: 'etcd1' },
        outage(22_640, 14, 'cluster', 'disk', names),
        { ...outage(9_380, 11, 'member', 'planned', ['etcd2']), detail: 'a restart' },
      ],
      history,
    ),
  }),
  repairing: sample({
    serviceVerdict: 'degraded',
    verdict: 'degraded',
    headline: 'degraded: 2 of 2 voters healthy, tolerates 0 more failures; not voting: etcd3',
    health: { state: '2 of 2 voters healthy', findings: ['not voting: etcd3'] },
    quorum: { voters: 2, healthy: 2, needed: 2, tolerates: 0 },
    problems: [
      problemOf('memberJoining', {
        ...oneFault,
        cause: 'the member is being replaced or added',
        detail: `rejoinDataGone: join ${ids[2]} -> 1408afb048a27fe7 for 6s`,
        actions: [waitAction('the member votes as soon as it has caught up')],
      }),
    ],
    nodes: [
      node(0),
      node(1),
      node(
        2,
        {
          latency: null,
          database: null,
          activity: {
            kind: 'repairing',
            rule: 'rejoinDataGone',
            stage: 'join',
            forMs: 6_000,
            text: `join ${ids[2]} -> 1408afb048a27fe7 for 6s`,
          },
        },
        { id: '1408afb048a27fe7', role: 'learner', health: 'unstarted', version: '' },
      ),
    ],
    links: links((_, to) => to === 'etcd3' && { state: 'partial', text: 'etcd down 9s' }),
    timeline: [
      event(4, 'etcd3', 'done', 'Added a new member', '2 of 2 voters healthy, 2 needed'),
      event(5, 'etcd3', 'done', 'Removed the old member', '2 of 3 voters healthy without this member'),
      event(
        7,
        'etcd3',
        'done',
        'Started a repair',
        'the data directory /var/lib/etcd is empty',
        'rejoinDataGone',
      ),
      ...history,
    ],
  }),
  slow: sample({
    serviceVerdict: 'degraded',
    verdict: 'degraded',
    headline: 'degraded: 3 of 3 voters healthy, tolerates 1 more failure',
    problems: [
      problemOf('overloaded', {
        nodes: ['etcd2'],
        severity: 'warning',
        cause: 'clients send more requests or data than the member can handle',
        detail: slowFigure,
        consequence: 'Requests through this member are slow, and all writes if it is the leader',
        actions: [taskAction([], 'find and throttle the busiest clients', 'coordinator data top')],
      }),
    ],
    nodes: [
      node(0),
      node(1, {
        latency: { delay: '302 ms', figures: 'WAL sync 302 ms', slow: { cause: 'load', figure: slowFigure } },
      }),
      node(2),
    ],
  }),
  partition: sample({
    ...degraded,
    problems: [
      problemOf('memberIsolated', {
        ...oneFault,
        cause: 'the host is running, but cannot reach the other members',
        actions: [taskAction(['etcd3'], 'repair the routes and firewalls to and from the other nodes')],
      }),
    ],
    nodes: [node(0), node(1), node(2, { activity: quorumLost }, { health: 'unhealthy' })],
    links: links((from, to) => [from, to].includes('etcd3') && down),
    partition: [['etcd1', 'etcd2'], ['etcd3']],
    timeline: [
      event(
        40,
        'etcd1',
        'waiting',
        'Cannot reach another host',
        'the agent and etcd on etcd3 are unreachable',
        'hostSilent',
      ),
      ...history,
    ],
  }),
  hostOff: sample({
    ...degraded,
    problems: [
      problemOf('hostDown', {
        ...oneFault,
        cause: 'the host is down, or cut off from the network',
        detail: 'the agent on etcd3 is unreachable',
        actions: [
          taskAction([], 'bring etcd3 back online; the agents then continue automatically'),
          conditional('if the host is lost', commandAction('coordinator member remove etcd3')),
        ],
      }),
      problemOf('recentOutage', {
        severity: 'note',
        cause: 'etcd3 did not serve for 60 to 66 s at about 2026-03-02 08:30:00 UTC (1h ago)',
        consequence: 'etcd3 rebooted or lost power',
        actions: [taskAction(['etcd3'], 'check the log of the previous boot', 'journalctl -b -1 -e')],
      }),
    ],
    nodes: [node(0), node(1), unreachableNode(2)],
    links: links((from, to) => (from === 'etcd3' ? { state: 'unknown', text: '' } : to === 'etcd3' && down)),
    ...withOutages(
      [outage(3_600, 60, 'member', 'reboot', ['etcd3']), outage(48, 48, 'member', 'unreachable', ['etcd3'])],
      history,
    ),
  }),
  noQuorum: sample({
    serviceVerdict: 'down',
    verdict: 'noQuorum',
    headline: 'NO QUORUM: 0 of 3 voters healthy, 2 needed',
    health: { state: '0 of 3 voters healthy, 2 needed', findings: [] },
    quorum: { voters: 3, healthy: 0, needed: 2, tolerates: 0 },
    problems: [
      problemOf('hostDown', {
        nodes: ['etcd2', 'etcd3'],
        severity: 'critical',
        cause: 'the host is down, or cut off from the network',
        detail: 'the agent on etcd2 is unreachable\nthe agent on etcd3 is unreachable',
        consequence: 'Clients cannot read or write',
        actions: [
          taskAction([], 'bring etcd2, etcd3 back online; the agents then continue automatically'),
          conditional(
            'if the hosts are lost',
            commandAction(
              'coordinator recover --without etcd2 etcd3',
              'shows which writes would be lost, and asks first',
            ),
          ),
        ],
      }),
    ],
    nodes: [
      node(0, { activity: { ...quorumLost, needsPerson: false } }, { health: 'unhealthy', isLeader: false }),
      unreachableNode(1),
      unreachableNode(2),
    ],
    links: links((from) => (from === 'etcd1' ? down : { state: 'unknown', text: '' })),
    ...withOutages(
      [{ ...outage(48, 48, 'cluster', 'unreachable', names), origins: ['etcd2', 'etcd3'] }],
      [event(38, 'etcd1', 'waiting', 'The agent finds no quorum', quorumLost.text, 'quorumLost'), ...history],
    ),
  }),
  writesFail: sample({
    serviceVerdict: 'rejectingWrites',
    verdict: 'degraded',
    headline: 'WRITES FAIL: 3 of 3 voters serve reads; active alarm: NOSPACE',
    health: { state: '3 of 3 voters serve reads', findings: ['active alarm: NOSPACE'] },
    alarms: [{ type: 'NOSPACE', node: 'etcd1' }],
    problems: [
      problemOf('quotaExceeded', {
        severity: 'critical',
        cause: 'the database has reached its quota, so a NOSPACE alarm is active',
        detail: 'the data and its history take 1.4 GiB of the 2.0 GiB quota',
        consequence: 'etcd rejects all writes except deletions',
        actions: [commandAction('coordinator defrag && coordinator alarm disarm NOSPACE')],
      }),
      problemOf('healingPaused', {
        nodes: names,
        severity: 'note',
        cause: 'healing is paused until 2026-03-02T11:00:00Z by root: disk replacement',
        consequence: 'The agents report faults without repairing them',
        actions: [conditional('to resume healing now', commandAction('coordinator heal resume'))],
      }),
    ],
  }),
  stale: {
    ...sample({ observedAt: ago(95) }),
    error: {
      what: 'there is no cluster in /var/lib/etcd-coordinator',
      next: ['coordinator state import FILE'],
    },
  },
  starting: { ...sample({}), cluster: null },
} as const satisfies Record<string, LiveStatusDocument>;
