/**
 * `member.remove` lets an operator remove a member whose host is permanently lost. Like an automatic repair, it checks
 * quorum and holds the cluster lock. It does not touch the member's data.
 */
import { type EtcdAdmin, EtcdError, type MemberId } from '@etcd-agent/etcd';
import { Fault, type GuardResultView, sortSlowMembersLast } from '@etcd-agent/protocol';
import { healthyVotersExcept, tryEachVoter } from '../heal/execute/membership-calls.js';
import type { Healer } from '../heal/healer.js';
import type { KnownClusterFacts } from '../heal/plan/guards/guards.js';
import { failedGuards, guardQuorumWithout, voterCountsWithout } from '../heal/plan/guards/guards.js';
import type { GuardResult } from '../heal/plan/step.js';
import type { AgentHost } from '../host/agent-host.js';
import { lockFailureReason, membershipLock, withClusterLock } from '../member/cluster-lock.js';
import { waitForSafetyChecks } from './await-guards.js';
import { recordRefusal } from './refusals.js';

/**
 * How long to keep retrying a member removal. Must exceed 5 s: for that long after a voter reconnects, etcd rejects
 * membership changes with an "unhealthy cluster" error.
 */
const unsettledMsMax = 8_000;
const retryMs = 500;

export interface MemberRemoval {
  readonly id: MemberId;
  readonly dryRun: boolean;
  readonly by: string;
}

export interface MemberRemovalResult {
  readonly guards: GuardResultView[];
  readonly removed: boolean;
}

/**
 * Removes a member if the safety checks pass. Throws a `Fault` if the cluster state is unknown or the member does not
 * exist.
 */
export async function removeMember(
  removal: MemberRemoval,
  host: AgentHost,
  healer: Healer,
): Promise<MemberRemovalResult> {
  const { id, dryRun, by } = removal;
  const first = await waitForSafetyChecks(
    host.clock,
    () => evaluateRemoval(id, healer),
    (evaluation) => (evaluation.kind === 'listed' ? evaluation.guards : []),
  );
  if (first.kind === 'unknown')
    throw new Fault('refused', `cannot read the member list: ${first.why}`, 'coordinator status');
  if (first.kind === 'gone')
    throw new Fault('refused', `member ${id} is not in the member list`, 'coordinator member list');
  const refused = (guards: readonly GuardResultView[]) =>
    recordRefusal(healer.events, {
      rule: 'removeMember',
      what: `member ${id} ${dryRun ? 'would not be' : 'not'} removed`,
      by,
      guards,
    });
  // Record the refusal even for a dry run. Otherwise, it would never be logged, because the coordinator sends the real
  // request only if the dry run passes.
  if (failedGuards(first.guards).length > 0) await refused(first.guards);
  if (dryRun || failedGuards(first.guards).length > 0) return { guards: first.guards, removed: false };
  const until = host.clock.monotonicMs() + unsettledMsMax;
  let end = await removeOnce(removal, first, host, healer);
  while (end.unsettled && host.clock.monotonicMs() < until) {
    await host.clock.sleep(retryMs);
    const reevaluated = await evaluateRemoval(id, healer);
    if (reevaluated.kind === 'gone') end = { guards: end.guards, removed: true, unsettled: false };
    if (reevaluated.kind === 'listed') end = await removeOnce(removal, reevaluated, host, healer);
  }
  const { guards, removed } = end;
  if (removed) await healer.events.record('operator', 'removeMember', `member ${id} removed by ${by}`);
  else await refused(guards);
  host.log.warn({ id, by, removed, guards }, 'member.remove');
  return { guards, removed };
}

type Evaluation =
  | { readonly kind: 'unknown'; readonly why: string }
  | { readonly kind: 'gone' }
  | {
      readonly kind: 'listed';
      readonly node: string;
      readonly voters: readonly EtcdAdmin[];
      readonly guards: GuardResult[];
      readonly atMs: number;
      /** Transfers leadership if the member being removed is the leader. */
      readonly transferLeadership: (() => Promise<void>) | undefined;
    };

