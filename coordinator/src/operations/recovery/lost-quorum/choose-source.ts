/** Chooses and prepares the data of a recovery before the confirmation. If one source fails, it tries the other. */

import { salvage } from '@etcd-agent/etcd';
import { historyIdOf } from '@etcd-agent/protocol';
import { type Warning, warning, warningText } from '../../../base/advice/warning.js';
import { Failure } from '../../../base/failure.js';
import { describeUnreadBackups, findUnreadBackups } from '../../../cluster/agents/available-snapshots.js';
import { servesV2Keys } from '../../../cluster/status/security/v2-usage.js';
import { type HostSurvey, surveyHosts } from '../../backup/salvage/survey-hosts.js';
import { linksForNodes } from '../from-snapshot/observe.js';
import { forecastDiskSpace } from '../from-snapshot/pipeline/working-copies.js';
import type { RestoreFacts } from '../from-snapshot/plan/plan-restore.js';
import { findFork } from './find-fork.js';
import type { RecoveryContext } from './observe.js';
import type { RecoveryInputs } from './plan/inputs.js';
import {
  planQuorumRecovery,
  type QuorumRecoveryDecision,
  type QuorumRecoveryPlan,
  type RecoveryPlan,
} from './plan/plan-recover.js';
import {
  logWarnings,
  needsSurvey,
  planRecoverySource,
  type SalvageInputs,
  withSurveyedIndex,
} from './plan/plan-source.js';
import { planRecoveryRestore, type RecoveryReport, requireRecoveryReport } from './plan/refuse-recovery.js';
import { chosenNode } from './plan/steps.js';
import { logCatchUpMethod } from './plan/survivors.js';
import { type PreparedRecovery, prepareSalvage, prepareSurvivor } from './prepare-data.js';

/** The chosen data, or the reason why it can be reviewed only after the confirmation. */
export type RecoveryPreview = PreparedRecovery | { readonly unreadable: string; readonly hasFailed?: true };

export interface RecoverySource {
  readonly plan: RecoveryReport;
  readonly preview: RecoveryPreview;
  readonly survey?: HostSurvey | undefined;
  /** A sentence on the disk space that will remain. */
  readonly remaining?: string | undefined;
  /** Reasons why data on the hosts is not used, and the consequences of a full disk. */
  readonly warnings: readonly Warning[];
  /** The nodes whose stored backups could not be read. */
  readonly unreadBackups?: readonly string[];
  /** Whether the cluster has keys of the v2 API, which no source has. Null if no member can say. */
  readonly hasV2Keys?: boolean | null;
}

export async function chooseSource(
  context: RecoveryContext,
  disks: RecoveryInputs,
  facts: RestoreFacts,
): Promise<RecoverySource> {
  const [source, unread, hasV2Keys] = await Promise.all([
    chooseReadableSource(context, disks, facts),
    findUnreadBackups(context.cluster.topology, context.connections.links),
    servesV2Keys(context.cluster),
  ]);
  const others = source.warnings.filter(
    (line) => !unread.some(({ node, reason }) => warningText(line) === `${node}: ${reason}`),
  );
  const { plan, preview } = source;
  if ('takePart' in plan && 'original' in preview) checkAfterBuilding(plan, facts, preview);
  const space =
    'takePart' in plan && 'original' in preview
      ? await forecastDiskSpace(linksForNodes(context.connections, plan.takePart), preview.original.bytes)
      : undefined;
  return {
    ...source,
    remaining: space?.remaining,
    warnings: [
      ...describeUnreadBackups(unread).map((text) => warning('unknown', text)),
      ...others,
      ...(space?.warnings ?? []).map((text) => warning('emergency', text)),
    ],
    unreadBackups: unread.map(({ node }) => node),
    hasV2Keys,
  };
}

async function chooseReadableSource(
  context: RecoveryContext,
  disks: RecoveryInputs,
  facts: RestoreFacts,
): Promise<RecoverySource> {
  const { cluster, connections, record } = context;
  const links = connections.links.filter(({ nodeAddress }) =>
    disks.nodes.some(({ name }) => name === nodeAddress.name),
  );
  const runSurvey = (): Promise<HostSurvey> => surveyHosts(context, links, historyIdOf(record));
  const prepare = (decision: QuorumRecoveryDecision, survey: HostSurvey | undefined) =>
    prepareSource(context, facts, requireRecoveryReport(cluster.topology.name, decision), survey);

  const withoutSalvage = planQuorumRecovery(disks);
  if (withoutSalvage.kind === 'start')
    return prepare({ ...withoutSalvage, fork: await findFork(context, links, disks) }, undefined);
  let survey = needsSurvey(disks, cluster.topology.snapshots?.continuous === true)
    ? await runSurvey()
    : undefined;
  let decision = survey === undefined ? withoutSalvage : planRecoverySource(disks, salvageInputsOf(survey));
  let fromSurvivor: RecoverySource | undefined;
  if (decision.kind !== 'salvage') {
    fromSurvivor = await prepare(decision, survey);
    if (!('hasFailed' in fromSurvivor.preview) || disks.from !== undefined) return fromSurvivor;
    survey ??= await runSurvey();
    decision = planRecoverySource(disks, { ...salvageInputsOf(survey), hasSurvivorFailed: true });
    if (decision.kind !== 'salvage') return fromSurvivor;
  }
  // A lack of space must not select a source that loses more writes.
  checkBeforeBuilding(decision, facts);
  try {
    return await prepare(decision, survey);
  } catch (error) {
    if (withoutSalvage.kind !== 'recover' || survey === undefined) throw error;
    const failure = `the hosts may have more writes, but the salvage failed: ${reasonOf(error)}`;
    fromSurvivor ??= await prepare(withSurveyedIndex(withoutSalvage, survey), survey);
    return { ...fromSurvivor, warnings: [...fromSurvivor.warnings, warning('emergency', failure)] };
  }
}

