/** Validates an edited topology and plans how to apply it. Throws Failure if any part of the change cannot be applied. */

import { checkCompactionSettings, effectiveQuota, parseEtcdVersion } from '@etcd-agent/etcd';
import { formatDuration } from '@etcd-agent/protocol';
import { suggestedApplyCommand } from '../../../../base/advice/apply-commands.js';
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { Failure } from '../../../../base/failure.js';
import { requireLogReplaySupport } from '../../../../cluster/agents/plan/require-log-replay.js';
import { hasNoSpaceAlarm } from '../../../../cluster/members/plan/member-states.js';
import { describeRevocationRestart } from '../../../../cluster/specs/plan/pending-restart.js';
import { isSameEtcdTuning, nodeEtcdTuning } from '../../../../cluster/specs/plan/tuning.js';
import type { ClusterRecord } from '../../../../store/state/records.js';
import { changesMembers } from '../../../../store/topology/changes/change-rules.js';
import {
  addedNodes,
  diffTopologies,
  diffTopologiesByNodeName,
} from '../../../../store/topology/changes/differences.js';
import { refuseNewHazards } from '../../../../store/topology/hazards.js';
import { type NodeAddress, nodeAddressesOf } from '../../../../store/topology/node-addresses.js';
import { refuseOtherCluster } from '../../../../store/topology/other-cluster.js';
import { etcdTuningOf } from '../../../../store/topology/schema/etcd-settings.js';
import { checkRestartSafety } from '../../../rolling/plan/check-restarts.js';
import { withoutDownNodes, withoutNodes as withoutMembers } from '../../../rolling/plan/next-member.js';
import { refuseInsufficientQuota } from '../../../rolling/plan/quota-rules.js';
import type { ApplyFacts, ApplyPlan, ApplyRequest, LiveApplyPlan, LiveClusterFacts } from './apply-facts.js';
import { refuseDisjointCipherSuites } from './cipher-rollout.js';
import { planAddressChanges } from './plan-address-changes.js';
import {
  describeHardeningSteps,
  planPkiHardening,
  refuseAddedPkiSettings,
  refuseHardeningWithMemberChange,
} from './plan-hardening.js';
import { checkPlaintextListeners } from './plan-plaintext.js';
import { planRemovals } from './plan-removals.js';
import { applySettingsFirstAdvice, refuseDisallowedChanges, refuseSharedPorts } from './refuse-changes.js';

