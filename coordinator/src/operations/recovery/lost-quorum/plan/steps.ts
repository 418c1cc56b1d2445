/** Lists the recovery steps shown in the confirmation prompt and the audit log. */
import type { QuorumRecoveryPlan } from './plan-recover.js';
import { logCatchUpMethod } from './survivors.js';

export function describeRecoverySteps({ chosen, candidates, takePart }: QuorumRecoveryPlan): string[] {
  const lagging = candidates
    .map(({ survivor }) => survivor)
    .filter((each) => logCatchUpMethod(each) !== 'none');
  const optional = lagging.map(({ node }) => node).filter((node) => node !== chosen.survivor.node);
  return [
    ...lagging.map(({ node, etcd, keptIndex, replayBlocker }) =>
      replayBlocker === null
        ? `replay the raft log of ${node} up to index ${keptIndex} on a copy of its data`
        : `${etcd === 'stopped' ? 'start' : 'wait for'} etcd on ${node} to apply its raft log up to index ${keptIndex}`,
    ),
    `save a snapshot of ${candidates.map(({ survivor }) => survivor.node).join(', ')} to this host${candidates.length > 1 ? ', one file per node' : ''}${optional.length === 0 ? '' : `; skip ${optional.join(', ')} if the log cannot be applied`}`,
    `test the snapshot of ${chosen.survivor.node} on every participating node`,
    `move all data on ${takePart.join(', ')} aside; nothing is deleted`,
    `restore that snapshot on ${takePart.join(', ')} with a new cluster ID`,
    'start all members and compare their keys',
  ];
}
