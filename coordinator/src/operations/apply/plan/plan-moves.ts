/** Classifies and validates the changes of addresses, ports and names in an edit. */
import { isAtLeast, minorOf, parseEtcdVersion } from '@etcd-agent/etcd';
import { refusals } from '../../../base/advice/refusals.js';
import { Failure } from '../../../base/failure.js';
import { entryOf } from '../../../cluster/core/plan/entry-of.js';
import type { ClusterState } from '../../../cluster/core/plan/member-states.js';
import { requireAgents } from '../../../cluster/core/plan/require-agents.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { Move } from '../../../store/topology/moves.js';
import { changesCertificates, movesEtcd, movesOf, placesTaken } from '../../../store/topology/moves.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';
import { nodeAddressesOf } from '../../../store/topology/node-addresses.js';
import type { ApplyFacts, ApplyRequest, LiveFacts, LivePlan } from './apply-facts.js';

interface Moves extends Pick<LivePlan, 'certify' | 'rebuilt'> {
  /** Members that restart at another address or port. */
  readonly moving: readonly string[];
  /** Nodes that were never enrolled. */
  readonly corrected: readonly string[];
  /** Peer URLs change without a quorum. */
  readonly needsRebuild: boolean;
}

export function planMoves(
  { file, noRestart }: ApplyRequest,
  { cluster, target }: ApplyFacts,
  record: ClusterRecord,
  live: LiveFacts,
): Moves {
  const { state, agents, absent, silent, levels } = live;
  const all = movesOf(cluster.nodeAddresses, nodeAddressesOf(target));

  const hasQuorum = state.members.some(({ healthy }) => healthy);
  // A rebuild stops all members first, so they may swap addresses.
  if (hasQuorum) refusePlaces(cluster.nodeAddresses, all);
  const ofMembers = all.filter(
    ({ after: { name } }) => !absent.includes(name) && !record.unwanted.includes(name),
  );
  const rebuilt = hasQuorum ? ofMembers.filter(({ after }) => isRebuilt(after.name, record, live)) : [];
  const moves = ofMembers.filter((move) => !rebuilt.includes(move));
  const moving = moves.filter(movesEtcd);
  if (moving.length > 0 && noRestart)
    throw new Failure({
      exit: 'usage',
      what: "changing a member's address requires a restart",
      ...refusals.movesRestart({ file }),
    });
  const missing = silent.find(({ nodeAddress }) =>
    moves.some(({ after }) => after.name === nodeAddress.name),
  );
  if (missing !== undefined) {
    const {
      nodeAddress: { name: node },
      failure: { parts },
    } = missing;
    throw new Failure({
      ...parts,
      what: `the agent of ${node} must answer at its new address: ${parts.what}`,
      ...refusals.notAtNewPlace({ node }),
    });
  }
  if (moving.length > 0) requireAgents(levels, 2, 'changing addresses or ports');
  const learner = [...moving, ...rebuilt].find(
    ({ before }) => entryOf(before, state.listed)?.role === 'learner',
  )?.before.name;
  if (learner !== undefined)
    throw new Failure({
      exit: 'refused',
      what: `${learner} is a learner and cannot be moved`,
      ...refusals.learnerMoves({ node: learner }),
    });
  // Reverting an unfinished move needs no rebuild: the other members never left their addresses.
  const needsRebuild =
    !hasQuorum &&
    [...agents.values()].every(({ isDown }) => isDown) &&
    moving.some(
      ({ before, after }) => before.peerURL !== after.peerURL && before.formerClientURL === undefined,
    );
  if (!needsRebuild) refuseForgetful(state, moving);
  const names = (some: readonly Move[]) => some.map(({ after }) => after.name);
  return {
    certify: all.filter((move) => changesCertificates(move) && agents.has(move.after.name)),
    rebuilt: rebuilt.map(({ after }) => after),
    moving: names(moving),
    corrected: names(all).filter((name) => absent.includes(name)),
    needsRebuild,
  };
}

/** The member is silent, and either `token --replace` announced a new host or an agent without the node's identity answers there. */
function isRebuilt(name: string, { replaces }: ClusterRecord, { state, silent }: LiveFacts): boolean {
  const failure = silent.find(({ nodeAddress }) => nodeAddress.name === name)?.failure;
  if (failure === undefined || state.members.some(({ node, answers }) => node === name && answers))
    return false;
  return failure.parts.exit === 'identity' || replaces.some(({ node }) => node === name);
}

/** Throws Failure where a node would get the place of another one. */
function refusePlaces(nodeAddresses: readonly NodeAddress[], moves: readonly Move[]): void {
  const where = placesTaken(nodeAddresses, moves);
  if (where.length === 0) return;
  throw new Failure({
    exit: 'refused',
    what: 'two nodes cannot have one place, not for a moment either',
    where,
    ...refusals.placeTaken(),
  });
}

/** These write no change of a member into their databases, by which etcd 3.6 goes later: it would look for members where they were. */
function refuseForgetful({ members }: ClusterState, moving: readonly Move[]): void {
  if (moving.every(({ before, after }) => before.peerURL === after.peerURL)) return;
  const where = members.flatMap(({ node, version = '' }) => {
    const etcd = parseEtcdVersion(version);
    return etcd !== undefined && minorOf(etcd) === '3.5' && !isAtLeast(etcd, '3.5.20')
      ? [`${node} runs etcd ${version}`]
      : [];
  });
  if (where.length === 0) return;
  throw new Failure({
    exit: 'refused',
    what: 'etcd before 3.5.20 does not write another address of a member into its database',
    where,
    ...refusals.upgradeBeforeMove(),
  });
}
