/** Classifies and validates the address, port and name changes in an edited topology. */

import { isAtLeast, minorOf, parseEtcdVersion } from '@etcd-agent/etcd';
import { applyCommand, suggestedInstallCommand } from '../../../../base/advice/apply-commands.js';
import { nodeRecipes } from '../../../../base/advice/refusals.js';
import {
  coordinator,
  rerunCommand,
  rerunCommandWithoutDryRun,
} from '../../../../base/advice/suggested-commands.js';
import { Failure } from '../../../../base/failure.js';
import type { ClusterState } from '../../../../cluster/members/plan/member-states.js';
import { findMemberEntry } from '../../../../cluster/members/plan/member-states.js';
import type { ClusterRecord } from '../../../../store/state/records.js';
import type { AddressMove } from '../../../../store/topology/changes/address-moves.js';
import {
  addressMovesOf,
  changesCertificates,
  moveAddressConflicts,
  moveAffectsEtcd,
} from '../../../../store/topology/changes/address-moves.js';
import type { NodeAddress } from '../../../../store/topology/node-addresses.js';
import { nodeAddressesOf } from '../../../../store/topology/node-addresses.js';
import { sharedHosts } from '../../../../store/topology/shared-hosts.js';
import type { ApplyFacts, ApplyRequest, LiveApplyPlan, LiveClusterFacts } from './apply-facts.js';

interface Moves extends Pick<LiveApplyPlan, 'certify' | 'rebuilt'> {
  /** Members that will be restarted with a new address or port. */
  readonly moving: readonly string[];
  /** Nodes whose address changed before they joined the cluster. */
  readonly corrected: readonly string[];
  /** True if the cluster must be rebuilt because peer URLs are changing and there is no quorum. */
  readonly needsRebuild: boolean;
}

export function planAddressChanges(
  { file, noRestart }: ApplyRequest,
  { cluster, target }: ApplyFacts,
  record: ClusterRecord,
  live: LiveClusterFacts,
): Moves {
  const { state, agents, absent, unreachable } = live;
  const all = addressMovesOf(cluster.nodeAddresses, nodeAddressesOf(target));

  const hasQuorum = state.members.some(({ healthy }) => healthy);
  // Check for address conflicts only if the cluster has quorum. Without quorum, all members are stopped for a rebuild,
  // so they can safely swap addresses.
  if (hasQuorum) refuseAddressConflicts(cluster.nodeAddresses, all);
  const corrected = all.filter(
    (move) =>
      absent.includes(move.after.name) ||
      (hasQuorum && moveAffectsEtcd(move) && isWaitingToJoin(move.before, record, live)),
  );
  const ofMembers = all.filter(
    (move) => !corrected.includes(move) && !record.unwanted.includes(move.after.name),
  );
  const rebuilt = hasQuorum ? ofMembers.filter(({ after }) => isRebuilt(after.name, record, live)) : [];
  const moves = ofMembers.filter((move) => !rebuilt.includes(move));
  const moving = moves.filter(moveAffectsEtcd);
  const movesWal = moving.some(({ before, after }) => before.walDir !== after.walDir);
  if (moving.length > 0 && noRestart)
    throw new Failure({
      exit: 'usage',
      what: `changing a member's ${movesWal ? 'walDir' : 'address'} requires a restart`,
      next: applyCommand(file),
    });
  const missing = unreachable.find(({ nodeAddress }) =>
    moves.some(({ after }) => after.name === nodeAddress.name),
  );
  if (missing !== undefined) {
    const {
      nodeAddress: { name: node },
      failure: { parts },
    } = missing;
    throw new Failure({
      ...parts,
      what: `the agent on ${node} must be reachable at its new address: ${parts.what}`,
      next: [
        ...(sharedHosts(cluster.topology, target).length === 0
          ? [`for a second cluster, change the name in ${file}, because ${target.name} runs on other hosts`]
          : []),
        `assign the new address to ${node}, or correct the topology file; to change agentPort, update agent.yaml on the host first`,
        `for a new host: ${suggestedInstallCommand()}   # if it has an agent's identity, first reset it: ${nodeRecipes.clone}`,
        `without ssh: ${coordinator()} token ${node} --replace, then ${rerunCommand()}`,
      ].join('\n'),
    });
  }
  const learner = [...moving, ...rebuilt].find(
    ({ before }) => findMemberEntry(before, state.listed)?.role === 'learner',
  )?.before.name;
  if (learner !== undefined)
    throw new Failure({
      exit: 'refused',
      what: `${learner} is a learner and cannot change its address`,
      cause: 'many etcd versions turn a learner into a voter when its peer URL is updated',
      next: rejoinAtNewAddress(learner),
    });
  // A rebuild is not needed to revert an interrupted address change (`formerClientURL` is set), because the other
  // members still have their original addresses.
  const needsRebuild =
    !hasQuorum &&
    [...agents.values()].every(({ isDown }) => isDown) &&
    moving.some(
      ({ before, after }) => before.peerURL !== after.peerURL && before.formerClientURL === undefined,
    );
  if (!needsRebuild) refuseUnpersistedPeerUpdates(state, moving);
  const names = (some: readonly AddressMove[]) => some.map(({ after }) => after.name);
  return {
    certify: all.filter((move) => changesCertificates(move) && agents.has(move.after.name)),
    rebuilt: rebuilt.map(({ after }) => after),
    moving: names(moving),
    corrected: names(corrected),
    needsRebuild,
  };
}

