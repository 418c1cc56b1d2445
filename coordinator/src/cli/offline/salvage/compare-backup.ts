/** Finds out whether the operator should restore the snapshot of `--base` instead of the result. */

import { salvage } from '@etcd-agent/etcd';
import { withFileReader } from '@etcd-agent/platform';
import {
  type Backup,
  backupAdvantage,
  type CountedResult,
  contradictsResult,
  withWarning,
} from './plan/results.js';
import type { SourceProblem } from './plan/source-report.js';
import type { LocalSalvage } from './run-plan.js';

/** A newer backup makes the result incomplete. One from another history is only added to `problems`. */
export async function compareWithBackup(
  { findings: { snapshot }, progress }: LocalSalvage,
  best: CountedResult,
  problems: SourceProblem[],
): Promise<CountedResult & { readonly backup: Backup | undefined }> {
  if (snapshot === undefined || snapshot.base === null) return { ...best, backup: undefined };
  const { name, file, base } = snapshot;
  return progress.phase(`Comparing the result with ${name}`, async () => {
    const backup = {
      path: name,
      revision: base.revision,
      keys: await withFileReader(file, salvage.countKeys),
      advantage: undefined,
    };
    const advantage = backupAdvantage(best, backup);
    const isUnusable = problems.some((each) => each.name === name && (each.isForeign || each.failedReplay));
    if (advantage === undefined || isUnusable) return { ...best, backup };
    if (contradictsResult(base, best) || (await hasOtherRecords(file, best))) {
      problems.push({ name, text: 'it is from another history than the result' });
      return { ...best, backup };
    }
    const isBehind = base.revision > best.result.revision;
    const graded = isBehind ? withWarning(best, `${name} has the later revision ${base.revision}`) : best;
    return { ...graded, backup: { ...backup, advantage } };
  });
}

/** A repair has already compared its input, whose records a replay may since have renumbered. */
async function hasOtherRecords(file: string, { plan, result }: CountedResult): Promise<boolean> {
  if (plan.base.kind === 'repaired') return false;
  return withFileReader(result.path, (ours) =>
    withFileReader(file, (theirs) => salvage.haveDifferentHistories(ours, theirs)),
  );
}
