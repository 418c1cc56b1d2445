/** Tries the plans of a salvage, best first, until one yields a snapshot that no later plan can improve on. */

import { salvage } from '@etcd-agent/etcd';
import { linuxFiles, withFileReader } from '@etcd-agent/platform';
import { warning } from '../../../base/advice/warning.js';
import { compareWithBackup } from './compare-backup.js';
import { type Candidate, fallsShort, rankCandidates, usedSources, withoutLog } from './plan/candidates.js';
import { allDatabases } from './plan/findings.js';
import { foreignBase, forkedLogs, nothingUsable, targetTooEarly, targetTooLate } from './plan/refusals.js';
import {
  type Backup,
  type CountedResult,
  deservesComparison,
  isBetter,
  replacing,
  withWarning,
} from './plan/results.js';
import {
  describeBase,
  rejectionTexts,
  reportSources,
  type SourceProblem,
  type SourceReport,
} from './plan/source-report.js';
import { repairBases } from './repair-bases.js';
import { type LocalSalvage, readLog, runPlan } from './run-plan.js';

export interface Salvaged extends CountedResult {
  readonly backup: Backup | undefined;
  readonly sources: readonly SourceReport[];
}

type Decision = Extract<salvage.SalvageDecision, { kind: 'plans' }>;

const unconfirmed = 'the log has none of its writes, so it is not confirmed to be from this cluster';

export async function tryPlans(job: LocalSalvage): Promise<Salvaged> {
  const { findings, request, terminal } = job;
  const decision = salvage.planSalvage(job.sources, request);
  if (decision.kind === 'forked') throw forkedLogs(decision.index, decision.between);
  const isSnapshot = ({ base }: Pick<salvage.SalvagePlan, 'base'>): boolean =>
    base.owner === findings.snapshot?.owner;
  const unused = decision.rejected.find(isSnapshot);
  if (unused?.reason === 'otherHistory')
    throw foreignBase(`${unused.base.name}: ${rejectionTexts.otherHistory}`);

  const problems: SourceProblem[] = decision.rejected.map(({ base, reason }) => ({
    name: base.name,
    text: rejectionTexts[reason],
  }));
  let reached: { readonly index: number; readonly revision: number } | undefined;
  let best: CountedResult | undefined;
  for await (const candidate of candidates(job, decision, problems, () => best !== undefined)) {
    const { plan, file } = candidate;
    if (reached !== undefined && plan.lastIndex <= reached.index) continue;
    const attempt = await runPlan(job, plan, file);
    if (attempt.kind === 'salvaged') {
      const counted = await withDoubts(
        job,
        { ...candidate, result: attempt.result, keys: attempt.keys },
        problems,
      );
      best = await keepBetter(counted, best, problems);
      if (deservesComparison(counted)) continue;
      break;
    }
    if (attempt.kind === 'endsEarly') {
      reached = { index: plan.lastIndex, revision: attempt.revision };
      continue;
    }
    if (attempt.kind === 'mismatch' && isSnapshot(plan) && best === undefined)
      throw foreignBase(attempt.reason);
    terminal.show(warning('existing', `cannot use ${describeBase(plan.base)}: ${attempt.reason}`));
    problems.push({ name: plan.base.name, text: attempt.reason, failedReplay: true });
  }
  if (best !== undefined) {
    const compared = await compareWithBackup(job, best, problems);
    return { ...compared, sources: reportSources(findings, problems, usedSources(best)) };
  }

  const until = request.untilRevision;
  const later = decision.rejected
    .filter(({ reason }) => reason === 'afterTarget')
    .map(({ base }) => base.revision);
  if (until !== undefined && reached !== undefined) throw targetTooLate(until, reached.revision);
  if (until !== undefined && later.length > 0) throw targetTooEarly(until, Math.min(...later));
  throw nothingUsable(reportSources(findings, problems), findings, job.program !== undefined);
}

/** Once etcd has started on a stale page, its tree can look sound, and only the detached pages show that there was more. */
async function withDoubts(
  { progress }: LocalSalvage,
  counted: CountedResult,
  problems: SourceProblem[],
): Promise<CountedResult> {
  const { plan, file, result } = counted;
  const { kind, owner, name } = plan.base;
  if (!result.isConfirmed) return withWarning(counted, unconfirmed);
  if (kind !== 'database' || file === undefined || result.isAtTarget) return counted;
  const later = await progress.phase(`Checking the free pages of ${name}`, () =>
    withFileReader(file, (readAt) => salvage.newestReadableRecord(readAt, result.revision)),
  );
  if (later === undefined) return counted;
  problems.push({ name, text: `a detached page has revision ${later.revision}`, hasLaterPages: true });
  return { ...counted, plan: { ...plan, witnesses: [...plan.witnesses, { ...later, owner, name }] } };
}

/** Deletes the file of the other result. */
async function keepBetter(
  later: CountedResult,
  best: CountedResult | undefined,
  problems: SourceProblem[],
): Promise<CountedResult> {
  if (best === undefined) return later;
  const isForeign =
    !best.result.isConfirmed && problems.some((each) => each.name === best.plan.base.name && each.isForeign);
  const [kept, { plan, result, keys }] = isForeign || isBetter(later, best) ? [later, best] : [best, later];
  const outcome = `revision ${result.revision} with ${keys} keys`;
  problems.push({
    name: plan.base.name,
    text: result.isConfirmed
      ? `starting from ${describeBase(plan.base)} led to ${outcome}, which is no better`
      : unconfirmed,
  });
  await linuxFiles.remove(result.path);
  return kept === later ? replacing(best, later) : best;
}

/** A repair is slow and its result is never exact, so it runs only after every better plan has failed. */
async function* candidates(
  job: LocalSalvage,
  { plans, tail }: Decision,
  problems: SourceProblem[],
  hasResult: () => boolean,
): AsyncGenerator<Candidate> {
  const short: Candidate[] = [];
  // Without a replay, an empty base would stay empty.
  for (const planned of plans.filter(({ lastIndex }) => lastIndex > 0)) {
    const plan = job.program === undefined ? await withoutHarmlessLoss(job, planned) : planned;
    const file = allDatabases(job.findings).find(({ name }) => name === plan.base.name)?.file;
    if (fallsShort(plan, job.request)) short.push({ plan, file });
    else yield { plan, file };
  }
  const repaired: Candidate[] = [];
  for await (const candidate of repairBases(job, tail, problems)) {
    if (fallsShort(candidate.plan, job.request)) repaired.push(candidate);
    else yield candidate;
  }
  yield* rankCandidates(short, repaired);
  // If every replay ends too early, the log may be what is wrong: --force-new-cluster drops entries that were applied.
  if (tail.length > 0 && hasResult()) yield* repairBases(job, tail, problems, { keepsUnlogged: true });
  if (job.request.untilRevision === undefined) yield* withoutLog(job.findings);
}

/** etcd 3.3 does not record an entry that changes no data, so even a complete database can be behind its log. */
async function withoutHarmlessLoss(
  { sources, findings }: LocalSalvage,
  plan: salvage.SalvagePlan,
): Promise<salvage.SalvagePlan> {
  const decision = salvage.planSalvage(sources, { entries: 'all' });
  const replayed =
    decision.kind === 'plans' ? decision.plans.find(({ base }) => base.name === plan.base.name) : undefined;
  if (replayed === undefined) return plan;
  for await (const { entries } of readLog(findings, replayed.pieces))
    if (entries.some(({ index }) => index > plan.base.index)) return plan;
  return { ...plan, lost: replayed.lost };
}
