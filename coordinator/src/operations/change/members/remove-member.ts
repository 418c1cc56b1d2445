/**
 * Removes a member whose host is permanently lost. First, all agents are told that the node no longer belongs to the
 * cluster, so that the node does not try to rejoin. Then the agent on a healthy voter removes the member, applying the
 * same safety checks as for a repair.
 */
import type { Member } from '@etcd-agent/etcd';
import { observeUntil } from '@etcd-agent/platform';
import type { GuardResultView } from '@etcd-agent/protocol';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { Failure } from '../../../base/failure.js';
import { system } from '../../../base/system.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import { isResponseLost, toNodeFailure } from '../../../cluster/link/dial-error.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { findMemberEntry } from '../../../cluster/members/plan/member-states.js';
import { refuseApparentQuorumLoss } from '../../../cluster/members/plan/tls-failure.js';
import type { ClusterView } from '../../../cluster/members/probe-members.js';
import { memberConnectivity } from '../../../cluster/members/probe-members.js';
import { type Cluster, nodeAddressOf } from '../../../cluster/record/open-cluster.js';
import { type PublishSpecsResult, publishSpecs } from '../../../cluster/specs/publish-specs.js';
import type { AuditedOperation } from '../../../store/audit/operation.js';
import { operatorName } from '../../../store/audit/operator.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import { pickVoter } from './pick-voter.js';

/**
 * Timeout for removing a member. It allows time for the agent to take the lock, reread the member list, and retry for a
 * few seconds if etcd is not ready for a membership change.
 */
const removeMsMax = 60_000;
/** How long to watch the member list after a lost response. A later request names the same ID, so it removes no other member. */
const lostResponseMsMax = 20_000;

export interface MemberRemovalContext {
  readonly cluster: Cluster;
  readonly node: string;
  readonly record: ClusterRecord;
  /** Reads the current cluster state. Call again after any delay, because a repair may have changed the member ID. */
  readonly observe: () => Promise<ClusterView>;
}

export interface MemberRemovalFacts {
  readonly node: string;
  /** The node's member ID, or null if the node is not in the member list. */
  readonly memberId: string | null;
  /** The node whose agent performs the removal. */
  readonly voter: string | null;
  readonly guards: readonly GuardResultView[];
}

export type MemberRemovalOutcome = { readonly facts: MemberRemovalFacts } & (
  | { readonly kind: 'planned' | 'declined' | 'refused' }
  /** No action was taken, because the node's member ID changed to `nowId` after the operator confirmed the removal. */
  | { readonly kind: 'changed'; readonly nowId: string }
  /**
   * In these outcomes, the node has already been marked for removal. `stillThere` means that a safety check failed or
   * etcd rejected the removal. `unknown` means that the agent returned no result or the member list could not be read.
   */
  | { readonly kind: 'removed' | 'stillThere' | 'unknown'; readonly published: PublishSpecsResult }
);

/**
 * Marks the node for removal, then removes its etcd member. Throws Failure if the initial read of the member list
 * fails. Once the node is marked, errors are returned in the outcome instead of thrown.
 */
export async function removeMember(
  removal: MemberRemovalContext,
  connections: AgentConnections,
  facts: MemberRemovalFacts,
  operation: Pick<AuditedOperation, 'step'>,
): Promise<MemberRemovalOutcome> {
  const { cluster, node, record } = removal;
  const nowId = entryIn(removal, await readList(removal))?.id;
  if (nowId !== undefined && nowId !== facts.memberId) return { kind: 'changed', facts, nowId };
  const published = await operation.step(`mark ${node} as removed`, () =>
    publishSpecs(
      cluster,
      {
        ...record,
        unwanted: [...new Set([...record.unwanted, node])],
        replaces: record.replaces.filter((each) => each.node !== node),
        // If this node was added to replace other members, those members must now stay, so cancel their pending
        // removal.
        ...(record.leaving?.includes(node) === true ? {} : { leaving: undefined }),
      },
      connections,
    ),
  );
  return {
    ...(await operation.step(`remove member ${node}`, () => removeListed(removal, connections, facts))),
    published,
  };
}

/** Looks up the node's member ID and runs the safety checks without removing the member. */
export async function observeRemoval(
  removal: MemberRemovalContext,
  connections: AgentConnections,
): Promise<MemberRemovalFacts> {
  const { node } = removal;
  const observation = await readList(removal);
  const entry = entryIn(removal, observation);
  const voter = pickVoter(connections.links, observation, node);
  if (entry === undefined)
    return { node, memberId: null, voter: voter?.nodeAddress.name ?? null, guards: [] };
  if (observation.members?.length === 1)
    throw new Failure({
      exit: 'refused',
      what: `cannot remove ${node}, because it is the last member`,
      next: `${coordinator()} destroy   # stops the cluster, and keeps its data`,
    });
  if (voter === undefined) throw noVoter(connections, observation);
  const { guards } = await remove(voter, entry.id, true);
  return { node, memberId: entry.id, voter: voter.nodeAddress.name, guards };
}

