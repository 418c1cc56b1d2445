/** Moves the data of another cluster into this one: a snapshot of the source, an ordinary restore and a comparison. */

import type { PatroniSearch } from '@etcd-agent/etcd';
import { systemClock, type UnnamedFile } from '@etcd-agent/platform';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { type Warning, warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { durationText } from '../../../base/durations.js';
import { authenticationOf } from '../../../cluster/patroni/observe-patroni.js';
import { etcdSetupOf } from '../../../cluster/patroni/plan/facts.js';
import { openMaintenanceContext } from '../../../cluster/record/open-maintenance.js';
import { loggedActions } from '../../../store/audit/logged-actions.js';
import { saveMigration } from '../../../store/state/migration-record.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import { removeOldFormatDownloads } from '../../backup/old-formats.js';
import { refuseDamagedDatabase } from '../../backup/snapshots/snapshot-defects.js';
import type { OpenSnapshot } from '../../recovery/from-snapshot/pipeline/open-snapshot.js';
import { openSnapshotFile } from '../../recovery/from-snapshot/pipeline/open-snapshot.js';
import type { RestorePlan } from '../../recovery/from-snapshot/plan/plan-restore.js';
import { reviewWarnings } from '../../recovery/from-snapshot/plan/review-findings.js';
import { RestoreChange, type RestoreObservation } from '../../recovery/from-snapshot/restore-change.js';
import type { AuditedSteps, Change, ChangeOutline, ResourceScope } from '../../runner/change.js';
import type { ForeignConnection } from '../connect/connection.js';
import {
  auditMigration,
  finishMigration,
  finishMigrationSteps,
  type MigrationResult,
} from './finish-migration.js';
import { sourcePatroniWarnings } from './plan/move-patroni.js';
import {
  type CertificateReuse,
  checkReplacedPatroni,
  checkV2Keys,
  keyCountText,
  type MigrationSourceChanges,
  type MigrationSourceFacts,
  type MigrationTargetFacts,
  requireMigratable,
  requireNoAuthLockout,
  requireWritesStopped,
} from './plan/plan-migration.js';
import {
  changesSinceRevision,
  downloadSourceSnapshot,
  observeMigrationSource,
  searchSourcePatroni,
} from './source.js';
import { agentsWithoutCertificate, observeMigrationTarget, testSourceCertificates } from './target.js';

export interface MigrateRequest {
  readonly source: ForeignConnection;
  readonly replace: boolean;
  readonly discardV2?: boolean;
  /** Accepts the restore's risks to the target's applications. */
  readonly force?: boolean;
  /** A dry run only warns about writers, so that it can be used before the applications are stopped. */
  readonly dryRun: boolean;
  /** How long the source must be free of writes before the snapshot. */
  readonly settleMs: number;
  readonly timeoutMs: number;
}

export interface ObservedMigration {
  readonly source: MigrationSourceFacts;
  readonly target: MigrationTargetFacts;
  readonly changes: MigrationSourceChanges;
  readonly patroni: PatroniSearch;
  readonly certificates: CertificateReuse;
  readonly withoutCertificate: readonly string[];
  readonly restore: RestoreObservation;
}

/** Call `close` after the run. */
export class MigrateChange implements Change<ObservedMigration, RestorePlan, MigrationResult> {
  readonly action = loggedActions.migrate;
  readonly interruptsMembers = true;
  readonly patroniCheck = 'own';
  readonly excludesMaintenance = true;
  readonly duringAdoption = 'refused';
  readonly audit = auditMigration;
  private download: Pick<UnnamedFile, 'path' | 'close'> | undefined;
  /** The snapshot is taken once. `since` is the source's revision when the check for writers began. */
  private taken: { snapshot: OpenSnapshot; change: RestoreChange; since: string } | undefined;

  constructor(
    private readonly context: CommandContext,
    private readonly request: MigrateRequest,
  ) {}

  async observe(scope: ResourceScope): Promise<ObservedMigration> {
    const { source: connection, replace, discardV2 = false, dryRun } = this.request;
    const maintenance = await openMaintenanceContext(this.context.stateDir);
    const source = await observeMigrationSource(connection, maintenance.cluster, maintenance.record);
    const target = await observeMigrationTarget(maintenance);
    requireMigratable(source, target, replace, dryRun);
    checkV2Keys(source, discardV2);
    this.taken ??= await this.takeSnapshot(maintenance.cluster.state, source.revision);
    const restore = await this.taken.change.observe(scope);
    return {
      source,
      target,
      restore,
      certificates: await testSourceCertificates(connection, maintenance),
      withoutCertificate: restore.auth.after.enabled
        ? await agentsWithoutCertificate(restore.connections)
        : [],
      changes: await changesSinceRevision(connection, this.taken.since),
      patroni: await searchSourcePatroni(connection),
    };
  }

  plan({ source, target, changes, patroni, restore, withoutCertificate }: ObservedMigration): RestorePlan {
    const { dryRun, discardV2 = false, force = false } = this.request;
    if (!dryRun) requireWritesStopped(changes, patroni);
    requireNoAuthLockout(restore.auth.after, restore.etcd.version, withoutCertificate, source);
    // Omit the restore's warning that the snapshot is from another cluster.
    const plan = this.taken!.change.plan({ ...restore, tested: { ...restore.tested, warnings: [] } });
    const { findings } = restore.tested.reviewed;
    const replacedPatroni = findings.locks.patroni
      .filter(
        ({ currentLeader, restoredLeader }) => currentLeader !== null && currentLeader !== restoredLeader,
      )
      .map(({ prefix }) => prefix);
    const targetSetup = etcdSetupOf(restore.cluster.topology, {
      versions: [restore.etcd.version],
      authentication: authenticationOf(restore.auth.after),
    });
    const writers =
      changes.kind === 'writing'
        ? [
            warning(
              'existing',
              `clients are writing to the source (${changes.evidence}); stop them before you migrate`,
            ),
          ]
        : [];
    return {
      ...plan,
      losses:
        target.keys === 0
          ? []
          : [`${target.name} has ${keyCountText(target.keys)}, which will be moved aside`],
      warnings: [
        ...sourcePatroniWarnings(patroni, targetSetup),
        ...writers,
        ...checkV2Keys(source, discardV2),
        ...plan.warnings,
        ...reviewWarnings(findings),
        ...checkReplacedPatroni(replacedPatroni, force || dryRun),
      ],
      steps: [...plan.steps, ...finishMigrationSteps],
    };
  }

  outline(plan: RestorePlan, { source, target, restore }: ObservedMigration): ChangeOutline {
    const outline = this.taken!.change.outline(plan, restore);
    const question = `This replaces all data in ${target.name} with the data of cluster ${source.clusterId} at ${source.endpoint}.`;
    return {
      ...outline,
      before: { ...outline.before, source: source.endpoint, sourceClusterId: source.clusterId },
      confirmation: { question, name: target.name },
    };
  }

  rehearse(plan: RestorePlan, { restore }: ObservedMigration): Promise<readonly Warning[]> {
    return this.taken!.change.rehearse(plan, restore);
  }

  async execute(
    plan: RestorePlan,
    { source, restore }: ObservedMigration,
    audited: AuditedSteps,
  ): Promise<MigrationResult> {
    const { snapshot, change } = this.taken!;
    const migration = {
      operation: audited.id,
      sourceClusterId: source.clusterId,
      revision: snapshot.backend.revision,
      bumpRevision: plan.bumpRevision,
      auth: restore.auth.after,
    };
    await audited.step('record the migration', () => saveMigration(restore.cluster.state, migration));
    const restored = await change.execute(plan, restore, audited);
    return finishMigration(this.context, this.request.source, { migration, restored }, audited);
  }

  /** Removes the local snapshot. A resumed migration uses the copies on the nodes. */
  async close(): Promise<void> {
    await this.download?.close();
  }

  private async takeSnapshot(state: StateDir, since: string) {
    const { progress } = this.context;
    const { source, dryRun, force = false, settleMs, timeoutMs } = this.request;
    await progress.phase(`Watch the source for writes for ${durationText(settleMs)}`, async () => {
      await systemClock.sleep(settleMs);
      if (!dryRun)
        requireWritesStopped(await changesSinceRevision(source, since), await searchSourcePatroni(source));
    });
    await removeOldFormatDownloads(state, 'migrate');
    const snapshot = await progress.phase('Save a snapshot of the source', async (report) => {
      this.download = await downloadSourceSnapshot(source, state, report);
      return openSnapshotFile(this.download.path, "the source's snapshot");
    });
    refuseDamagedDatabase(
      { name: "the source's database", defect: snapshot.defect },
      `or save a snapshot with etcdctl, then: ${coordinator()} restore FILE --skip-hash-check`,
      'replace the damaged member of the source cluster, then run the same command again',
    );
    const restore = {
      snapshot,
      without: [],
      bumpRevision: undefined,
      skipHashCheck: false,
      // The source has stopped writing, so its applications lose nothing and their keys must stay identical.
      exact: true,
      force,
      dryRun,
      timeoutMs,
    };
    return { snapshot, since, change: new RestoreChange(this.context, restore) };
  }
}
