/** Restores a cluster from a snapshot file, replacing its current data. */

import { type AuthSettings, effectiveQuota, readStoredAuth } from '@etcd-agent/etcd';
import type { SnapshotContent } from '@etcd-agent/protocol';
import { coordinator } from '../../../base/advice/coordinator.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { expectedAuth } from '../../../cluster/auth/auth-drift.js';
import type { KnownAuth } from '../../../cluster/auth/plan/authentication.js';
import type { Reached } from '../../../cluster/link/connect.js';
import {
  readLostCluster,
  requireBootstrappedRecord,
  wantedNodes,
} from '../../../cluster/record/finished-record.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { openCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { loggedActions } from '../../../store/audit/logged-actions.js';
import { readLogin } from '../../../store/ca/etcd-login-file.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import { isTooOldFor, readSnapshot, refuseNewerSnapshot } from '../../backup/snapshots/snapshot-file.js';
import { rehearse } from '../../rehearsal/rehearse.js';
import type { Change, Outline, Scope, Steps } from '../../runner/change.js';
import type { LockReport } from '../locks/plan/lock-report.js';
import { reviewLocks } from '../locks/review-locks.js';
import { linksOf, observeForRestore, observeOrigin } from './observe.js';
import { authWarnings, requireLoginUser } from './plan/authentication.js';
import type { RestoreEtcd } from './plan/choose-etcd.js';
import type { RestoreFacts, RestorePlan } from './plan/plan-restore.js';
import { requireRestorable } from './plan/plan-restore.js';
import type { StartedWith } from './plan/rerun.js';
import { revisionsAfter, stopWatchersFirst } from './plan/revisions.js';
import { editRecord, type RestorableFile, withEdits } from './restorable-file.js';
import { recordAuth, restoreCluster } from './restore-cluster.js';
import { observeRestoreEtcd, savePreviousEtcd } from './restore-etcd.js';
import type { OperationResult } from './run-operation.js';
import { auditOperation, restoreCommand } from './run-operation.js';
import { resendWhereMissing, sendAndTest } from './send-and-test.js';

export interface FileRestore extends Pick<StartedWith, 'alias' | 'pinnedAlias'> {
  readonly file: RestorableFile;
  readonly without: readonly string[];
  readonly bumpRevision: number | undefined;
  readonly skipHashCheck: boolean;
  /** Restores Patroni's keys unchanged. */
  readonly exact?: boolean;
  readonly timeoutMs: number;
}

export interface ObservedRestore {
  readonly cluster: Cluster;
  readonly record: ClusterRecord;
  readonly reached: Reached;
  readonly etcd: RestoreEtcd;
  readonly facts: RestoreFacts;
  readonly auth: { readonly before: KnownAuth | undefined; readonly snapshot: AuthSettings };
  readonly tested: {
    /** The snapshot as it is restored, including any edits. */
    readonly file: RestorableFile;
    readonly content: SnapshotContent;
    readonly locks: LockReport;
  } & Pick<RestorePlan, 'losses' | 'warnings'>;
}

const refused = 'cannot start the restore';

export class RestoreChange implements Change<ObservedRestore, RestorePlan, OperationResult> {
  readonly action = loggedActions.restore;
  readonly interruptsMembers = true;
  readonly excludesMaintenance = true;
  readonly duringAdoption = 'refused';
  readonly audit: (result: OperationResult) => ReturnType<typeof auditOperation> = auditOperation;
  /** The cached result of the test restore, which is too slow to repeat when the plan is recomputed. */
  private tested: ObservedRestore['tested'] | undefined;

  constructor(
    private readonly context: CommandContext,
    private readonly request: FileRestore,
  ) {}

  async observe(scope: Scope): Promise<ObservedRestore> {
    const { stateDir, progress } = this.context;
    const { file, without, bumpRevision, skipHashCheck, exact = false } = this.request;
    const cluster = await openCluster(stateDir);
    const record = await restorableRecord(cluster);
    const reached = await scope.agents(cluster, cluster.nodeAddresses);
    const nodes = wantedNodes(cluster.nodeAddresses, record)
      .map(({ name }) => name)
      .filter((name) => !without.includes(name));
    const links = linksOf(reached, nodes);
    const etcd = await observeRestoreEtcd(cluster, record, links, progress);
    refuseSnapshotVersion(file, etcd);
    const observeFacts = async (): Promise<RestoreFacts> => ({
      ...(await observeForRestore(cluster, record, reached, etcd.version)),
      without,
      bumpRevision,
      allowNoChecksum: skipHashCheck,
      switchesTo: etcd.change?.to.version,
      quotaBytes: effectiveQuota(cluster.topology.etcd),
      snapshot: { ...file, content: this.tested && originalContent(this.tested) },
    });
    if (this.tested === undefined) {
      requireRestorable(await progress.phase('Inspect the nodes', observeFacts), refused);
      const { locks, edited } = await progress.phase('Compare the leased keys', () =>
        reviewLocks(cluster, file, exact),
      );
      const sent = withEdits(file, edited);
      const content = await progress.phase(`Send the snapshot to ${nodes.join(', ')} and test it`, (report) =>
        sendAndTest(sent, links, report, etcd.change?.program),
      );
      const origin = await progress.phase('Compare the snapshot with the cluster', () =>
        observeOrigin(cluster, sent, content),
      );
      this.tested = { file: sent, content, locks, ...origin };
    } else await resendWhereMissing(this.tested.file, links, progress);
    const [facts, before, snapshot] = await Promise.all([
      observeFacts(),
      expectedAuth(cluster, record),
      readSnapshot(file.path, readStoredAuth),
    ]);
    if (cluster.topology.etcd.clientCertificates !== undefined)
      requireLoginUser(snapshot, (await readLogin(cluster.state))?.name);
    return { cluster, record, reached, etcd, facts, auth: { before, snapshot }, tested: this.tested };
  }