/** Whether the node is enrolled but has no member yet, as after a failed preflight check. It has nothing to restart. */
function isWaitingToJoin(
  node: NodeAddress,
  { replaces }: ClusterRecord,
  { state, agents }: LiveClusterFacts,
): boolean {
  const agent = agents.get(node.name);
  return (
    replaces.some((each) => each.node === node.name) &&
    agent !== undefined &&
    !agent.runs &&
    state.listed.length > 0 &&
    findMemberEntry(node, state.listed) === undefined
  );
}

/**
 * A host is considered rebuilt if its etcd member is unreachable and either of the following is true:
 * - The node is marked for replacement. Its previous host can take the place again, with etcd still running.
 * - The agent at the node's address cannot authenticate as that node.
 */
function isRebuilt(
  name: string,
  { replaces }: ClusterRecord,
  { state, agents, unreachable }: LiveClusterFacts,
): boolean {
  const failure = unreachable.find(({ nodeAddress }) => nodeAddress.name === name)?.failure;
  if (state.members.some(({ node, responds }) => node === name && responds)) return false;
  if (failure === undefined && agents.get(name)?.runs !== true) return false;
  return failure?.parts.exit === 'identity' || replaces.some(({ node }) => node === name);
}

/** Throws Failure if a node would take over another node's address and port. */
function refuseAddressConflicts(nodeAddresses: readonly NodeAddress[], moves: readonly AddressMove[]): void {
  const where = moveAddressConflicts(nodeAddresses, moves);
  if (where.length === 0) return;
  throw new Failure({
    exit: 'refused',
    what: 'two nodes cannot share an address and port, even temporarily',
    where,
    next: 'move one node to a free address or port and apply that change, then move the other node',
  });
}

/**
 * Refuses peer URL changes on etcd 3.5.0 to 3.5.19, which do not write member updates to the database. etcd 3.6 reads
 * the member list from the database, so it would revert to the old addresses after an upgrade.
 */
function refuseUnpersistedPeerUpdates({ members }: ClusterState, moving: readonly AddressMove[]): void {
  if (moving.every(({ before, after }) => before.peerURL === after.peerURL)) return;
  const where = members.flatMap(({ node, version = '' }) => {
    const etcd = parseEtcdVersion(version);
    return etcd !== undefined && minorOf(etcd) === '3.5' && !isAtLeast(etcd, '3.5.20')
      ? [`${node} runs etcd ${version}`]
      : [];
  });
  if (where.length === 0) return;
  // An upgrade needs every member, and one that has lost its address is down.
  const down = members.find(
    ({ node, healthy }) => !healthy && moving.some(({ after }) => after.name === node),
  );
  const upgrade = `${coordinator()} upgrade   # to 3.5.20 or a later 3.5 release\nthen: ${rerunCommand()}`;
  throw new Failure({
    exit: 'refused',
    what: 'etcd versions before 3.5.20 do not persist member address changes in the database',
    where,
    next: down === undefined ? upgrade : rejoinAtNewAddress(down.node),
  });
}

function rejoinAtNewAddress(node: string): string {
  return `${coordinator()} member remove ${node}; ${rerunCommandWithoutDryRun()}; ${coordinator()} member replace ${node}`;
}
