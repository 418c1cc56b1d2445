/** Determines which nodes are taken. The agents' journals decide, because an agent undoes a failed takeover by itself. */
import type { AdoptionStatus } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { Failure } from '../../../../base/failure.js';
import type { ClusterRecord } from '../../../../store/state/records.js';

export type AdoptionStatuses = ReadonlyMap<string, AdoptionStatus>;

/** For a node whose agent did not answer, the cluster record decides. */
export function adoptedNodes(record: ClusterRecord | undefined, statuses: AdoptionStatuses): string[] {
  const adoption = record?.adoption;
  if (record === undefined || adoption === undefined) return [];
  const nodes = record.members.map(({ name }) => name);
  const finished = nodes.filter(
    (node) => adoption.stage === 'taken' && statuses.get(node)?.stage === 'finished',
  );
  if (finished.length > 0)
    throw new Failure({
      exit: 'refused',
      what: `the adoption is already finished on ${finished.join(', ')}`,
      ...refusalAdvice.finishAdoption(),
    });
  return nodes.filter((node) => {
    const stage = statuses.get(node)?.stage;
    return stage === undefined ? adoption.taken.includes(node) : stage === 'taken';
  });
}

/** Throws Failure if an agent is still switching, or cannot restore the previous configuration. */
export function refuseUnfinishedTakeover(statuses: AdoptionStatuses): void {
  const unsettled = [...statuses].filter(([, { stage }]) => stage === 'switching' || stage === 'undoing');
  if (unsettled.length === 0) return;
  throw new Failure({
    exit: 'refused',
    what: 'an agent has not finished restoring the previous etcd configuration',
    where: unsettled.map(([node, { undoProblem }]) => `${node}: ${undoProblem ?? 'in progress'}`),
    ...refusalAdvice.agentFails({ node: unsettled[0]![0] }),
  });
}