export function planApply(request: ApplyRequest, facts: ApplyFacts): ApplyPlan {
  const { cluster, record, target, live } = facts;
  const { file, canary } = request;
  refuseOtherCluster(cluster.topology, target, file);
  if (canary !== undefined && !cluster.nodeAddresses.some(({ name }) => name === canary.node))
    throw unknownNode('--canary', canary.node, cluster.nodeAddresses);
  // Validate the compaction settings here rather than in the parser, so that a stored topology with invalid settings
  // can still be loaded.
  const where = checkCompactionSettings(target.etcd);
  if (where.length > 0)
    throw new Failure({
      exit: 'usage',
      what: `${file} is invalid`,
      where,
      ...refusalAdvice.topologyWrong({ file }),
    });
  refuseNewHazards(file, target, cluster.topology);
  refuseAddedPkiSettings(cluster.topology, target, file);
  if (live === undefined || record === undefined) {
    const changes = diffTopologies(cluster.topology, target);
    refuseDisallowedChanges(changes, record, { file, leaving: [] });
    return { kind: 'store', changes };
  }
  const changes = diffTopologiesByNodeName(cluster.topology, target);
  refuseUnknownNames(request, facts, record);
  refuseDisallowedChanges(changes, record, { file, leaving: [...request.remove, ...(record.leaving ?? [])] });
  if (target.snapshots?.continuous && !cluster.topology.snapshots?.continuous)
    requireLogReplaySupport([parseEtcdVersion(record.etcdVersion)]);
  const inTarget = (node: string) => target.nodes.some(({ name }) => name === node);
  const reconfigured = (live.lostSpec ?? []).filter(inTarget);
  // The checks below would refuse too, but with advice that leads back to this command.
  if (reconfigured.length > 0 && changesMembers(changes))
    throw new Failure({
      exit: 'refused',
      what: `the members cannot be changed while ${reconfigured.join(', ')} has no configuration`,
      next: `revert your changes to ${file} and run ${suggestedApplyCommand(file)}, which sends the configuration again; then repeat the changes`,
    });
  const moves = planAddressChanges(request, facts, record, live);
  checkPlaintextListeners(
    cluster.nodeAddresses,
    nodeAddressesOf(target),
    live,
    request.disconnectClients === true,
  );
  const added = addedNodes(changes);
  if (added.length > 0 && moves.moving.length > 0)
    throw new Failure({
      exit: 'refused',
      what: `${file} adds nodes, but the address change for ${moves.moving.join(', ')} is unfinished; members cannot restart while others are joining`,
      ...applySettingsFirstAdvice({ file }),
    });
  if (moves.needsRebuild) {
    refuseHardeningWithMemberChange(cluster.topology, target, file);
    return { kind: 'readdress', changes };
  }

  const isJoining = added.length > 0 || record.replaces.some(({ node }) => inTarget(node));
  const dropped = cluster.nodeAddresses.filter(({ name }) => !inTarget(name));
  const removals = planRemovals(dropped, record, live, isJoining);
  refuseSharedPorts(
    cluster.nodeAddresses.filter(({ name }) => removals.leaving.includes(name)),
    nodeAddressesOf(target),
  );
  const staying = live.state.members.map(({ node }) => node).filter(inTarget);
  const changesNodes = isJoining || dropped.length > 0;
  const hardening = planPkiHardening(cluster.topology, target, { file, changesNodes, nodes: staying }, live);
  const quotaBytes = effectiveQuota(target.etcd);
  const setsQuota = request.setsQuota === true;
  const bypassed = bypassedNodes(live, setsQuota && quotaBytes >= effectiveQuota(cluster.topology.etcd));
  const present = staying.filter((node) => !bypassed.includes(node));
  // An unknown quota counts as different, because a refusal would block the cure for NOSPACE.
  const runsOtherQuota = (name: string) =>
    live.state.members.some(
      (each) => each.node === name && (each.isQuotaUnknown || (each.quotaBytes ?? quotaBytes) !== quotaBytes),
    );
  const differing = present.filter(
    (node) =>
      (setsQuota && runsOtherQuota(node)) ||
      Boolean(hardening?.drops.length) ||
      moves.moving.includes(node) ||
      !isSameEtcdTuning(nodeEtcdTuning(cluster.topology, record, node), etcdTuningOf(target)),
  );
  const waiting = present.filter((node) => differing.includes(node) || isUnfinished(node, record, live));
  const mayRestart =
    !request.noRestart &&
    added.length + reconfigured.length === 0 &&
    (differing.length > 0 || request.restartsPending);
  // If quorum is lost, restart only the reachable members, so that an unreachable host does not block recovery.
  const isRescue =
    !live.state.members.some(({ healthy }) => healthy) && waiting.some((node) => live.agents.has(node));
  const restarts = mayRestart ? waiting.filter((node) => !isRescue || live.agents.has(node)) : [];

  const what = 'the members cannot be reconfigured now';
  if (differing.length > 0 && !isRescue)
    refuseDisjointCipherSuites(cluster.topology, target, record, live.agents);
  refuseInsufficientQuota(
    live.state.members.filter(({ node }) => differing.includes(node)),
    quotaBytes,
    what,
  );
  const repairs = checkRestartSafety(
    {
      ...live,
      state: withoutDownNodes(withoutMembers(live.state, removals.removeFirst), bypassed),
      unreachable: live.unreachable.filter(({ nodeAddress }) => !bypassed.includes(nodeAddress.name)),
    },
    { nodes: restarts, changed: restarts, quotaBytes, what },
  );
  const unrehearsed = live.unreachable.find(
    ({ nodeAddress: { name } }) => differing.includes(name) && !live.absent.includes(name),
  );
  if (unrehearsed !== undefined && !isRescue) throw unrehearsed.failure;
  const removesNodes = request.remove.length + dropped.length > 0;
  const revocationRestarts = removesNodes ? (live.revocationRestarts ?? []).filter(inTarget) : [];
  return {
    kind: 'live',
    changes,
    ...removals,
    certify: moves.certify,
    hardening,
    waiting,
    restarts,
    repairs,
    ...(bypassed.length === 0 ? {} : { bypassed }),
    rebuilt: moves.rebuilt,
    joining: [...added, ...moves.corrected],
    dropped: dropped
      .map(({ name }) => name)
      .filter((name) => !removals.leaving.includes(name) && !live.absent.includes(name)),
    ...(revocationRestarts.length === 0 ? {} : { revocationRestarts }),
    ...(reconfigured.length === 0 ? {} : { reconfigured }),
    uploaders: facts.uploads?.outdated,
    notifiers: facts.webhook?.outdated,
    voters: { before: live.state.members.length, after: staying.length + added.length },
  };
}

