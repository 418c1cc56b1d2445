/** One-line descriptions of a repair and of a waiting rule. */
import type { RepairView, Waiting } from '@etcd-agent/protocol';
import { ageText } from '../../base/durations.js';

/** Example: `join 8e9e05c52164694d -> 1408afb048a27fe7 for 12s`. */
export function repairText({ stage, oldMemberId, newMemberId, startedAt }: RepairView, now: Date): string {
  const ids = newMemberId === undefined ? oldMemberId : `${oldMemberId} -> ${newMemberId}`;
  return `${stage} ${ids} for ${ageText(now.getTime() - Date.parse(startedAt))}`;
}

/** Example: `waiting (startEtcd): REASON [forMs=48000]`. */
export function waitingText({ rule, reason, evidence }: Waiting): string {
  const numbers = Object.entries(evidence ?? {}).map(
    ([name, value]) => `${name}=${typeof value === 'number' ? Math.round(value) : value}`,
  );
  return `waiting (${rule}): ${reason}${numbers.length === 0 ? '' : ` [${numbers.join(' ')}]`}`;
}
