/**
 * Upgrades etcd on all members. The new version comes either from the file specified in the topology or from the
 * package installed on the hosts.
 */

import { minorOf } from '@etcd-agent/etcd';
import type { CommandContext } from '../../../base/context.js';
import { refuseSharedPort } from '../../../cluster/agents/plan/versions.js';
import { openMaintenanceContext } from '../../../cluster/record/open-maintenance.js';
import { publishSpecs, publishSpecsToAll } from '../../../cluster/specs/publish-specs.js';
import { loggedActions } from '../../../store/audit/logged-actions.js';
import { formatFindings } from '../../backup/snapshots/snapshot-defects.js';
import {
  resolveSnapshotDestination,
  type TakeSnapshotRequest,
  takeSnapshot,
  verifyTakenSnapshot,
} from '../../backup/snapshots/take-snapshot.js';
import { rehearseTopology } from '../../rehearsal/rehearse.js';
import { downtimeWarning } from '../../rolling/plan/check-restarts.js';
import { type Canary, restartMembers } from '../../rolling/restart-members.js';
import type { AuditedSteps, Change } from '../../runner/change.js';
import { disableDowngrade, enableDowngrade } from './downgrade.js';
import { observeUpgrade, readUpgradeMembers, type UpgradeObservation } from './observe.js';
import {
  describeUpgradeStep,
  isDowngrade,
  planUpgrade,
  type UpgradePlan,
  type UpgradeStep,
} from './plan/plan-upgrade.js';
import { checkUpgradePreconditions } from './plan/preconditions.js';
import type { UpgradeTarget } from './plan/upgrade-facts.js';
import { shortenRaftLogs } from './shorten-raft-logs.js';

export interface UpgradeRequest {
  readonly canary: Canary | undefined;
  readonly snapshot: TakeSnapshotRequest;
  readonly disconnectClients: boolean;
  /** The command to resume an interrupted upgrade. */
  readonly resume: string;
}

export function upgradeChange(
  context: CommandContext,
  request: UpgradeRequest,
): Change<UpgradeObservation, UpgradePlan, void> {
  let known: UpgradeTarget | undefined;
  return {
    action: loggedActions.upgrade,
    interruptsMembers: true,
    patroniCheck: 'own',
    excludesMaintenance: true,
    respectsDrain: true,
    duringAdoption: 'refused',
    async observe(scope) {
      const observed = await observeUpgrade(context, scope, request.snapshot.file, known);
      known = observed.target;
      return observed;
    },
    plan(observed) {
      const plan = planUpgrade(observed, request.canary, request.disconnectClients);
      if (plan.members.length > 0)
        refuseSharedPort(observed.maintenance.nodeAddresses, [observed.target.version.text]);
      return plan;
    },
    outline({ members, steps }, { maintenance: { cluster, nodeAddresses }, target }) {
      const nodes = members.map(({ node }) => node);
      const downgrade = isDowngrade(members, target) ? 'This is a downgrade. ' : '';
      const question = `${downtimeWarning(nodeAddresses)}${downgrade}Restart ${nodes.join(', ')} in cluster ${cluster.topology.name} with etcd ${target.version.text}?`;
      return {
        nodes,
        steps: steps.map((step) => describeUpgradeStep(step, target)),
        confirmation: nodes.length === 0 ? undefined : { question },
        before: Object.fromEntries(members.map(({ node, running }) => [node, running.text])),
        resume: request.resume,
      };
    },
    async rehearse({ members, steps, warnings }, { maintenance: { cluster }, connections, target }) {
      if (members.length === 0) return [];
      if (steps.some(({ kind }) => kind === 'snapshot'))
        await resolveSnapshotDestination(cluster, request.snapshot);
      const nodes = members.map(({ node }) => node);
      const rehearsed = await rehearseTopology(context, {
        connections,
        topology: cluster.topology,
        nodes,
        program: target.sha256,
      });
      return [...warnings, ...rehearsed];
    },
    async execute({ members, steps, patroniSteps }, observed, operation) {
      const { downgradeTarget, target } = observed;
      // Cancel any downgrade left over from an earlier run. This step is not in the plan, because etcd may leave
      // downgrade mode on its own at any time.
      if (members.length > 0 && downgradeTarget !== undefined && downgradeTarget !== minorOf(target.version))
        await executeStep(context, request, observed, operation, { kind: 'cancelDowngrade' });
      for (const step of steps) await executeStep(context, request, observed, operation, step);
      for (const step of patroniSteps) context.terminal.show(`now, for Patroni: ${step}`);
    },
  };
}

async function executeStep(
  context: CommandContext,
  { snapshot, resume }: UpgradeRequest,
  observed: UpgradeObservation,
  operation: AuditedSteps,
  step: UpgradeStep,
): Promise<unknown> {
  const { progress } = context;
  const { connections, target } = observed;
  // Reload the cluster record, because earlier steps may have updated it.
  const maintenance = await openMaintenanceContext(context.stateDir);
  const { cluster, record } = maintenance;
  const audited = (act: () => Promise<unknown>) => operation.step(describeUpgradeStep(step, target), act);
  switch (step.kind) {
    case 'enableDowngrade': {
      const minor = minorOf(target.version);
      return audited(() =>
        progress.phase(`Convert the data to the etcd ${minor} format`, () =>
          enableDowngrade(maintenance, minor, resume),
        ),
      );
    }
    case 'cancelDowngrade':
      return audited(() => disableDowngrade(maintenance));
    case 'snapshot':
      return audited(async () => {
        const saved = await verifyTakenSnapshot(
          cluster,
          await takeSnapshot(cluster, snapshot, progress),
          progress,
        );
        context.terminal.show(`the data from before the upgrade is saved in ${saved.file}`);
        for (const line of formatFindings(saved.file, saved)) context.terminal.show(line);
        return saved;
      });
    case 'shortenLogs':
      await shortenRaftLogs(context, { maintenance, connections, operation, resume });
      return checkUpgradePreconditions({ ...observed, ...(await readUpgradeMembers(observed)) });
    case 'record':
      // Every member runs the target by now, so a member that misses one status request must not keep the old version recorded.
      return audited(() =>
        publishSpecs(cluster, { ...record, etcdVersion: target.version.text }, connections),
      );
    case 'start':
    case 'restart':
      await operation.step('update the agents', () => publishSpecsToAll(cluster, record, connections));
      return restartMembers(context, {
        maintenance,
        connections,
        operation,
        nodes: step.nodes,
        repairs: step.kind === 'start' ? step.nodes : [],
        canary: step.canary,
        resume: () => resume,
        program: target.sha256,
      });
  }
}