export function needsConfirmation({
  restarts,
  removeFirst,
  removeLast,
  hardening,
  authentication,
}: LiveApplyPlan): boolean {
  const changesAccess = hardening !== undefined || authentication?.kind === 'planned';
  return restarts.length + removeFirst.length + removeLast.length > 0 || changesAccess;
}

/** Returns a human-readable description of each step in the plan. */
export function describeApplySteps(plan: ApplyPlan, { canary, noRestart }: ApplyRequest): string[] {
  if (plan.kind !== 'live') return plan.kind === 'store' ? ['store the topology'] : [];
  const {
    removeFirst,
    certify,
    restarts,
    removeLast,
    rebuilt,
    leaving,
    revocationRestarts = [],
    reconfigured = [],
    uploaders = [],
    notifiers = [],
  } = plan;
  const remove = (node: string) => `remove ${node} from the cluster (irreversible)`;
  const closing = removeLast.length > 0 ? ['the remaining members'] : revocationRestarts;
  const auth = plan.authentication?.kind === 'planned' ? plan.authentication : undefined;
  return [
    ...(auth?.enabled === false ? auth.steps : []),
    ...removeFirst.map(remove),
    ...certify.map(({ after }) => `issue new certificates for ${after.name}`),
    ...describeHardeningSteps(plan.hardening),
    ...(restarts.length === 0
      ? []
      : [`restart ${restarts.join(', ')}${restarts.length > 1 ? ', one at a time' : ''}`]),
    ...(canary !== undefined && restarts.includes(canary.node)
      ? [`restart ${canary.node} first and watch the cluster for ${formatDuration(canary.soakMs)}`]
      : []),
    ...removeLast.map(remove),
    ...rebuilt.map(({ name, peerURL }) => `set the peer URL of reinstalled node ${name} to ${peerURL}`),
    ...leaving.map((node) => `keep ${node} until the new nodes have joined`),
    'store the topology and update the agents',
    ...reconfigured.map((node) => `send the lost configuration to ${node} again, if its data is intact`),
    ...(uploaders.length === 0 ? [] : [`send the S3 credentials to ${uploaders.join(', ')}`]),
    ...(notifiers.length === 0 ? [] : [`send the webhook configuration to ${notifiers.join(', ')}`]),
    ...plan.dropped.map((node) => `revoke the certificates of ${node} (irreversible)`),
    ...(auth?.enabled === true ? auth.steps : []),
    ...describeRevocationRestart(noRestart ? [] : closing),
  ];
}

/**
 * Whether etcd on this node still needs a restart to pick up its configured settings. Ignores a pending switch to a
 * different etcd binary, which `upgrade` handles.
 */
function isUnfinished(
  name: string,
  { rollout = [] }: ClusterRecord,
  { agents, undelivered = [] }: LiveClusterFacts,
): boolean {
  const { pending, isRolledBack = false, isDown = false } = agents.get(name) ?? {};
  if (isRolledBack || undelivered.includes(name)) return true;
  if (rollout.some(({ node }) => node === name) && (pending === undefined || isDown)) return true;
  return pending !== undefined && (pending.settings.length > 0 || pending.trust);
}

function refuseUnknownNames(
  { remove, file }: ApplyRequest,
  { cluster, target }: ApplyFacts,
  { unwanted }: ClusterRecord,
): void {
  const kept = remove.filter((node) => target.nodes.some(({ name }) => name === node));
  if (kept.length > 0)
    throw new Failure({
      exit: 'usage',
      what: `cannot remove ${kept.join(', ')}: still listed in ${file}`,
      next: `remove the node from ${file} first`,
    });
  const unknown = remove.find(
    (node) => !unwanted.includes(node) && !cluster.nodeAddresses.some(({ name }) => name === node),
  );
  if (unknown !== undefined) throw unknownNode('--remove', unknown, cluster.nodeAddresses);
}

function unknownNode(option: string, node: string, known: readonly NodeAddress[]): Failure {
  return new Failure({
    exit: 'usage',
    what: `there is no node ${node} in this cluster`,
    where: [`${option} ${node}`],
    next: `correct the name; the nodes are ${known.map(({ name }) => name).join(', ')}`,
  });
}

/**
 * Returns the members that are down or have no reachable agent, if the others may restart without them. That is the
 * case during a NOSPACE alarm: a restart may interrupt reads for a few seconds, but refusing would keep writes stopped.
 */
function bypassedNodes({ state, agents }: LiveClusterFacts, raisesQuota: boolean): string[] {
  if (!raisesQuota || !hasNoSpaceAlarm(state)) return [];
  return state.members.filter(({ node, healthy }) => !healthy || !agents.has(node)).map(({ node }) => node);
}
