/** Tries the plans of a salvage, best first, until one yields a snapshot. */

import type { SalvageResult } from '@etcd-agent/agent';
import { salvage } from '@etcd-agent/etcd';
import { type Candidate, fallsShort, furthestFirst, withoutLog } from './plan/candidates.js';
import { allDatabases } from './plan/findings.js';
import {
  baseBeyondResult,
  foreignBase,
  forkedLogs,
  nothingUsable,
  targetTooEarly,
  targetTooLate,
} from './plan/refusals.js';
import {
  describeBase,
  rejectionTexts,
  reportSources,
  type SourceProblem,
  type SourceReport,
} from './plan/source-report.js';
import { repairBases } from './repair-bases.js';
import { type LocalSalvage, readLog, runPlan } from './run-plan.js';

export interface Salvaged {
  readonly plan: salvage.SalvagePlan;
  readonly result: SalvageResult;
  readonly sources: readonly SourceReport[];
}

type Decision = Extract<salvage.SalvageDecision, { kind: 'plans' }>;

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
  for await (const { plan, file } of candidates(job, decision, problems)) {
    if (reached !== undefined && plan.lastIndex <= reached.index) continue;
    if (unused?.reason === 'outsideLog' && unused.base.index > plan.lastIndex)
      throw baseBeyondResult(unused.base, plan.lastIndex);
    const attempt = await runPlan(job, plan, file);
    if (attempt.kind === 'salvaged')
      return { plan, result: attempt.result, sources: reportSources(findings, problems, plan) };
    if (attempt.kind === 'endsEarly') {
      reached = { index: plan.lastIndex, revision: attempt.revision };
      continue;
    }
    if (attempt.kind === 'mismatch' && isSnapshot(plan)) throw foreignBase(attempt.reason);
    terminal.show(`warning: cannot use ${describeBase(plan.base)}: ${attempt.reason}`);
    problems.push({ name: plan.base.name, text: attempt.reason, failedReplay: true });
  }

  const until = request.untilRevision;
  const later = decision.rejected
    .filter(({ reason }) => reason === 'afterTarget')
    .map(({ base }) => base.revision);
  if (until !== undefined && reached !== undefined) throw targetTooLate(until, reached.revision);
  if (until !== undefined && later.length > 0) throw targetTooEarly(until, Math.min(...later));
  throw nothingUsable(
    reportSources(findings, problems),
    findings.snapshot !== undefined,
    job.program !== undefined,
  );
}

/** A repair is slow and its result is never exact, so it runs only after every better plan has failed. */
async function* candidates(
  job: LocalSalvage,
  { plans, tail }: Decision,
  problems: SourceProblem[],
): AsyncGenerator<Candidate> {
  const short: Candidate[] = [];
  // Without a replay, an empty base would stay empty.
  for (const planned of plans.filter(({ lastIndex }) => lastIndex > 0)) {
    const plan = job.program === undefined ? await withoutHarmlessLoss(job, planned) : planned;
    const file = allDatabases(job.findings).find(({ name }) => name === plan.base.name)?.file;
    if (fallsShort(plan, job.request)) short.push({ plan, file });
    else yield { plan, file };
  }
  yield* [...short, ...(await repairBases(job, tail, problems))].sort(furthestFirst);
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
