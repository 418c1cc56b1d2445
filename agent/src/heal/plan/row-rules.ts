/**
 * Repairs the member rows that etcd 3.5 keeps in its database alongside the authoritative member list. Versions 3.5.1
 * to 3.5.19 never write promotions to these rows, and a restore with 3.3 or 3.4 leaves stale rows behind. etcd 3.6
 * relies on the rows. It fails to start if they show two learners, and stale rows make removed members reappear.
 */
import type { ObservedState } from './observed-state.js';
import { type HealOutcome, nothing, report, step } from './step.js';

/** How long member rows must be incorrect before they are repaired. This is well above etcd's 100 ms commit interval. */
const wrongMsMin = 3_000;

/** Issues a member update for one of the voters to correct the member rows, once they have been wrong for `wrongMsMin`. */
export function memberRows({ rows, cluster, durations, journal }: ObservedState): HealOutcome {
  if (rows.kind !== 'wrong' || cluster.kind === 'unknown' || journal !== undefined) return nothing;
  if ((durations.rowsWrong ?? 0) < wrongMsMin) return nothing;
  const { learners, former, writes } = rows;
  const what = [
    ...(learners.length === 0 ? [] : [`voters ${learners.join(', ')} as learners`]),
    ...(former.length === 0 ? [] : [`removed members ${former.join(', ')}`]),
  ].join(' and ');
  const why = `this member's database lists ${what}`;
  const evidence = { learners: learners.length, former: former.length };
  // If no voter is mislabeled as a learner, pick any voter, since every update also deletes the rows of removed
  // members.
  const voter =
    cluster.members.find(({ id, role }) => role === 'voter' && learners.includes(id)) ??
    cluster.members.find(({ role }) => role === 'voter');
  return writes && voter !== undefined
    ? step('memberRows', { kind: 'writeRow', id: voter.id }, why, evidence)
    : report(
        'memberRows',
        `${why}; an upgrade to etcd 3.6 would fail or reinstate this outdated membership`,
        evidence,
      );
}
