/**
 * Chooses between the two sources of a recovery: one survivor's data, or a salvage, which combines a base and a log from
 * any hosts. A sound survivor is preferred unless a salvage keeps more, because it works with every etcd version.
 */

import { salvage } from '@etcd-agent/etcd';
import type { RecoveryInputs } from './inputs.js';
import {
  participantsOf,
  planQuorumRecovery,
  type QuorumRecoveryDecision,
  type QuorumRecoveryPlan,
} from './plan-recover.js';
import type { SurvivingMember } from './survivors.js';
import { readableWalEnds } from './survivors.js';

export interface SalvageInputs {
  readonly sources: salvage.SalvageSources;
  readonly canReplay: boolean;
  /** Set if no snapshot could be saved from the recommended survivor. */
  readonly hasSurvivorFailed?: boolean;
}

/** A survey reads every WAL, database and snapshot during an outage, so it is skipped if nothing points to more data. */
export function needsSurvey(inputs: RecoveryInputs, hasArchive: boolean): boolean {
  const plan = planQuorumRecovery(inputs);
  if (plan.kind !== 'recover') return plan.kind === 'noData' || plan.kind === 'noSuchSurvivor';
  if (inputs.from !== undefined) return false;
  const sound = plan.candidates.filter(({ survivor }) => survivor.startError === undefined);
  const hasOtherData = inputs.nodes.some(
    (node) =>
      node.kind === 'reported' &&
      !sound.some(({ survivor }) => survivor.node === node.name) &&
      (node.report.data.kind !== 'none' || node.report.quarantines.length > 0),
  );
  // After a power cut, the agents have forgotten the last seconds, in which the survivor may have fallen behind.
  const { survivor, losses } = plan.chosen;
  return hasArchive || hasOtherData || losses.missing !== undefined || survivor.etcd !== 'runs';
}

export function planRecoverySource(inputs: RecoveryInputs, surveyed: SalvageInputs): QuorumRecoveryDecision {
  const { from } = inputs;
  const withoutSalvage = planQuorumRecovery(inputs);
  if (withoutSalvage.kind === 'recover' && from !== undefined) return withoutSalvage;
  const found = planQuorumRecovery({ ...inputs, from: undefined });
  if (found.kind !== 'recover' && found.kind !== 'noData') return withoutSalvage;

  const { candidates, empty, silent, voters, dataDirs } = found;
  const survivor = from === undefined && !surveyed.hasSurvivorFailed ? candidates[0]?.survivor : undefined;
  const usable = usablePlans(inputs, surveyed);
  const [best, ...alternatives] = usable
    .filter(({ base }) => from === undefined || base.owner === from)
    .filter((plan) => survivor === undefined || isBetterThan(survivor, plan))
    // The survivor's failure may be temporary, so it never justifies a greater loss.
    .filter(
      ({ lastIndex }) =>
        !surveyed.hasSurvivorFailed || lastIndex >= Number(candidates[0]?.survivor.committed),
    );
  const nodes = [
    ...new Set([...usable.map(({ base }) => base.owner), ...candidates.map((each) => each.survivor.node)]),
  ];
  if (best === undefined && withoutSalvage.kind === 'recover')
    return withSurveyedIndex(withoutSalvage, surveyed);
  if (best === undefined)
    return from === undefined || nodes.length === 0
      ? withoutSalvage
      : { kind: 'noSuchSurvivor', from, survivors: nodes };
  return {
    kind: 'salvage',
    best,
    alternatives,
    grade: salvage.gradeSalvage(best),
    nodes,
    improvesOnSurvivor: survivor !== undefined,
    ...participantsOf(inputs, voters),
    candidates,
    empty,
    silent,
    voters,
    dataDirs,
  };
}

export function withSurveyedIndex(
  plan: QuorumRecoveryPlan,
  { sources }: Pick<SalvageInputs, 'sources'>,
): QuorumRecoveryPlan {
  return {
    ...plan,
    surveyedIndex: Math.max(sources.knownIndex, ...sources.logs.map((log) => log.knownIndex)),
  };
}

/** Explains why the hosts' logs were not used, if they cannot be. */
export function logWarnings({ sources, canReplay }: SalvageInputs): string[] {
  const fork = describeFork(sources);
  if (fork !== undefined) return [`${fork}, so no logs are combined`];
  return canReplay ? [] : ['a replay needs etcd 3.4 or later on every host, so no logs are combined'];
}

export function describeFork(sources: salvage.SalvageSources): string | undefined {
  const decision = salvage.planSalvage(sources, { entries: 'none' });
  if (decision.kind !== 'forked') return undefined;
  const names = decision.between.map(({ owner, name }) => `${name} on ${owner}`).join(' and ');
  return `${names} have different committed entries at raft index ${decision.index}`;
}

function usablePlans(inputs: RecoveryInputs, { sources, canReplay }: SalvageInputs): salvage.SalvagePlan[] {
  // A host that could not be surveyed still reports how far the cluster had committed.
  const knownIndex = Math.max(
    sources.knownIndex,
    ...readableWalEnds(inputs).map(({ commit }) => Number(commit)),
  );
  const decision = salvage.planSalvage({ ...sources, knownIndex }, { entries: canReplay ? 'all' : 'none' });
  return decision.kind === 'forked' ? [] : decision.plans.filter(({ lastIndex }) => lastIndex > 0);
}

function isBetterThan(survivor: SurvivingMember, plan: salvage.SalvagePlan): boolean {
  const { base, pieces, lastIndex, uncommitted } = plan;
  const keptIndex = Number(survivor.keptIndex);
  // The newest writes are not worth a base that may lack older ones.
  const isOwn = base.owner === survivor.node && base.name.startsWith(`${survivor.report.dataDir}/member/`);
  if (base.warnings.length > 0 && !isOwn) return false;
  if (lastIndex - uncommitted > keptIndex) return true;
  if (survivor.startError !== undefined && lastIndex === keptIndex) return true;
  if (lastIndex <= Number(survivor.committed)) return false;
  // The uncommitted ends may differ. As in an election, the later term wins, however short its log is.
  const term = Math.max(base.term, ...pieces.map((piece) => piece.term));
  const lastTerm = Number(survivor.lastTerm);
  return term === 0 || term === lastTerm ? lastIndex > keptIndex : term > lastTerm;
}
