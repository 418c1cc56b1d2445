/**
 * Decides whether systemd may start etcd after a boot if no agent is working, and what to answer a start that is
 * waiting for this agent.
 */

import type { StartVerdict } from '@etcd-agent/platform';
import { decideDataUse, findingOf, type Hazard } from '../../host/plan/data-use.js';
import { findHazards } from './hazards.js';
import type { ObservedState } from './observed-state.js';
import type { HealPlan } from './plan-heal.js';
import { damageRefusal } from './repair/database-rules.js';
import { fenceRule } from './repair/operation-rules.js';
import { rejoinRules } from './repair/rejoin-evidence.js';

/** The answer to a waiting start. `refuse` means that the node must not run etcd until an operator has acted. */
const verdicts: Readonly<Record<Hazard, StartVerdict['kind'] | 'refuseUnlessRepaired'>> = {
  fenced: 'refuse',
  restoring: 'refuse',
  foreignData: 'refuse',
  versionSkipped: 'refuse',
  writesLost: 'refuse',
  excluded: 'refuse',
  staleWal: 'refuseUnlessRepaired',
  repairing: 'repair',
  defragmenting: 'wait',
  otherMember: 'wait',
  missingData: 'wait',
  damagedDatabase: 'repair',
  ignoredDamage: 'wait',
  replacementDue: 'repair',
  silentPeers: 'wait',
};
/** An address may be assigned late during a boot. After this long, the host is taken for a clone. */
const lateAddressMsMax = 30_000;

/**
 * The permit is granted only to a healthy voter, and revoked at the first doubt about its data. Otherwise it is kept,
 * so that it survives an outage or a stopped etcd.
 */
export function planBootPermit(observed: ObservedState, plan: HealPlan): 'grant' | 'revoke' | 'keep' {
  const { own, data, localNode } = observed;
  if (knownHazard(observed, plan) !== undefined || data.isDisplaced) return 'revoke';
  const isServing =
    own.kind === 'answers' && own.healthy && !own.isLearner && own.memberId === localNode.memberId;
  return isServing && data.wal.kind === 'present' && data.fileSystem === 'same' ? 'grant' : 'keep';
}

/**
 * Returns the answer to a blocked start. There is none while the agent only has a step to run, so an agent whose steps
 * keep failing does not count as working.
 */
export function planStartVerdict(observed: ObservedState, plan: HealPlan): StartVerdict | undefined {
  if (observed.service.kind !== 'conditionFailed') return undefined;
  const { decision, waiting } = plan;
  const reason = decision?.why ?? waiting.at(-1)?.reason ?? 'checking the data directory';
  const hazard = knownHazard(observed, plan);
  const verdict = hazard && verdicts[hazard];
  if (verdict === 'refuse') return { kind: 'refuse', reason };
  if (decision === undefined && observed.database?.kind === 'damaged')
    return { kind: 'repair', reason: damageRefusal(observed.database) };
  // The repair ends with a start, which a pending start job can share.
  if (observed.journal !== undefined || decision?.step.kind === 'beginRepair')
    return { kind: 'repair', reason: `replacing the member: ${reason}` };
  if (decision !== undefined) return undefined;
  return { kind: verdict === 'refuseUnlessRepaired' ? 'refuse' : (verdict ?? 'wait'), reason };
}

/** The data of a running etcd cannot be checked, so only a hazard that has been found counts. */
function knownHazard(observed: ObservedState, { decision, waiting }: HealPlan): Hazard | undefined {
  const { localNode, service, data } = observed;
  const rules = [...waiting, ...(decision === undefined ? [] : [decision])].map(({ rule }) => rule);
  const isClone =
    !localNode.addressHere && service.kind === 'conditionFailed' && service.forMs > lateAddressMsMax;
  const result = decideDataUse('bootWithoutAgent', {
    ...findHazards(observed),
    // The fence is stored only after the permit is revoked.
    fenced: findingOf(fenceRule(observed).kind !== 'nothing' && 'its cluster has been replaced'),
    // The permit names the directories, so it is valid again once their volume is mounted.
    ...(data.fileSystem !== 'same' && { missingData: 'absent' }),
    excluded: findingOf(isClone ? 'the host is a clone' : localNode.removedBy),
    replacementDue: findingOf(rules.find((rule) => rule in rejoinRules)),
  });
  return result.kind === 'refused' ? result.hazard : undefined;
}
