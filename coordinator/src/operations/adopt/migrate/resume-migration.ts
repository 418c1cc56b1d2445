/** Resumes an interrupted migration: finishes its restore if necessary, and then compares the keys. */

import { refusalAdvice } from '../../../base/advice/refusals.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import { type Cluster, openCluster } from '../../../cluster/record/open-cluster.js';
import { loggedActions } from '../../../store/audit/logged-actions.js';
import { type MigrationRecord, unfinishedMigration } from '../../../store/state/migration-record.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import { removeOldFormatDownloads } from '../../backup/old-formats.js';
import { readBootstrappedRecord } from '../../recovery/from-snapshot/pipeline/record.js';
import { runClusterOperation } from '../../recovery/from-snapshot/pipeline/stages.js';
import type { Change } from '../../runner/change.js';
import {
  auditMigration,
  finishMigration,
  finishMigrationSteps,
  type MigrationResult,
} from './finish-migration.js';
import type { MigrateRequest } from './migrate-change.js';
import type { MigrationSourceFacts } from './plan/plan-migration.js';
import { observeMigrationSource } from './source.js';

interface Observed {
  readonly cluster: Cluster;
  readonly record: ClusterRecord;
  readonly connections: AgentConnections;
  readonly source: MigrationSourceFacts;
  readonly migration: MigrationRecord | undefined;
}

/** Whether the state directory has an unfinished migration from this source. */
export async function isMigrationResumable(
  { stateDir }: CommandContext,
  { source }: MigrateRequest,
): Promise<boolean> {
  const cluster = await openCluster(stateDir);
  const record = await readBootstrappedRecord(cluster.state);
  const migration = await unfinishedMigration(cluster.state, record);
  if (migration === undefined) return false;
  return migration.sourceClusterId === (await observeMigrationSource(source, cluster, record)).clusterId;
}

export function resumeMigration(
  context: CommandContext,
  { source, timeoutMs }: MigrateRequest,
): Change<Observed, MigrationRecord, MigrationResult> {
  return {
    action: loggedActions.migrate,
    interruptsMembers: true,
    patroniCheck: 'own',
    excludesMaintenance: true,
    duringAdoption: 'refused',
    async observe(scope) {
      const cluster = await openCluster(context.stateDir);
      const record = await readBootstrappedRecord(cluster.state);
      return {
        cluster,
        record,
        connections: await scope.agents(cluster, cluster.nodeAddresses),
        source: await observeMigrationSource(source, cluster, record),
        migration: await unfinishedMigration(cluster.state, record),
      };
    },
    plan({ migration, source: { clusterId } }) {
      if (migration?.sourceClusterId === clusterId) return migration;
      const what = 'another command has finished or replaced the migration';
      throw new Failure({ exit: 'refused', what, ...refusalAdvice.changedConcurrently() });
    },
    outline(_migration, { record: { underWay } }) {
      if (underWay === undefined) return { steps: finishMigrationSteps };
      const { id, nodes, command } = underWay;
      return { id, nodes, resume: command, steps: [`resume operation ${id}`, ...finishMigrationSteps] };
    },
    async execute(migration, { cluster, record, connections }, audited) {
      await removeOldFormatDownloads(cluster.state, 'migrate');
      const { progress, cancellation } = context;
      const operation = { cluster, connections, progress, cancellation, audited, timeoutMs };
      const restored =
        record.underWay === undefined ? undefined : await runClusterOperation(operation, record);
      return finishMigration(context, source, { migration, restored }, audited);
    },
    audit: auditMigration,
  };
}
