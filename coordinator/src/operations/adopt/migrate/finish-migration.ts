/** The steps of a migration that follow the restore: compare every key, and check that the source is still unchanged. */
import { connectEtcd, EtcdError } from '@etcd-agent/etcd';
import { rerunToResumeAdvice } from '../../../base/advice/retry.js';
import { coordinator, rerunCommandWithFlag } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import type { Remedy } from '../../../base/failure.js';
import { Failure } from '../../../base/failure.js';
import type { PhaseReporter } from '../../../base/progress.js';
import { confirmAuth } from '../../../cluster/auth/auth-drift.js';
import {
  type MaintenanceContext,
  openMaintenanceContext,
  pickHealthyMember,
} from '../../../cluster/record/open-maintenance.js';
import { clearMigration, type MigrationRecord } from '../../../store/state/migration-record.js';
import type { ClusterOperationResult } from '../../recovery/from-snapshot/pipeline/run-operation.js';
import type { AuditedSteps } from '../../runner/change.js';
import { openForeignClient } from '../connect/client.js';
import type { ForeignConnection } from '../connect/connection.js';
import { compareKeys, type KeyspaceComparison } from './compare-keys.js';
import { pauseBeforeStopAdvice } from './plan/move-patroni.js';
import type { CertificateReuse } from './plan/plan-migration.js';
import { changesSinceRevision, sourceReadMsMax } from './source.js';
import { testSourceCertificates } from './target.js';

export interface MigrationResult {
  readonly migration: MigrationRecord;
  readonly target: MaintenanceContext;
  /** Undefined if an earlier command finished the restore. */
  readonly restored: ClusterOperationResult | undefined;
  readonly comparison: KeyspaceComparison;
  readonly certificates: CertificateReuse;
}

export const finishMigrationSteps = [
  'compare the value, lease and revisions of every key with the source',
  'check that no client has written to the source since the snapshot',
];

export async function finishMigration(
  { stateDir, progress }: CommandContext,
  source: ForeignConnection,
  { migration, restored }: Pick<MigrationResult, 'migration' | 'restored'>,
  audited: AuditedSteps,
): Promise<MigrationResult> {
  const target = await openMaintenanceContext(stateDir);
  const { state } = target.cluster;
  const phase = <T>(title: string, run: (report: PhaseReporter) => Promise<T>) =>
    audited.step(title, () => progress.phase(title, run));
  // Resuming cannot fix these failures, so let the next run start over.
  const invalid = async (what: string, where: readonly string[]) => {
    await clearMigration(state);
    return new Failure({ exit: 'failed', what, where, ...migrationInvalidAdvice() });
  };
  const comparison = await phase('Compare every key with the source', async (report) => {
    const found = await compare(source, target, migration, report).catch(async (error: unknown) => {
      if (!(error instanceof EtcdError)) throw error;
      const what = 'cannot compare the keys';
      const where = [error.message];
      if (error.kind === 'compacted') throw await invalid(what, where);
      throw new Failure(
        { exit: 'failed', what, where, next: `${rerunToResumeAdvice} the migration` },
        { cause: error },
      );
    });
    if (found.differences === 0) return found;
    throw await invalid(
      `the target differs from the source in ${found.differences} of ${found.keys} keys`,
      found.examples,
    );
  });
  await phase('Check that the source has not changed', async () => {
    const changes = await changesSinceRevision(source, migration.revision);
    if (changes.kind === 'writing')
      throw await invalid('a client wrote to the source after the snapshot, so the target lacks that write', [
        changes.evidence,
      ]);
  });
  const certificates = await testSourceCertificates(source, target);
  await audited.step('record the migration as finished', async () => {
    // The plan listed the source's users, so `status` must not report them as an unexpected change.
    if (migration.auth.enabled) await confirmAuth(state, true);
    await clearMigration(state);
  });
  return { migration, target, restored, comparison, certificates };
}

export function auditMigration({ target: { record }, comparison: { keys } }: MigrationResult) {
  return { after: { clusterId: record.clusterId, generation: record.generation, keys } };
}

/** Reads both clusters as of the snapshot, so that leases expiring on either side do not affect the result. */
async function compare(
  source: ForeignConnection,
  { observe, credentials }: MaintenanceContext,
  { revision, bumpRevision }: MigrationRecord,
  report: PhaseReporter,
): Promise<KeyspaceComparison> {
  const { endpoint } = pickHealthyMember(await observe());
  let first = BigInt(revision) + BigInt(bumpRevision);
  if (bumpRevision > 0) {
    // etcd adds the bump to the newest stored key, which predates `revision` if a final deletion was compacted away.
    const admin = await connectEtcd({ endpoint, ...credentials, deadlineMs: sourceReadMsMax });
    const compacted = BigInt((await admin.hashKV('0').finally(() => admin.close())).compactRevision);
    if (compacted > BigInt(revision) && compacted < first) first = compacted;
  }
  const left = openForeignClient(source.endpoints[0]!, source, sourceReadMsMax);
  const right = openForeignClient(endpoint, { tls: credentials }, sourceReadMsMax);
  try {
    return await compareKeys({ reader: left, revision }, { reader: right, revision: String(first) }, report);
  } finally {
    left.close();
    right.close();
  }
}

/** The data was restored, but it does not match the source. */
function migrationInvalidAdvice(): Remedy {
  return {
    cause: 'the target now has the data of the snapshot; do not point applications at it',
    next: `${pauseBeforeStopAdvice}\nstop every writer, then: ${rerunCommandWithFlag('--replace')}\nor roll back: ${coordinator()} restore undo`,
  };
}
