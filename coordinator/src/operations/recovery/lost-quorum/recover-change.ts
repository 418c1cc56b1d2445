/** Rebuilds a cluster from the surviving data after a majority of the members have lost their data. */

import type { CommandContext } from '../../../base/context.js';
import { oldestInstalledVersion } from '../../../cluster/agents/etcd-versions.js';
import { desiredNodes } from '../../../cluster/record/bootstrapped-record.js';
import { nodeAddressOf, openCluster } from '../../../cluster/record/open-cluster.js';
import { resumeRecoverCommand } from '../../../cluster/record/unfinished-restore.js';
import { loggedActions } from '../../../store/audit/logged-actions.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { Change } from '../../runner/change.js';
import { readRecordAllowingRollback, requireDataMovedBack } from '../from-snapshot/abandon-rollback.js';
import { observeForRestore } from '../from-snapshot/observe.js';
import type { ClusterOperationResult } from '../from-snapshot/pipeline/run-operation.js';
import { operationAuditDetails } from '../from-snapshot/pipeline/run-operation.js';
import { stopWatchersWarning } from '../from-snapshot/plan/revisions.js';
import { chooseSource, type RecoverySource } from './choose-source.js';
import { observeDisks, type RecoveryContext } from './observe.js';
import type { RecoveryInputs } from './plan/inputs.js';
import type { RecoveryPlan } from './plan/plan-recover.js';
import { gradeRecovery } from './plan/recovery-grade.js';
import type { RecoveryReport } from './plan/refuse-recovery.js';
import { planRecoveryRestore, requireRecoveryPlanUnchanged } from './plan/refuse-recovery.js';
import { chosenNode, describeRecoverySteps } from './plan/steps.js';
import { type ObservedRecovery, runRecovery } from './run-recovery.js';

const reasons = {
  start: 'a majority of members still have their data',
  silent: 'some nodes are unreachable',
  noData: 'no node has data',
};

export function recoverChange(
  context: CommandContext,
  options: RecoveryContext['options'],
): Change<ObservedRecovery, RecoveryReport, ClusterOperationResult> {
  let shown: RecoveryInputs | undefined;
  let source: RecoverySource | undefined;
  return {
    action: loggedActions.recover,
    // The outage was not planned, and a repair must never wait for maintenance.
    interruptsMembers: false,
    affectsDependents: true,
    excludesMaintenance: false,
    duringAdoption: 'refused',
    async observe(scope) {
      const cluster = await openCluster(context.stateDir);
      for (const node of options.giveUp) nodeAddressOf(cluster, node, 'recover --without');
      if (options.from !== undefined) nodeAddressOf(cluster, options.from, 'recover --from');
      const record = await readRecordAllowingRollback(cluster);
      const connections = await scope.agents(cluster, cluster.nodeAddresses);
      await requireDataMovedBack(cluster, record, connections);
      const nodes = desiredNodes(cluster.nodeAddresses, record).map(({ name }) => name);
      const etcd = await oldestInstalledVersion(connections, nodes, record);
      const work = { ...context, cluster, record, connections, etcd, options };
      const [disks, facts] = await Promise.all([
        observeDisks(work, shown === undefined ? 'first' : 'afterPrompt'),
        observeForRestore(cluster, record, connections, etcd),
      ]);
      shown ??= disks;
      source ??= await chooseSource(work, shown, facts);
      return { ...work, shown, disks, facts, source };
    },
    plan: planRecovery,
    outline(plan, { cluster, record, facts, source }) {
      if (!('takePart' in plan)) return { steps: [], refusal: reasons[plan.kind] };
      const data = plan.kind === 'salvage' ? 'the salvaged data' : `the data on ${chosenNode(plan)}`;
      const question = `${facts.canBump ? '' : stopWatchersWarning}This creates a new cluster from ${data}.`;
      return {
        nodes: plan.takePart,
        steps: describeRecoverySteps(plan),
        before: { ...beforeOf(record, plan, source), exact: options.exact },
        resume: resumeRecoverCommand,
        confirmation: { question, name: cluster.topology.name },
      };
    },
    async execute(plan, work, audited) {
      if (!('takePart' in plan)) throw new RangeError(`a plan of kind ${plan.kind} has no steps`);
      return runRecovery(work, plan, audited);
    },
    audit: operationAuditDetails,
  };
}

function planRecovery({ source: { plan }, shown, disks, facts }: ObservedRecovery): RecoveryReport {
  if ('takePart' in plan) planRecoveryRestore(requireRecoveryPlanUnchanged(plan, shown, disks), facts);
  return plan;
}

function beforeOf({ clusterId, generation }: ClusterRecord, plan: RecoveryPlan, source: RecoverySource) {
  const survivors = plan.candidates.map(({ survivor: { node, committed, revision } }) => ({
    node,
    committed,
    revision,
  }));
  const { grade, caveats } = gradeRecovery(plan, source);
  return {
    clusterId,
    generation,
    survivors,
    chosen: chosenNode(plan),
    grade,
    losses: caveats,
    givenUp: plan.givenUp,
  };
}