interface AttemptResult {
  readonly kind: 'removed' | 'stillThere' | 'unknown';
  readonly facts: MemberRemovalFacts;
}

/**
 * Removes the node from etcd's member list. Refreshes the member ID first, because a repair may have re-added the
 * member under a new ID before the node's agent learned of the removal.
 */
async function removeListed(
  removal: MemberRemovalContext,
  connections: AgentConnections,
  confirmed: MemberRemovalFacts,
): Promise<AttemptResult> {
  let facts = confirmed;
  let wasRequested = false;
  try {
    const observation = await readCurrentList(removal);
    const entry = entryIn(removal, observation);
    if (entry === undefined) return { kind: 'removed', facts: { ...facts, memberId: null } };
    const voter = pickVoter(connections.links, observation, removal.node);
    facts = { ...facts, memberId: entry.id, voter: voter?.nodeAddress.name ?? null };
    if (voter === undefined) throw noVoter(connections, observation);
    wasRequested = true;
    const { guards, removed } = await remove(voter, entry.id, false).catch(async (error: unknown) => {
      if (!isResponseLost(error)) throw error;
      if (await waitUntilRemoved(removal)) return { guards: confirmed.guards, removed: true };
      return remove(voter, entry.id, false);
    });
    facts = { ...facts, guards };
    if (removed) return { kind: 'removed', facts };
    const wasSent = guards.some(({ guard }) => guard === 'etcd');
    return { kind: wasSent ? await recheck(removal, 'stillThere') : 'stillThere', facts };
  } catch (error) {
    // Return the failure instead of throwing it, so that the caller can report that the node is already marked for
    // removal.
    if (!(error instanceof Failure)) throw error;
    const { exit, what } = error.parts;
    const guards = [...facts.guards, { guard: 'agent', ok: false, reason: what }];
    // If the connection was lost, the agent may still be removing the member.
    const listed = wasRequested && exit !== 'refused' ? 'unknown' : 'stillThere';
    return { kind: await recheck(removal, listed), facts: { ...facts, guards } };
  }
}

/**
 * Rereads the member list to check whether a removal succeeded even though the agent did not confirm it. Returns
 * `listed` if the member is still in the list.
 */
async function recheck(
  removal: MemberRemovalContext,
  listed: 'stillThere' | 'unknown',
): Promise<AttemptResult['kind']> {
  try {
    return entryIn(removal, await readCurrentList(removal)) === undefined ? 'removed' : listed;
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    return 'unknown';
  }
}

function waitUntilRemoved(removal: MemberRemovalContext): Promise<boolean> {
  const { clock } = system;
  const isRemoved = async () => (await recheck(removal, 'stillThere')) === 'removed';
  return observeUntil(isRemoved, Boolean, {
    clock,
    everyMs: 500,
    untilMs: clock.monotonicMs() + lostResponseMsMax,
  });
}

function entryIn({ cluster, node }: MemberRemovalContext, { members }: ClusterView): Member | undefined {
  return findMemberEntry(nodeAddressOf(cluster, node, 'member remove'), members ?? []);
}

async function readList({ observe, cluster }: MemberRemovalContext): Promise<ClusterView> {
  const observation = await observe();
  if (!observation.endpoints.some(({ health }) => health.kind === 'healthy'))
    refuseApparentQuorumLoss(memberConnectivity(observation.endpoints));
  if (observation.members === undefined) throw noList(cluster);
  return observation;
}

/**
 * Reads the member list. Throws Failure if there is no quorum, because the list could then be stale and cannot be used
 * to confirm a removal.
 */
async function readCurrentList(removal: MemberRemovalContext): Promise<ClusterView> {
  const observation = await readList(removal);
  if (!observation.endpoints.some(({ health }) => health.kind === 'healthy')) throw noList(removal.cluster);
  return observation;
}

async function remove(voter: NodeLink, memberId: string, dryRun: boolean) {
  try {
    return await voter.call('member.remove', { memberId, dryRun, by: operatorName() }, removeMsMax);
  } catch (error) {
    throw toNodeFailure(voter.nodeAddress, error);
  }
}

function noVoter({ failures }: AgentConnections, { endpoints }: ClusterView): Failure {
  // If quorum is lost, use the exit code for quorum loss even if some agents are also unreachable.
  const hasQuorum = endpoints.some(({ health }) => health.kind === 'healthy');
  return new Failure({
    exit: hasQuorum && failures.length > 0 ? 'unreachable' : 'noQuorum',
    what: hasQuorum
      ? 'cannot reach the agent on any healthy voting member'
      : 'cannot remove a member while the cluster has no quorum',
    where: failures.map(({ failure }) => failure.parts.what),
    next: `${coordinator()} status`,
  });
}

function noList({ nodeAddresses }: Cluster): Failure {
  return new Failure({
    exit: 'noQuorum',
    what: 'cannot remove a member: no up-to-date member list is available',
    where: nodeAddresses.map(({ name, clientURL }) => `${name} ${clientURL}`),
    next: `${coordinator()} status`,
  });
}
