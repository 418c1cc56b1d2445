/**
 * Repairs stale member records in the etcd 3.5 database so that they do not break an upgrade to 3.6.
 *
 * etcd 3.5.1 through 3.5.19 do not update these records when a learner is promoted, and restoring a snapshot with 3.3
 * or 3.4 leaves old records behind. This is harmless in 3.5, where the records are only a copy of the member list.
 * However, 3.6 treats them as authoritative. It fails to start if they list two learners, and leftover records cause
 * removed members to reappear.
 */
import type { ObservedState } from '../observed-state.js';
import { type HealOutcome, noAction, reportOutcome, stepOutcome } from '../step.js';

/**
 * Grace period before incorrect member records in etcd's database are repaired. It is well above etcd's 100 ms commit
 * interval, so a pending write is not mistaken for a stale record.
 */
const wrongMsMin = 3_000;

/**
 * Repairs the member records in etcd's database once they have been incorrect for `wrongMsMin`. The agent updates a
 * voter with its existing peer URLs, which leaves the membership unchanged but makes etcd rewrite the records.
 */
export function memberRecordsRule({ rows, cluster, durations, journal }: ObservedState): HealOutcome {
  if (rows.kind !== 'wrong' || cluster.kind === 'unknown' || journal !== undefined) return noAction;
  if ((durations.rowsWrong ?? 0) < wrongMsMin) return noAction;
  const { learners, previousIds, writes } = rows;
  const what = [
    ...(learners.length === 0 ? [] : [`voters ${learners.join(', ')} as learners`]),
    ...(previousIds.length === 0 ? [] : [`removed members ${previousIds.join(', ')}`]),
  ].join(' and ');
  const why = `this member's database lists ${what}`;
  const evidence = { learners: learners.length, former: previousIds.length };
  // Prefer a voter that is incorrectly recorded as a learner. Otherwise, any voter will do, because updating any member
  // makes etcd delete the leftover records of removed members.
  const voter =
    cluster.members.find(({ id, role }) => role === 'voter' && learners.includes(id)) ??
    cluster.members.find(({ role }) => role === 'voter');
  return writes && voter !== undefined
    ? stepOutcome('memberRows', { kind: 'writeRow', id: voter.id }, why, evidence)
    : reportOutcome(
        'memberRows',
        `${why}; an upgrade to etcd 3.6 would fail or reinstate this outdated membership`,
        evidence,
      );
}
