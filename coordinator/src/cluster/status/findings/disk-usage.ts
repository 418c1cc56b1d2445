/** Adds the size of the members' files to the problems of a full disk. */

import { conditional, formatBytes, taskAction } from '@etcd-agent/protocol';
import { suggestedApplyCommand } from '../../../base/advice/apply-commands.js';
import type { DiskBudgetRow } from '../backups/disk-budgets.js';
import type { ClusterProblem } from './problem-ids.js';

const fullDiskProblems = ['lowDiskSpace', 'diskFull', 'noSpaceForRepair'];
/** etcd always keeps five WAL files and preallocates a sixth. Any others await the next raft snapshot. */
const retainedWalBytes = 6 * 64 * 1024 ** 2;

export function withDiskUsage(problem: ClusterProblem, budgets: readonly DiskBudgetRow[]): ClusterProblem {
  if (!fullDiskProblems.includes(problem.id)) return problem;
  const measured = budgets.flatMap(({ node, kept, usage }) =>
    usage && problem.nodes.includes(node) ? { node, kept, ...usage } : [],
  );
  if (measured.length === 0) return problem;
  const lines = measured.map(({ node, kept, databaseBytes, walBytes, hasWalDisk }) => {
    const keptBytes = kept.reduce((sum, { bytes }) => sum + bytes, 0);
    const sizes = [
      `the WAL uses ${formatBytes(walBytes)}${hasWalDisk ? ' on its own disk' : ''}`,
      `the database ${formatBytes(databaseBytes)}`,
      ...(keptBytes === 0 ? [] : [`quarantined data ${formatBytes(keptBytes)}`]),
    ];
    return `${node}: ${sizes.join(', ')}`;
  });
  const shrinkWal = conditional(
    'to shrink the WAL, which keeps every write since the last raft snapshot',
    taskAction([], 'lower etcd.snapshotCount in the topology, then run', suggestedApplyCommand()),
  );
  const canShrink = measured.some(({ walBytes }) => walBytes > retainedWalBytes);
  const deleteQuarantines = measured.flatMap(({ node, kept }) => {
    const paths = kept.filter(({ reason }) => reason === 'operator').map(({ path }) => path);
    if (paths.length === 0) return [];
    return conditional(
      'if you need neither restore undo nor the writes in the quarantined data',
      taskAction([node], `delete ${paths.join(', ')}`),
    );
  });
  return {
    ...problem,
    detail: [problem.detail, ...lines].filter(Boolean).join('\n'),
    alternatives: [...problem.alternatives, ...deleteQuarantines, ...(canShrink ? [shrinkWal] : [])],
  };
}
