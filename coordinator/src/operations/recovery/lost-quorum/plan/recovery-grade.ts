/** Grades the data of a recovery, from either source. */

import { salvage } from '@etcd-agent/etcd';
import type { RecoveryGrade } from '../../../../store/state/recovery-files.js';
import { describeDataLoss } from './data-loss.js';
import type { QuorumRecoveryPlan, RecoveryPlan } from './plan-recover.js';

interface Omissions {
  readonly unreadBackups?: readonly string[];
  /** Null if the v2 API is enabled, but no member can say whether it has keys. */
  readonly hasV2Keys?: boolean | null;
}

const v2Caveat =
  'keys of the v2 API stay only in the quarantined data; see docs/guides/etcd-does-not-start.md#keys-of-the-v2-api.';

export function gradeRecovery(
  plan: RecoveryPlan,
  { unreadBackups = [], hasV2Keys = false }: Omissions = {},
): RecoveryGrade {
  const hasUnread = unreadBackups.length > 0;
  const v3Grade = plan.kind === 'salvage' ? plan.grade : gradeSurvivor(plan);
  const { grade, summary, caveats, lost } = hasV2Keys
    ? salvage.withOmission(v3Grade, `The ${v2Caveat}`)
    : v3Grade;
  // `exact` also promises that nothing shows later writes.
  const isDowngraded = (hasUnread || hasV2Keys === null) && grade === 'exact';
  return {
    source: plan.kind === 'salvage' ? 'salvage' : 'survivor',
    grade: isDowngraded ? 'noDamageFound' : grade,
    summary: isDowngraded
      ? summary.replace('Exact up to', 'No damage found in the result, which ends at')
      : summary,
    caveats: [
      ...caveats,
      ...(hasV2Keys === null ? [`Any ${v2Caveat}`] : []),
      ...(hasUnread ? [`Later writes may exist in the unread backups on ${unreadBackups.join(', ')}.`] : []),
    ],
    lost: lost.map(({ unit, first, last }) => ({
      unit,
      first: String(first),
      last: last === null ? null : String(last),
    })),
    // Scripts rely on exit code 0 whenever a member survives, even if it lacks the newest writes.
    isDegraded:
      hasV2Keys === true || (grade === 'incomplete' && plan.kind === 'salvage' && !plan.improvesOnSurvivor),
  };
}

function gradeSurvivor({ chosen, surveyedIndex = 0 }: QuorumRecoveryPlan): salvage.SalvageGrade {
  const { survivor, losses } = chosen;
  const lastIndex = Number(survivor.keptIndex);
  const knownIndex = Math.max(surveyedIndex, Number(losses.missing?.index ?? 0), Number(survivor.lastIndex));
  const last = knownIndex > lastIndex ? knownIndex : null;
  const hasLoss = last !== null || survivor.startError !== undefined;
  const grade = salvage.gradeSalvage({
    base: {
      kind: 'database',
      owner: survivor.node,
      name: survivor.node,
      index: lastIndex,
      term: Number(survivor.lastTerm),
      revision: Number(survivor.revision),
      isOfHistory: true,
      warnings: [],
    },
    pieces: [],
    lastIndex,
    uncommitted: 0,
    lost: hasLoss ? [{ unit: 'entries', first: lastIndex + 1, last }] : [],
    witnesses: [],
  });
  const isLossDescribed = losses.missing !== undefined || losses.unconfirmed !== '0';
  const lost = isLossDescribed ? [] : grade.caveats.slice(0, grade.lost.length);
  return { ...grade, caveats: [...describeDataLoss(chosen), ...lost] };
}