async function evaluateRemoval(id: MemberId, healer: Healer): Promise<Evaluation> {
  const assessment = await healer.assess();
  if (assessment === undefined)
    throw new Fault('refused', 'this node has not been configured yet', 'coordinator bootstrap');
  const { cluster } = assessment.observed;
  if (cluster.kind === 'unknown') return cluster;
  if (!cluster.members.some((member) => member.id === id)) return { kind: 'gone' };
  const voters = healthyVotersExcept(assessment.observation.endpoints, cluster.members, id);
  const { spec, atMs, observation } = assessment;
  const leader = observation.endpoints.find(
    ({ status }) => cluster.leader === id && status?.memberId === id,
  )?.admin;
  // The local member takes over unless it is slow, in which case the latencies of the others are known.
  const { own, peers } = assessment.observed.latency;
  const healthy = cluster.members.filter(({ id, role }) => role === 'voter' && cluster.healthy.includes(id));
  const candidates = [{ node: spec.node, id: assessment.observed.localNode.memberId }, ...healthy];
  const to = sortSlowMembersLast(candidates, [...peers, { node: spec.node, latency: own }]).find(
    (each) => each.id !== id,
  );
  const handOver = leader && to && spec.memberId !== id ? () => leader.moveLeader(to.id) : undefined;
  return {
    kind: 'listed',
    node: spec.node,
    voters,
    guards: [guardRemoval(cluster, id)],
    atMs,
    transferLeadership: handOver,
  };
}

/**
 * Checks that the removal preserves quorum. Unlike an automatic repair, a manual removal is allowed to shrink the
 * cluster from two voters to one. In that case, both voters must be healthy to commit the change.
 */
function guardRemoval(cluster: KnownClusterFacts, id: MemberId): GuardResult {
  const { n, healthy } = voterCountsWithout(cluster, undefined);
  return n === 2
    ? { guard: 'quorum', ok: healthy === 2, reason: `${healthy} of 2 voters healthy, both needed` }
    : guardQuorumWithout(cluster, id);
}

/** The result of one removal attempt. `unsettled` marks a transient failure that should clear within seconds. */
type Attempt = MemberRemovalResult & { readonly unsettled: boolean };

/** Acquires the cluster lock, repeats the safety checks and removes the member. */
async function removeOnce(
  { id, by }: MemberRemoval,
  { node, voters, guards }: Extract<Evaluation, { kind: 'listed' }>,
  { clock, chance }: AgentHost,
  healer: Healer,
): Promise<Attempt> {
  const refused = (guard: string, reason: string): Attempt => ({
    guards: [...guards, { guard, ok: false, reason }],
    removed: false,
    unsettled: true,
  });
  let end: Attempt = { guards, removed: false, unsettled: false };
  // Add a random suffix to the lock owner's name to distinguish concurrent requests from the same operator.
  const owner = `${node} for ${by} (${chance.uuid().slice(0, 8)})`;
  const locked = await withClusterLock(membershipLock, clock, voters, owner, async () => {
    const reevaluated = await evaluateRemoval(id, healer);
    if (reevaluated.kind === 'listed') end = await send(id, reevaluated, healer);
    else if (reevaluated.kind === 'gone') end = { ...end, removed: true };
    else end = refused('members', `cannot read the member list: ${reevaluated.why}`);
  });
  return locked.kind === 'done' ? end : refused('lock', lockFailureReason(locked));
}

async function send(
  id: MemberId,
  evaluation: Extract<Evaluation, { kind: 'listed' }>,
  healer: Healer,
): Promise<Attempt> {
  const { voters, guards } = evaluation;
  if (failedGuards(guards).length > 0) return { guards, removed: false, unsettled: false };
  let old: string | undefined;
  try {
    // If the member is the leader, transfer leadership first. In a two-voter cluster, a removed leader could exit
    // before the other voter learns that the removal was committed.
    await evaluation.transferLeadership?.();
    // The agent process may have been suspended since the safety checks ran. Before each attempt, confirm that the
    // cluster state they used is still recent.
    await tryEachVoter(voters, async (admin) => {
      old = healer.staleReason(evaluation);
      if (old === undefined) await admin.memberRemove(id);
    });
    if (old !== undefined)
      return {
        guards: [...guards, { guard: 'fresh', ok: false, reason: old }],
        removed: false,
        unsettled: true,
      };
    return { guards, removed: true, unsettled: false };
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    // The removal may have succeeded despite the error, so check the member list.
    const removed = (await evaluateRemoval(id, healer)).kind === 'gone';
    return {
      guards: [...guards, { guard: 'etcd', ok: removed, reason: error.message }],
      removed,
      unsettled: !removed && error.kind === 'unhealthyCluster',
    };
  }
}
