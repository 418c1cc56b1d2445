/** Formats one-line messages that show a repair's progress or explain why an agent has postponed an action. */
import type { RepairView, WaitReason } from '@etcd-agent/protocol';
import { ageText } from '../../base/durations.js';

/** Describes a repair's stage, member IDs and duration, as in `joining 8e9e05c52164694d -> 1408afb048a27fe7 for 12s`. */
export function repairProgressText(
  { stage, oldMemberId, newMemberId, startedAt }: RepairView,
  now: Date,
): string {
  const withoutNewId = stage === 'adding' ? `(replaces ${oldMemberId})` : oldMemberId;
  const ids = newMemberId === undefined ? withoutNewId : `${oldMemberId} -> ${newMemberId}`;
  return `${stage} ${ids} for ${ageText(now.getTime() - Date.parse(startedAt))}`;
}

/** Describes why an agent has postponed a self-healing action, for example `waiting (startEtcd): REASON [forMs=48000]`. */
export function postponedHealingText({ rule, reason, evidence }: WaitReason): string {
  const numbers = Object.entries(evidence ?? {})
    // The reason already includes the override.
    .filter(([name, value]) => value !== '' && name !== 'override')
    .map(([name, value]) => `${name}=${typeof value === 'number' ? Math.round(value) : value}`);
  return `waiting (${rule}): ${reason}${numbers.length === 0 ? '' : ` [${numbers.join(' ')}]`}`;
}
