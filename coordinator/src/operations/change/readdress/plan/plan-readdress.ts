/**
 * Decides whether a cluster without quorum can be rebuilt at new addresses without losing an acknowledged write.
 *
 * Preconditions:
 * - Only addresses, ports and names change.
 * - Every node that moves is reachable.
 * - No member can serve a linearizable read.
 * - A majority of the voters have intact data.
 * - All hosts have the same etcd minor version.
 * - The restore's own preconditions hold.
 */

import { type EtcdVersion, minorOf, quorum } from '@etcd-agent/etcd';
import { formatBytes, restoreReserveBytes } from '@etcd-agent/protocol';
import { coordinator, rerunCommand } from '../../../../base/advice/suggested-commands.js';
import { Failure, type Remedy } from '../../../../base/failure.js';
import { refuseApparentQuorumLoss } from '../../../../cluster/members/plan/tls-failure.js';
import type { AddressMove } from '../../../../store/topology/changes/address-moves.js';
import { isAddressChange } from '../../../../store/topology/changes/change-rules.js';
import { formatDifference, type TopologyDifference } from '../../../../store/topology/changes/differences.js';
import type { RestoreFacts } from '../../../recovery/from-snapshot/plan/plan-restore.js';
import { requireRestorable } from '../../../recovery/from-snapshot/plan/plan-restore.js';
import type { RecoveryInputs } from '../../../recovery/lost-quorum/plan/inputs.js';
import { planQuorumRecovery } from '../../../recovery/lost-quorum/plan/plan-recover.js';

export interface ReaddressFacts {
  readonly changes: readonly TopologyDifference[];
  readonly moves: readonly AddressMove[];
  readonly disks: RecoveryInputs;
  readonly restore: RestoreFacts;
  readonly snapshotDirs: readonly {
    readonly node: string;
    readonly directory: string;
    readonly freeBytes: number;
  }[];
  readonly installed: ReadonlyMap<string, EtcdVersion>;
}

export interface ReaddressPlan {
  /** The initial members of the rebuilt cluster. */
  readonly nodes: readonly string[];
  /** The voters whose data is intact. At least `quorum` of them must be available. */
  readonly sources: readonly string[];
  readonly quorum: number;
  readonly steps: readonly string[];
}

/** Number of extra database copies that must fit on disk: one for the snapshot and one for its test restore. */
const databaseCopies = 2;

export function planReaddress({
  changes,
  moves,
  disks,
  restore,
  installed,
  snapshotDirs,
}: ReaddressFacts): ReaddressPlan {
  const others = changes
    .filter((change) => !isAddressChange(change) || change.path.endsWith('.walDir'))
    .map(formatDifference);
  if (others.length > 0)
    throw refusal(
      'without a quorum, addresses cannot be changed at the same time as other settings',
      others,
      { next: `revert these edits for now and apply them separately later; then: ${rerunCommand()}` },
    );
  const unreachable = disks.nodes.filter((node) => node.kind === 'silent');
  const lost = unreachable.filter(({ name }) => moves.some(({ after }) => after.name === name));
  if (lost.length > 0)
    throw new Failure({
      exit: 'unreachable',
      what: `cannot reach ${lost.map(({ name }) => name).join(', ')} at the new address`,
      where: lost.map(({ why }) => why),
      cause: 'the address is mistyped, agent.yaml still has the old listen address, or the host is down',
      next: `correct the address, or keep the old one for a host that stays down; then: ${rerunCommand()}`,
    });
  refuseApparentQuorumLoss(
    disks.contacts ?? [],
    moves.map(({ after }) => after.name),
  );
  const found = planQuorumRecovery(disks);
  if (found.kind === 'quorum')
    throw refusal(
      'refusing to stop all members: the cluster has a quorum',
      found.through.map((node) => `${node} is serving linearizable reads`),
      { next: `${coordinator()} status` },
    );
  if (found.kind !== 'start')
    throw refusal(
      'too few voters have intact data to form a majority, so acknowledged writes could be lost',
      unreachable.map(({ why }) => why),
      {
        next: `bring the missing hosts back online; or restore the old address of a host that still has data and run: ${coordinator()} recover --dry-run`,
      },
    );
  if (new Set([...installed.values()].map(minorOf)).size > 1)
    throw refusal(
      'the hosts have different etcd minor versions',
      [...installed].map(([node, { text }]) => `${node} has ${text}`),
      {
        next: `install the newer etcd on every host; or move the hosts back to their old addresses and run: ${coordinator()} upgrade`,
      },
    );
  const sizes = found.candidates.map(
    ({
      survivor: {
        report: { data },
      },
    }) => (data.kind === 'wal' && data.database.kind === 'read' ? data.database.bytes : 0),
  );
  const without = unreachable.map(({ name }) => name);
  const snapshot = { ...restore.snapshot, bytes: databaseCopies * Math.max(...sizes) };
  const { nodes } = requireRestorable(
    { ...restore, without, snapshot, leaveOut: undefined },
    'the cluster cannot be restarted at the new addresses',
  );
  const neededBytes = snapshot.bytes + restoreReserveBytes;
  const full = snapshotDirs.filter(({ freeBytes }) => freeBytes < neededBytes);
  if (full.length > 0)
    throw refusal(
      `the address change needs ${formatBytes(neededBytes)} for working files on each node`,
      full.map(
        ({ node, directory, freeBytes }) => `${node} has ${formatBytes(freeBytes)} free in ${directory}`,
      ),
      { next: `free up disk space on these hosts; then: ${rerunCommand()}` },
    );
  return {
    nodes,
    sources: found.intact.map(({ node }) => node).sort(),
    quorum: quorum(found.voters.length),
    steps: [
      ...moves.map(
        ({ before, after }) => `issue certificates for ${after.name}: ${before.peerURL} -> ${after.peerURL}`,
      ),
      `stop etcd on ${nodes.join(', ')} and move its data aside`,
      'take a snapshot from the most up-to-date member, which has every acknowledged write',
      `restore the snapshot at the new addresses as a ${nodes.length}-member cluster with new IDs and the same revision`,
      'start all members, test a write through each and compare their keys',
      ...without.map((name) => `skip ${name}, which is unreachable; it can rejoin later`),
    ],
  };
}

function refusal(what: string, where: readonly string[], advice: Remedy): Failure {
  return new Failure({ exit: 'refused', what, where, ...advice });
}
