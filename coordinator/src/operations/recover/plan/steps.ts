/** The steps of a recovery, for the prompt and the audit log. */
import type { Recovery } from './plan-recover.js';

export function stepsOf({ chosen, candidates, takePart }: Recovery): string[] {
  const stopped = candidates
    .filter(({ survivor }) => survivor.etcd === 'stopped')
    .map(({ survivor }) => survivor.node);
  return [
    ...(stopped.length === 0
      ? []
      : [`start etcd on ${stopped.join(', ')}, so that the end of its log is in what is saved`]),
    `save a snapshot of ${candidates.map(({ survivor }) => survivor.node).join(', ')} to this host${candidates.length > 1 ? ', each into a file of its own' : ''}`,
    `try the one of ${chosen.survivor.node} on every node that takes part`,
    `move all data of ${takePart.join(', ')} aside; nothing is deleted`,
    `restore that snapshot on ${takePart.join(', ')}, as a cluster with a new id`,
    'start them, and compare them',
  ];
}
