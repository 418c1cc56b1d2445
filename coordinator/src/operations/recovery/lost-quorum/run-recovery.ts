/** Hands the data of a recovery to the restore pipeline. The plan is validated again just before any data is moved. */

import { restoreReserveBytes } from '@etcd-agent/protocol';
import { Failure } from '../../../base/failure.js';
import { runOnAllAgents } from '../../../cluster/link/connect.js';
import { resumeRecoverCommand } from '../../../cluster/record/unfinished-restore.js';
import type { SurvivorSnapshot } from '../../../store/state/recovery-files.js';
import { recordRecoveryGrade, recordSurvivorSnapshots } from '../../../store/state/recovery-files.js';
import type { AuditedSteps } from '../../runner/change.js';
import { linksForNodes, withCurrentHosts } from '../from-snapshot/observe.js';
import type { ClusterOperationResult } from '../from-snapshot/pipeline/run-operation.js';
import { installData, isStillCurrent } from '../from-snapshot/pipeline/stages.js';
import type { RestoreFacts } from '../from-snapshot/plan/plan-restore.js';
import { formatReview } from '../from-snapshot/plan/review-findings.js';
import { revisionHistoryAfterRestore } from '../from-snapshot/plan/revisions.js';
import type { RecoverySource } from './choose-source.js';
import { observeDisks, type RecoveryContext } from './observe.js';
import type { RecoveryInputs } from './plan/inputs.js';
import type { RecoveryPlan } from './plan/plan-recover.js';
import { gradeRecovery } from './plan/recovery-grade.js';
import { planRecoveryRestore, requireRecoveryPlanUnchanged } from './plan/refuse-recovery.js';
import { chosenNode, savedSurvivors } from './plan/steps.js';
import { type PreparedRecovery, prepareSalvage, prepareSurvivor, saveOnHost } from './prepare-data.js';

export interface ObservedRecovery extends RecoveryContext {
  /**
   * The cluster state that the plan is based on. Later observations are used only to validate the plan, because
   * replanning could pick a different member if two survivors are equally up to date.
   */
  readonly shown: RecoveryInputs;
  /** The state after the prompt, if there was one. */
  readonly disks: RecoveryInputs;
  readonly facts: RestoreFacts;
  readonly source: RecoverySource;
}

export async function runRecovery(
  context: ObservedRecovery,
  confirmed: RecoveryPlan,
  audited: AuditedSteps,
): Promise<ClusterOperationResult> {
  const { cluster, progress, cancellation, record, connections, options, shown, disks } = context;
  // This is the last chance to notice that a host has come back and restored quorum.
  const recheck = async () =>
    requireRecoveryPlanUnchanged(confirmed, shown, await observeDisks(context, 'last'));
  const plan = requireRecoveryPlanUnchanged(confirmed, shown, disks);
  let restore = await prepareRestore(context, confirmed, plan, audited);
  const latest = await recheck();
  if (!hasSameLog(plan, latest)) {
    restore = await prepareRestore(context, confirmed, latest, audited);
    await recheck();
  }
  const { reviewed, content, nodes, bumpRevision, revisions, survivors } = restore;
  return installData(
    { cluster, connections, progress, cancellation, audited, timeoutMs: options.timeoutMs },
    {
      reviewed,
      before: record,
      command: resumeRecoverCommand,
      nodes,
      bumpRevision,
      etcdVersion: context.etcd.text,
      revisions: revisionHistoryAfterRestore(revisions, content.revision, bumpRevision),
    },
    survivors,
  );
}

/** The data whose review the plan showed is used if it is still current. */
async function prepareRestore(
  context: ObservedRecovery,
  confirmed: RecoveryPlan,
  plan: RecoveryPlan,
  audited: AuditedSteps,
) {
  const { cluster, terminal, record, connections } = context;
  const { preview, survey } = context.source;
  const isCurrent =
    'reviewed' in preview &&
    hasSameLog(confirmed, plan) &&
    (await isStillCurrent(cluster, preview, linksForNodes(connections, plan.takePart)));
  const prepare = (): Promise<PreparedRecovery> =>
    plan.kind === 'salvage' ? prepareSalvage(context, plan, survey) : prepareSurvivor(context, plan);
  const prepared = isCurrent ? preview : await audited.step(`save ${chosenNode(plan)}`, prepare);
  const { reviewed, content } = prepared;
  if (!isCurrent) for (const line of formatReview(reviewed.findings)) terminal.show(line);
  const survivors = await audited.step("record the survivors' snapshots", async () => {
    await recordRecoveryGrade(cluster.state, audited.id, gradeRecovery(plan, context.source));
    const saved = await saveEverySurvivor(context, plan, prepared);
    if (saved.length > 0) await recordSurvivorSnapshots(cluster.state, audited.id, saved);
    return saved.flatMap((each) =>
      'snapshot' in each ? [{ node: each.node, sha256: each.snapshot.sha256 }] : [],
    );
  });
  const facts = await withCurrentHosts(cluster, record, connections, context.facts);
  const snapshot = { ...facts.snapshot, bytes: reviewed.data.copy.bytes, content };
  const refused = 'cannot start the recovery; no data was moved';
  return { ...planRecoveryRestore(plan, { ...facts, snapshot }, refused), reviewed, content, survivors };
}

function hasSameLog(confirmed: RecoveryPlan, now: RecoveryPlan): boolean {
  if (confirmed.kind === 'salvage' || now.kind === 'salvage') return true;
  const before = confirmed.chosen.survivor;
  const after = now.chosen.survivor;
  return before.keptIndex === after.keptIndex && before.lastTerm === after.lastTerm;
}

/** The other survivors' snapshots are optional, because their data is only moved aside. */
async function saveEverySurvivor(
  context: RecoveryContext,
  plan: RecoveryPlan,
  chosen: PreparedRecovery,
): Promise<SurvivorSnapshot[]> {
  const saved: SurvivorSnapshot[] =
    plan.kind === 'recover' ? [{ node: chosenNode(plan), snapshot: chosen.original }] : [];
  for (const survivor of savedSurvivors(plan)) {
    const { node } = survivor;
    if (saved.some((each) => each.node === node)) continue;
    try {
      const [store] = await runOnAllAgents(linksForNodes(context.connections, [node]), (link) =>
        link.call('snapshot.available', {}),
      );
      // The restored data needs as much space again.
      if ((store?.freeBytes ?? 0) < 2 * (chosen.original.bytes + restoreReserveBytes))
        saved.push({ node, problem: 'its host has too little disk space' });
      else saved.push({ node, snapshot: (await saveOnHost(context, survivor)).snapshot });
    } catch (error) {
      if (!(error instanceof Failure) || error.parts.exit === 'interrupted') throw error;
      saved.push({ node, problem: error.parts.cause ?? error.parts.what });
    }
  }
  return saved;
}