async function prepareSource(
  context: RecoveryContext,
  facts: RestoreFacts,
  plan: RecoveryReport,
  survey: HostSurvey | undefined,
): Promise<RecoverySource> {
  const found = { plan, survey, warnings: survey === undefined ? [] : surveyWarnings(survey) };
  if (!('takePart' in plan)) return { ...found, preview: { unreadable: 'the recovery was refused' } };
  if (plan.kind === 'recover') {
    checkBeforeBuilding(plan, facts);
    return { ...found, preview: await previewSurvivor(context, plan) };
  }
  const { salvaged, ...preview } = await prepareSalvage(context, plan, survey);
  const grade = salvage.gradeSalvage(salvaged.plan, salvaged.outcome);
  // The operator confirms the plan that worked, so a repeated salvage must not use another.
  return { ...found, plan: { ...plan, best: salvaged.plan, alternatives: [], grade }, preview };
}

/** Estimates the snapshot before anything is built, so that a refusal asks for the space of the whole recovery. */
function checkBeforeBuilding(plan: RecoveryPlan, facts: RestoreFacts): void {
  const sizeOn = (node: string) => {
    const host = facts.nodes.find(({ name }) => name === node);
    const data = plan.candidates.find(({ survivor }) => survivor.node === node)?.survivor.report.data;
    const reportedBytes = data?.kind === 'wal' && data.database.kind === 'read' ? data.database.bytes : 0;
    return (host?.kind === 'linked' ? host.work?.databaseBytes : undefined) ?? reportedBytes;
  };
  const node = chosenNode(plan);
  const bytes = plan.kind === 'recover' ? sizeOn(node) : Math.max(...plan.takePart.map(sizeOn));
  const replaysLog = plan.kind === 'recover' && logCatchUpMethod(plan.chosen.survivor) === 'replay';
  planRecoveryRestore(plan, {
    ...facts,
    snapshot: { ...facts.snapshot, bytes, builder: { node, replaysLog } },
  });
}

/**
 * Repeats the check with the real size, so that a dry run, which sends no copies, agrees with the recovery.
 * @param facts the hosts before anything was built
 */
function checkAfterBuilding(
  plan: RecoveryPlan,
  facts: RestoreFacts,
  { original, reviewed }: PreparedRecovery,
): void {
  const node = chosenNode(plan);
  const snapshot = {
    ...facts.snapshot,
    bytes: reviewed.data.copy.bytes,
    holder: original.origin === 'received' ? undefined : node,
    builder: { node, replaysLog: false },
    isEdited: reviewed.data.edited !== undefined,
  };
  planRecoveryRestore(plan, { ...facts, snapshot });
}

/** A failure must not hide the plan, from which the operator can choose another survivor. */
async function previewSurvivor(context: RecoveryContext, plan: QuorumRecoveryPlan): Promise<RecoveryPreview> {
  const { survivor } = plan.chosen;
  if (logCatchUpMethod(survivor) === 'ownEtcd')
    return { unreadable: `etcd on ${survivor.node} must first apply its raft log` };
  try {
    return await prepareSurvivor(context, plan);
  } catch (error) {
    return { unreadable: reasonOf(error), hasFailed: true };
  }
}

/** Rethrows an interruption or an unexpected error. */
function reasonOf(error: unknown): string {
  if (!(error instanceof Failure) || error.parts.exit === 'interrupted') throw error;
  const { what, where = [], cause } = error.parts;
  return [what, ...where, cause].filter(Boolean).join('; ');
}

function salvageInputsOf({ sources, hosts }: HostSurvey): SalvageInputs {
  return { sources, canReplay: hosts.every(({ canReplay }) => canReplay) };
}

function surveyWarnings(survey: HostSurvey): Warning[] {
  return [
    ...survey.skipped.map(({ node, why }) => `the files on ${node} cannot be salvaged: ${why}`),
    ...survey.hosts.flatMap(({ node, problems }) => problems.map((problem) => `${node}: ${problem}`)),
    ...logWarnings(salvageInputsOf(survey)),
  ].map((text) => warning('emergency', text));
}