  plan({ facts, tested, auth, etcd }: ObservedRestore): RestorePlan {
    const plan = requireRestorable(facts, refused);
    return {
      ...plan,
      losses: [...plan.losses, ...tested.losses],
      warnings: [
        ...plan.warnings,
        ...tested.warnings,
        ...authWarnings(auth.before, auth.snapshot, etcd.version),
      ],
    };
  }

  outline(
    { nodes, steps, losses, goesBack }: RestorePlan,
    { cluster, record, etcd }: ObservedRestore,
  ): Outline {
    const { name } = cluster.topology;
    const { clusterId, generation } = record;
    const question = `${goesBack ? stopWatchersFirst : ''}This replaces all data in ${name} with the snapshot, using etcd ${etcd.version.text}.`;
    return {
      nodes,
      steps,
      before: {
        clusterId,
        generation,
        losses,
        snapshot: this.request.file.sha256,
        alias: this.request.alias,
        pinnedAlias: this.request.pinnedAlias,
        exact: this.request.exact,
        restoredRevision: this.request.file.backend.revision,
      },
      resume: restoreCommand,
      confirmation: { question, name },
    };
  }

  async rehearse(
    { nodes }: RestorePlan,
    { cluster: { topology }, reached, etcd }: ObservedRestore,
  ): Promise<string[]> {
    if (etcd.change === undefined) return [];
    const { program } = etcd.change;
    return rehearse(this.context, { reached, nodes, topology, program, replacesData: true });
  }

  async execute(
    { nodes, bumpRevision }: RestorePlan,
    observed: ObservedRestore,
    audited: Steps,
  ): Promise<OperationResult> {
    const { cluster, record, reached, etcd, facts, tested } = observed;
    const { timeoutMs } = this.request;
    const { file } = tested;
    const { id } = audited;
    const { change } = etcd;
    if (change !== undefined)
      await audited.step('record the installed etcd version', () =>
        savePreviousEtcd(cluster.state, id, change.from),
      );
    await recordAuth(cluster, observed.auth.before, audited);
    const snapshot = { sha256: file.sha256, bytes: file.bytes, bumpRevision };
    return restoreCluster(
      { cluster, reached, progress: this.context.progress, audited, timeoutMs },
      {
        before: record,
        etcdVersion: etcd.version.text,
        switchTo: change?.to,
        edited: editRecord(file, tested.locks),
        revisions: revisionsAfter(facts.revisions, tested.content.revision, bumpRevision),
        operation: { kind: 'restore', id, command: restoreCommand, nodes: [...nodes], snapshot },
      },
    );
  }
}

/**
 * Reads the cluster record. Throws Failure if any operation other than an address change is in progress. A failed
 * address change can leave the cluster with no usable data, so a restore must remain possible. A cluster that is being
 * rebuilt is restored before its bootstrap completes.
 */
export async function restorableRecord(cluster: Cluster): Promise<ClusterRecord> {
  const record = await readClusterRecord(cluster.state);
  if (
    record !== undefined &&
    record.resetting === undefined &&
    (await readLostCluster(cluster.state)) !== undefined
  )
    return record;
  return record?.readdressing === undefined ? requireBootstrappedRecord(cluster) : record;
}

/** The plan counts the lost writes from the snapshot's own revision, not from the one that an edit adds. */
function originalContent({ file, content }: ObservedRestore['tested']): SnapshotContent {
  return file.overlay === undefined ? content : { ...content, revision: file.backend.revision };
}

function refuseSnapshotVersion(file: RestorableFile, { version, change }: RestoreEtcd): void {
  if (change !== undefined && isTooOldFor(file.backend, version))
    throw new Failure({
      exit: 'refused',
      what: `${file.path} was written by a newer etcd than ${version.text}, the version specified in the topology`,
      cause:
        'downgrading etcd requires a snapshot from before the upgrade; to keep the newer etcd, set it in etcd.install and apply the topology',
      next: `${coordinator()} snapshot list`,
    });
  refuseNewerSnapshot(file, version);
}
