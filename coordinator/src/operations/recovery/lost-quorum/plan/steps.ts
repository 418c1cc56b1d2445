/** Lists the recovery steps shown in the confirmation prompt and the audit log. */
import type { RecoveryPlan } from './plan-recover.js';
import { logCatchUpMethod, type SurvivingMember } from './survivors.js';

export function describeRecoverySteps(plan: RecoveryPlan): string[] {
  const isSalvage = plan.kind === 'salvage';
  const takePart = plan.takePart.join(', ');
  const saving = savingSteps(savedSurvivors(plan), isSalvage ? undefined : chosenNode(plan));
  return [
    ...(isSalvage
      ? [`salvage the data up to raft entry ${plan.best.lastIndex} into a snapshot on ${chosenNode(plan)}`]
      : []),
    ...saving,
    `copy the ${isSalvage ? 'salvaged snapshot' : `snapshot of ${chosenNode(plan)}`} to every participating node, and test it`,
    `move all data on ${takePart} aside; nothing is deleted`,
    `restore that snapshot on ${takePart} with a new cluster ID`,
    'start all members and compare their keys',
    ...(saving.length === 0 ? [] : ['once the cluster serves, download the saved snapshots to this host']),
  ];
}

export function chosenNode(plan: RecoveryPlan): string {
  return plan.kind === 'salvage' ? plan.best.base.owner : plan.chosen.survivor.node;
}

/** A salvage already contains what is readable on a damaged member. */
export function savedSurvivors({ kind, candidates }: RecoveryPlan): SurvivingMember[] {
  return candidates
    .map(({ survivor }) => survivor)
    .filter(
      ({ startError, behind }) => kind === 'recover' || (startError === undefined && behind === undefined),
    );
}

function savingSteps(survivors: readonly SurvivingMember[], required: string | undefined): string[] {
  if (survivors.length === 0) return [];
  const lagging = survivors.filter((each) => logCatchUpMethod(each) !== 'none');
  const optional = lagging.map(({ node }) => node).filter((node) => node !== required);
  return [
    ...lagging.map(({ node, etcd, keptIndex, replayBlocker }) =>
      replayBlocker === null
        ? `replay the raft log of ${node} up to index ${keptIndex} on a copy of its data`
        : `${etcd === 'stopped' ? 'start' : 'wait for'} etcd on ${node} to apply its raft log up to index ${keptIndex}`,
    ),
    `save a snapshot of ${survivors.map(({ node }) => node).join(', ')}${optional.length === 0 ? '' : `; skip ${optional.join(', ')} if the log cannot be applied`}`,
  ];
}
