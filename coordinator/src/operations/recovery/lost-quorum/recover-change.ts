/** Rebuilds a cluster from one survivor after a majority of the members have lost their data. */

import type { CommandContext } from '../../../base/context.js';
import { oldestInstalledVersion } from '../../../cluster/agents/etcd-versions.js';
import { refuseApparentQuorumLoss } from '../../../cluster/members/plan/tls-failure.js';
import { desiredNodes, requireBootstrappedRecord } from '../../../cluster/record/bootstrapped-record.js';
import { nodeAddressOf, openCluster } from '../../../cluster/record/open-cluster.js';
import { resumeRecoverCommand } from '../../../cluster/record/unfinished-restore.js';
import { loggedActions } from '../../../store/audit/logged-actions.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { SavedSnapshot } from '../../backup/snapshots/save-snapshot.js';
import type { Change } from '../../runner/change.js';
import { observeForRestore } from '../from-snapshot/observe.js';
import type { RestoreFacts } from '../from-snapshot/plan/plan-restore.js';
import { stopWatchersWarning } from '../from-snapshot/plan/revisions.js';
import type { ClusterOperationResult } from '../from-snapshot/run-operation.js';
import { operationAuditDetails } from '../from-snapshot/run-operation.js';
import { describeDataLoss } from './plan/data-loss.js';
import type { RecoveryInputs } from './plan/inputs.js';
import type { QuorumRecoveryPlan } from './plan/plan-recover.js';
import { planQuorumRecovery } from './plan/plan-recover.js';
import type { RecoveryReport } from './plan/refuse-recovery.js';
import { requireRecoveryPlanUnchanged, requireRecoveryReport } from './plan/refuse-recovery.js';
import { describeRecoverySteps } from './plan/steps.js';
import type { RecoveryContext } from './run-recovery.js';
import {
  observeDisks,
  planRecoveryRestore,
  restoreFromSurvivor,
  saveSurvivorSnapshots,
} from './run-recovery.js';

interface Observed extends RecoveryContext {
  /**
   * The cluster state that the plan is based on. Later observations are used only to validate the plan, because
   * replanning could pick a different member if two survivors are equally up to date.
   */
  readonly shown: RecoveryInputs;
  readonly disks: RecoveryInputs;
  readonly facts: RestoreFacts;
}

const reasons = {
  start: 'a majority of members still have their data',
  silent: 'some nodes are unreachable',
  noData: 'no node has data',
};

export function recoverChange(
  { stateDir, progress }: CommandContext,
  options: RecoveryContext['options'],
): Change<Observed, RecoveryReport, ClusterOperationResult & { readonly saved: readonly SavedSnapshot[] }> {
  let shown: RecoveryInputs | undefined;
  return {
    action: loggedActions.recover,
    // The outage was not planned, and a repair must never wait for maintenance.
    interruptsMembers: false,
    affectsDependents: true,
    excludesMaintenance: false,
    duringAdoption: 'refused',
    async observe(scope) {
      const cluster = await openCluster(stateDir);
      for (const node of options.giveUp) nodeAddressOf(cluster, node, 'recover --without');
      if (options.from !== undefined) nodeAddressOf(cluster, options.from, 'recover --from');
      const record = await requireBootstrappedRecord(cluster);
      const connections = await scope.agents(cluster, cluster.nodeAddresses);
      const nodes = desiredNodes(cluster.nodeAddresses, record).map(({ name }) => name);
      const etcd = await oldestInstalledVersion(connections, nodes, record);
      const work = { cluster, progress, record, connections, etcd, options };
      const [disks, facts] = await Promise.all([
        observeDisks(work),
        observeForRestore(cluster, record, connections, etcd),
      ]);
      shown ??= disks;
      return { ...work, shown, disks, facts };
    },
    plan(observed) {
      refuseApparentQuorumLoss(observed.disks.contacts ?? [], options.giveUp);
      const plan = requireRecoveryReport(observed.cluster.topology.name, planQuorumRecovery(observed.shown));
      if (plan.kind === 'recover')
        planRecoveryRestore(requireRecoveryPlanUnchanged(plan, observed.disks), observed.facts);
      return plan;
    },
    outline(plan, { cluster, record, facts }) {
      if (plan.kind !== 'recover') return { steps: [], refusal: reasons[plan.kind] };
      const question = `${facts.canBump ? '' : stopWatchersWarning}This creates a new cluster from the data on ${plan.chosen.survivor.node}.`;
      return {
        nodes: plan.takePart,
        steps: describeRecoverySteps(plan),
        before: beforeOf(record, plan),
        resume: resumeRecoverCommand,
        confirmation: { question, name: cluster.topology.name },
      };
    },
    async execute(plan, work, audited) {
      if (plan.kind !== 'recover') throw new RangeError(`a plan of kind ${plan.kind} has no steps`);
      const { saved, file } = await saveSurvivorSnapshots(work, plan, audited);
      return { ...(await restoreFromSurvivor(work, plan, audited, file)), saved };
    },
    audit: operationAuditDetails,
  };
}

function beforeOf({ clusterId, generation }: ClusterRecord, plan: QuorumRecoveryPlan) {
  const survivors = plan.candidates.map(({ survivor: { node, committed, revision } }) => ({
    node,
    committed,
    revision,
  }));
  const { chosen, givenUp } = plan;
  return {
    clusterId,
    generation,
    survivors,
    chosen: chosen.survivor.node,
    losses: describeDataLoss(chosen),
    givenUp,
  };
}
