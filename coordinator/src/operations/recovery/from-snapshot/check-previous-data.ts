/** Keeps `restore undo` from replacing a working cluster with data that etcd cannot start on. */

import { quorum } from '@etcd-agent/etcd';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { Failure } from '../../../base/failure.js';
import type { Progress } from '../../../base/progress.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { linksForNodes } from './observe.js';
import { snapshotQuarantine } from './pipeline/quarantine-snapshot.js';
import { type RestoreUndoFacts, requireUndoable, undoRefusedMessage } from './plan/plan-undo.js';

export interface PreviousDataTarget {
  readonly cluster: Cluster;
  readonly connections: AgentConnections;
  /** The ID of the restore to undo. */
  readonly of: string;
  readonly facts: RestoreUndoFacts;
}

/** For each node that was tested, the reason why its data was rejected, or undefined if no damage was found. */
export type Rejections = Map<string, Failure | undefined>;

/** `snapshotQuarantine` refuses damaged data. Other errors, such as a full disk, say nothing about the data. */
export function isDataRejection(error: unknown): error is Failure {
  return error instanceof Failure && error.parts.exit === 'refused';
}

/** Tests nodes until a quorum shows no damage, and adds rejections to `tested`. Throws Failure without a quorum. */
export async function requireUndamagedQuorum(
  progress: Progress,
  { cluster, connections, of, facts }: PreviousDataTarget,
  tested: Rejections,
): Promise<void> {
  const { members, unwanted, clusterId } = facts.previous;
  let needed = quorum(members.filter((name) => !unwanted.includes(name)).length);
  for (const link of linksForNodes(connections, requireUndoable(facts).dataNodes)) {
    const { name } = link.nodeAddress;
    const node = facts.nodes.find((each) => each.name === name);
    if (node?.kind !== 'linked' || node.repairing) continue;
    if (!tested.has(name) && node.quarantined === clusterId) {
      try {
        await progress.phase(`Test the pre-restore data on ${name}`, (report) =>
          snapshotQuarantine(cluster.state, link, of, report),
        );
      } catch (error) {
        if (isDataRejection(error)) tested.set(name, error);
        else if (!(error instanceof Failure) || error.parts.exit !== 'failed') throw error;
      }
    }
    if (tested.get(name) === undefined) needed -= 1;
    if (needed === 0) return;
  }
  throw new Failure({
    exit: 'refused',
    what: `${undoRefusedMessage}: the previous data is damaged on too many nodes to form a quorum`,
    where: [...tested.values()].flatMap((failure) => failure?.parts.what ?? []),
    cause: 'the previous data remains next to each data directory',
    next: facts.unfinished
      ? `finish the interrupted operation instead: ${coordinator()} restore --resume`
      : `to use other data: ${coordinator()} snapshot list; ${coordinator()} restore FILE`,
  });
}
