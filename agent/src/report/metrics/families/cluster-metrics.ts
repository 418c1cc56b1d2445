/** Metrics about the cluster as this agent sees it, and about the local member. */
import { countVoters, effectiveQuota, evaluateHealth } from '@etcd-agent/etcd';
import { classifyExpiry } from '@etcd-agent/pki';
import { degradesCluster, isArchiveDegraded, nodesWithRepeatedOutages } from '@etcd-agent/protocol';
import { overdueBackups } from './backup-metrics.js';
import {
  currentAssessment,
  isMemberExpected,
  type MetricInputs,
  type MetricTable,
  msToSeconds,
} from './metric-inputs.js';
import { certificateLifetimes } from './node-metrics.js';

type Current = NonNullable<MetricInputs['assessment']>;

const states = { healthy: 'ok', degraded: 'degraded', no_quorum: 'noQuorum' } as const;

export function clusterMetrics(facts: MetricInputs): MetricTable {
  const { spec, assessment, now, drain, lastOutage } = facts;
  const current = currentAssessment(facts);
  const health = current && clusterHealth(facts, current);
  const { own, cluster } = current?.observed ?? {};
  const status = current?.observation.endpoints.find(({ node }) => node === spec.node)?.status;
  const peers =
    current?.observed.peers.filter(({ node }) => !current.observed.localNode.removed.includes(node)) ?? [];
  return {
    observation_timestamp_seconds: [
      'When the agent last observed the cluster.',
      msToSeconds(assessment && now.getTime() - assessment.ageMs),
    ],
    observation_age_seconds: [
      'Time since the agent last observed the cluster.',
      msToSeconds(assessment?.ageMs),
    ],
    member_expected: ['Whether this node should run a member.', isMemberExpected(facts)],
    member_healthy: [
      'Whether the local member serves linearizable reads.',
      current && serves(current, spec.node),
    ],
    member_leader: [
      'Whether the local member is the leader.',
      own && own.kind === 'answers' && own.leader === own.memberId,
    ],
    member_learner: [
      'Whether the local member is a learner.',
      own && own.kind === 'answers' && own.isLearner,
    ],
    cluster_health: [
      'The health of the cluster as this agent sees it. Exactly one state is 1.',
      Object.entries(states).map(([state, verdict]) => [{ state }, health && health.verdict === verdict]),
    ],
    cluster_voters: ['Number of voting members.', health?.counts.voters],
    cluster_voters_healthy: [
      'Number of voting members that serve linearizable reads.',
      health?.counts.healthy,
    ],
    cluster_failures_tolerated: [
      'Number of further voters that can fail without a loss of quorum.',
      health?.counts.tolerates,
    ],
    peer_agent_up: [
      "Whether the other node's agent responds to this agent.",
      peers.map(({ node, kind }) => [{ peer: node }, kind === 'up']),
    ],
    peer_member_healthy: [
      "Whether the other node's member serves linearizable reads to this agent.",
      peers.map(({ node }) => [{ peer: node }, serves(current!, node)]),
    ],
    peer_repeated_outages: [
      'Whether the other node keeps losing its connection.',
      peers.map(({ node }) => [{ peer: node }, nodesWithRepeatedOutages(facts.localWaits).includes(node)]),
    ],
    drain_end_timestamp_seconds: [
      'When the drain of this or another node expires. Present only during the drain.',
      drain && [[{ peer: drain.node }, Math.round((now.getTime() + drain.remainingMs) / 1_000)]],
    ],
    cluster_outage_end_timestamp_seconds: [
      'When the last unplanned outage of the whole cluster ended.',
      msToSeconds(lastOutage?.endMs),
    ],
    cluster_outage_duration_seconds: [
      'The upper bound of the length of the last unplanned outage of the whole cluster.',
      lastOutage && [[{ cause: lastOutage.cause }, msToSeconds(lastOutage.maxMs)]],
    ],
    alarm_active: [
      'Whether the etcd alarm is active.',
      ['NOSPACE', 'CORRUPT'].map((alarm) => [
        { alarm },
        cluster && cluster.kind === 'known' && cluster.alarms.some(({ type }) => type === alarm),
      ]),
    ],
    database_size_bytes: [
      "Size of the local member's database file, which counts toward the quota.",
      status?.dbSizeBytes,
    ],
    database_in_use_bytes: [
      "The part of the local member's database that is in use.",
      status?.dbSizeInUseBytes,
    ],
    database_quota_bytes: ['The configured database quota.', current && effectiveQuota(spec.etcd)],
    clock_offset_seconds: [
      "The other node's clock minus this node's clock.",
      facts.offsets.map(({ peer, offsetMs }) => [{ peer }, msToSeconds(offsetMs)]),
    ],
  };
}

/** Applies the definition of health that `coordinator status` uses to what this agent knows. */
function clusterHealth(facts: MetricInputs, current: Current) {
  const { cluster, peers, localNode } = current.observed;
  const desired = facts.spec.agents
    .map(({ name }) => name)
    .filter((name) => !localNode.removed.includes(name));
  const health = (isHealthy: boolean) => (isHealthy ? 'healthy' : 'unhealthy');
  // Without a member list, for example while it changes, every node counts as a voter.
  const members =
    cluster.kind === 'known'
      ? cluster.members.map(({ id, node, role }) => ({
          node,
          role,
          health: health(cluster.healthy.includes(id)),
        }))
      : desired.map((node) => ({ node, role: 'voter', health: health(serves(current, node)) }));
  const counts = countVoters(desired.length, members);
  const verdict = evaluateHealth({
    bootstrapped: true,
    isOnlySlow: cluster.kind === 'unknown' && cluster.quorum !== undefined,
    counts,
    anyResponds: true,
    allAgents: peers.every(({ node, kind }) => kind === 'up' || !desired.includes(node)),
    missing: desired.filter((name) => !members.some(({ node, role }) => node === name && role === 'voter'))
      .length,
    alarms: cluster.kind === 'known' ? cluster.alarms : [],
    needsOperator: [...facts.localWaits, ...current.plan.waiting].some((wait) =>
      degradesCluster(wait, facts.waitDurations),
    ),
    anySlow: current.observed.latency.own.slow !== null,
    snapshotsOverdue: Object.values(overdueBackups(facts)).includes(true),
    archiveDegraded: facts.archive !== undefined && isArchiveDegraded(facts.archive),
    hasUrgentCertificate: [...certificateLifetimes(facts).values()].some((validity) =>
      ['urgent', 'expired'].includes(classifyExpiry(validity, facts.now)),
    ),
  });
  return { counts, verdict };
}

function serves({ observation, observed }: Current, name: string): boolean {
  const endpoint = observation.endpoints.find(({ node }) => node === name);
  // etcd can deny the status request and still serve the read.
  const clusterId = endpoint?.status?.clusterId ?? observed.localNode.clusterId;
  return endpoint?.list !== undefined && clusterId === observed.localNode.clusterId;
}
