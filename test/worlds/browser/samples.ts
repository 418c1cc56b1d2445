/** The coordinator's sample documents, and the extremes that only the page needs: 1 to 9 nodes, long text and markup. */
import {
  type LiveCluster,
  type LiveLink,
  type LiveNode,
  type LiveStatusDocument,
  loadLiveSamples,
} from '@etcd-agent/coordinator';

export const injectedMarkup = `<img src=x onerror=alert(1)><script>alert(2)</script><b id="injected">&amp;</b>`;

const base = await loadLiveSamples();
const healthy = base.healthy.cluster!;
const writesFail = base.writesFail.cluster!;
const follower = healthy.nodes[1]!;
const down = { state: 'down', text: 'etcd down 48s, agent unreachable 48s' } as const;
const gibibyte = 1024 ** 3;

interface Shape {
  readonly name?: (index: number) => string;
  readonly node?: (index: number) => Partial<LiveNode> | false;
  readonly link?: (from: number, to: number) => Partial<LiveLink> | false;
}

function sized(count: number, shape: Shape = {}, change: Partial<LiveCluster> = {}): LiveStatusDocument {
  const { name = (index) => `etcd${index + 1}`, node = () => false, link = () => false } = shape;
  const indexes = Array.from({ length: count }, (_, index) => index);
  const needed = Math.floor(count / 2) + 1;
  const nodes = indexes.map((index) => ({
    ...follower,
    name: name(index),
    address: `10.0.0.1${index + 1}:2400`,
    member: { ...follower.member!, isLeader: index === 0 },
    ...node(index),
  }));
  const links = indexes.flatMap((from) =>
    indexes
      .filter((to) => to !== from)
      .map(
        (to): LiveLink => ({ from: name(from), to: name(to), state: 'up', text: 'ok', ...link(from, to) }),
      ),
  );
  const quorum = { voters: count, healthy: count, needed, tolerates: count - needed };
  const health = { state: `${count} of ${count} voters healthy`, findings: [] };
  const headline = `${health.state}, tolerates ${count - needed} more failures`;
  return { ...base.healthy, cluster: { ...healthy, nodes, links, quorum, headline, health, ...change } };
}

const unhealthy = { member: { ...follower.member!, health: 'unhealthy' } } as const;
const long = `${injectedMarkup} ${'W'.repeat(150)} ${'many words '.repeat(20)}`;
const longName = (index: number) => `etcd-control-plane-eu-central-1a-production-payments-wwwwwwww-${index}`;

export const pageSamples = {
  ...base,
  one: sized(
    1,
    {},
    {
      backups: { snapshots: { every: null, newest: null, overdue: false }, uploads: null, state: null },
      timeline: [],
    },
  ),
  two: sized(2, {
    node: () => ({ database: { sizeBytes: 3 * 1024 ** 2, inUseBytes: 1024 ** 2, quotaBytes: 2 * gibibyte } }),
  }),
  four: sized(4, {}, { runningCommand: 'restart' }),
  oneWay: sized(5, {
    link: (from, to) => from === 2 && to < 2 && down,
    node: (index) => index === 4 && { member: { ...follower.member!, role: 'learner' } },
  }),
  nine: sized(9),
  nineSplit: sized(
    9,
    { link: (from, to) => from % 2 !== to % 2 && down, node: (index) => index % 2 === 1 && unhealthy },
    {
      serviceVerdict: 'degraded',
      verdict: 'degraded',
      headline: 'degraded: 5 of 9 voters healthy, tolerates 0 more failures',
      health: { state: '5 of 9 voters healthy', findings: [] },
      quorum: { voters: 9, healthy: 5, needed: 5, tolerates: 0 },
      partition: [
        [1, 3, 5, 7, 9],
        [2, 4, 6, 8],
      ].map((side) => side.map((each) => `etcd${each}`)),
      problems: [{ ...base.partition.cluster!.problems[0]!, nodes: ['etcd2', 'etcd4', 'etcd6', 'etcd8'] }],
    },
  ),
  neglected: sized(
    3,
    {
      node: (index) => ({
        database: {
          sizeBytes: (2 - index * 0.15) * gibibyte,
          inUseBytes: 1.4 * gibibyte,
          quotaBytes: 2 * gibibyte,
        },
        activity: { kind: 'paused', text: 'until 11:00 UTC: disk replacement' },
        pendingRestart: index === 0 ? 'certificates' : null,
      }),
    },
    {
      serviceVerdict: writesFail.serviceVerdict,
      verdict: writesFail.verdict,
      health: writesFail.health,
      alarms: writesFail.alarms,
      problems: writesFail.problems,
      backups: {
        snapshots: { every: '1h', newest: { node: 'etcd2', ageMs: 30_000_000 }, overdue: true },
        uploads: { destination: 's3://backups/etcd', newest: null, overdue: true },
        archive: { lagMs: 600_000, degraded: true },
        state: { state: 'noKey', uploadedAt: null },
      },
      certificates: (['expired', 'urgent', 'soon', 'good', 'untrusted'] as const).map((standing, index) => ({
        ...healthy.certificates[index]!,
        daysLeft: index * 25 - 2,
        standing,
      })),
    },
  ),
  longText: sized(
    7,
    {
      name: longName,
      node: (index) => index === 1 && { activity: { kind: 'waiting', text: long }, pendingRestart: long },
    },
    {
      name: long,
      headline: long,
      health: { state: long, findings: [] },
      problems: writesFail.problems.map((problem) => ({
        ...problem,
        nodes: [longName(0)],
        cause: long,
        detail: long,
        consequence: long,
        action: { ...problem.action, command: `ls '${long}'`, text: `${long}: ls '${long}'   # ${long}` },
      })),
      alarms: [{ type: long, node: null }],
      backups: { ...healthy.backups, uploads: { ...healthy.backups.uploads!, destination: long } },
      certificates: [{ ...healthy.certificates[0]!, name: long, node: long }],
      timeline: [{ ...healthy.timeline[0]!, nodes: [longName(0), longName(1)], title: long, text: long }],
    },
  ),
} satisfies Record<string, LiveStatusDocument>;
