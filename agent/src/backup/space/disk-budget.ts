/** Applies `planDiskCleanup` to each file system. The snapshot schedule calls it, even if the topology has no snapshots. */

import {
  clusterFromSnapshotName,
  type DiskBudgetView,
  etcdReserveBytes,
  formatBytes,
  historyIdOf,
  type MemberSpec,
  type StoredSnapshot,
  snapshotReserveBytes,
} from '@etcd-agent/protocol';
import type { HealAssessment } from '../../heal/assessment.js';
import type { Healer } from '../../heal/healer.js';
import { isEtcdRunning } from '../../heal/plan/conditions.js';
import { isAnyDefragmenting } from '../../heal/plan/maintenance/maintenance-scope.js';
import type { AgentHost } from '../../host/agent-host.js';
import { deviceOf } from '../../member/data/file-systems.js';
import { findQuarantines } from '../disk-report/disk-report.js';
import type { Archiver } from '../history/archiver.js';
import type { SpaceBudget } from '../snapshots/schedule.js';
import type { Snapshots } from '../snapshots/snapshots.js';
import {
  logDiskItems,
  quarantineDiskItems,
  type RemovableDiskItem,
  snapshotDiskItems,
  TemporaryFiles,
} from './inventory.js';
import { type FreeSpaceRequirements, planDiskCleanup, totalBytes } from './plan/plan-disk.js';
import { retentionShortfall } from './plan/retention-shortfall.js';

const intervalMs = 60_000;

export class DiskBudget implements SpaceBudget {
  reclaimableBytes = 0;
  private shortRetention: DiskBudgetView['shortRetention'] = null;
  private planned = { atMs: Number.NEGATIVE_INFINITY, generation: 0, dbSizeBytes: 0 };
  private readonly temporaryFiles: TemporaryFiles;
  private readonly localFiles: TemporaryFiles;

  constructor(
    private readonly host: AgentHost,
    private readonly healer: Pick<Healer, 'lastAssessment' | 'events'>,
    private readonly snapshots: Pick<Snapshots, 'store' | 'task' | 'work' | 'finder'>,
    private readonly archiver: Pick<Archiver, 'whileStopped' | 'storedBytes'>,
  ) {
    this.temporaryFiles = new TemporaryFiles(host);
    this.localFiles = new TemporaryFiles(host);
  }

  async view(): Promise<DiskBudgetView> {
    const spec = this.healer.lastAssessment()?.spec;
    if (spec === undefined) return { shortRetention: null, kept: [] };
    const ofRepairs = await quarantineDiskItems(this.host, spec);
    const running = (await this.host.heal.journal())?.quarantines ?? [];
    const kept = (await findQuarantines(this.host, spec)).flatMap(
      ({ path, bytes }): DiskBudgetView['kept'] => {
        const retention = running.includes(path)
          ? 'protected'
          : ofRepairs.find((item) => item.path === path)?.retention;
        if (retention === undefined) return [{ path, bytes, reason: 'operator' }];
        return retention === 'protected' ? [{ path, bytes, reason: 'latestRepair' }] : [];
      },
    );
    return { shortRetention: this.shortRetention, kept };
  }

  async enforce(
    stored: readonly StoredSnapshot[],
    moment: 'idle' | 'beforeSnapshot' | 'afterSnapshot',
  ): Promise<void> {
    const assessment = this.healer.lastAssessment();
    if (assessment === undefined || this.isReserveInUse(assessment)) return;
    if (!this.beginRound(assessment, moment === 'idle')) return;
    try {
      await this.remove(await this.plan(assessment, stored, moment === 'beforeSnapshot'));
    } catch (error) {
      this.host.log.warn({ err: error }, 'cannot apply the disk budget');
    }
  }

  /** Replaces `enforce` while the snapshot directory is unavailable, because a repair may be waiting for disk space. */
  async enforceOnDataDisk(): Promise<void> {
    const assessment = this.healer.lastAssessment();
    if (assessment === undefined || this.isReserveInUse(assessment)) return;
    if (!this.beginRound(assessment, true)) return;
    await this.remove(await this.planDataDisk(assessment, await this.listLocalItems(assessment.spec)));
  }

  /** Returns false if the previous plan is recent enough. */
  private beginRound({ spec, observed }: HealAssessment, isIdle: boolean): boolean {
    const { planned } = this;
    const atMs = this.host.clock.monotonicMs();
    const isRecent = atMs - planned.atMs < intervalMs && spec.generation === planned.generation;
    if (isIdle && isRecent && planned.dbSizeBytes > 0) return false;
    // A member that has lost its data needs space for the leader's.
    const leaderBytes =
      observed.cluster.kind === 'known' ? observed.cluster.leaderDbBytes : planned.dbSizeBytes;
    const dbSizeBytes = observed.own.kind === 'answers' ? observed.own.dbSizeBytes : leaderBytes;
    this.planned = { atMs, generation: spec.generation, dbSizeBytes };
    return true;
  }

  /** Space that is taken only for a while must not cost any history. */
  private isReserveInUse(assessment: HealAssessment): boolean {
    return isMemberUsingReserve(assessment) || this.snapshots.task.current !== undefined;
  }

  private async plan(
    { spec, observed }: HealAssessment,
    stored: readonly StoredSnapshot[],
    isSnapshotStarting: boolean,
  ): Promise<RemovableDiskItem[]> {
    const { files, clock } = this.host;
    const { dbSizeBytes } = this.planned;
    const { snapshots: policy, etcd } = spec;
    const store = await this.snapshots.store();
    const isShared = (await deviceOf(files, etcd.dataDir)) === (await deviceOf(files, store.directory));
    const localItems = await this.listLocalItems(spec);

    const etcdBytes = etcdReserveBytes(dbSizeBytes);
    const needs: FreeSpaceRequirements = {
      isClusterDown: isClusterDown(observed),
      etcdBytes: isShared ? etcdBytes : 0,
      archiveBytes: policy?.continuous ? etcdBytes + policy.minFreeBytes : 0,
      snapshotBytes: policy ? snapshotReserveBytes(dbSizeBytes, policy.minFreeBytes) : 0,
      isSnapshotStarting,
    };
    const freeBytes = await files.freeBytes(store.directory);
    const scheduled = stored.filter(
      ({ name, origin }) => origin === 'scheduled' && clusterFromSnapshotName(name) === spec.cluster.name,
    );
    const snapshots = await snapshotDiskItems(
      store,
      scheduled,
      policy?.everyMs ?? Number.POSITIVE_INFINITY,
      clock.now().getTime(),
    );
    const temporary = await this.temporaryFiles.list(
      [store],
      stored.map((snapshot) => ({ store, snapshot })),
    );
    const others = [...temporary, ...(isShared ? localItems : [])];
    const isShort = freeBytes < Math.max(needs.etcdBytes, needs.snapshotBytes);
    const logs = isShort ? await logDiskItems(this.host, store, snapshots, historyIdOf(spec.cluster)) : [];
    const plan = planDiskCleanup(freeBytes, [...snapshots, ...logs, ...others], needs);
    this.reclaimableBytes = plan.reclaimableBytes;

    const logBytes = isShort ? totalBytes(logs) : this.archiver.storedBytes();
    const displaceable = others.filter(({ retention }) => retention !== 'protected');
    const space = {
      directory: store.directory,
      dbSizeBytes,
      availableBytes: freeBytes + logBytes + totalBytes([...snapshots, ...displaceable]),
      logBytesPerSnapshot: logBytes / Math.max(1, snapshots.length - 1),
    };
    this.shortRetention = policy ? retentionShortfall(policy, space) : null;
    if (isShared) return [...plan.remove];
    return [...plan.remove, ...(await this.planDataDisk({ spec, observed }, localItems))];
  }

  private async planDataDisk(
    { spec, observed }: Pick<HealAssessment, 'spec' | 'observed'>,
    localItems: readonly RemovableDiskItem[],
  ): Promise<readonly RemovableDiskItem[]> {
    return planDiskCleanup(await this.host.files.freeBytes(spec.etcd.dataDir), localItems, {
      isClusterDown: isClusterDown(observed),
      etcdBytes: etcdReserveBytes(this.planned.dbSizeBytes),
      archiveBytes: 0,
      snapshotBytes: 0,
      isSnapshotStarting: false,
    }).remove;
  }

  /** Lists the quarantines, and the working files outside the snapshot directory. */
  private async listLocalItems(spec: MemberSpec): Promise<RemovableDiskItem[]> {
    const { files } = this.host;
    const dataDevice = await deviceOf(files, spec.etcd.dataDir);
    const localItems: RemovableDiskItem[] = [];
    const { work, finder } = this.snapshots;
    const workingFiles = await this.localFiles.list(await work.local(), await finder.list('local'));
    // Deleting a WAL or a working file on a separate disk frees nothing here.
    for (const item of [...(await quarantineDiskItems(this.host, spec)), ...workingFiles])
      if ((await deviceOf(files, item.path)) === dataDevice) localItems.push(item);
      else if (item.retention === 'expired') localItems.push({ ...item, bytes: 0 });
    return localItems;
  }

  private async remove(items: readonly RemovableDiskItem[]): Promise<void> {
    const assessment = this.healer.lastAssessment();
    if (items.length === 0 || assessment === undefined || this.isReserveInUse(assessment)) return;
    await this.snapshots.task.run('freeing disk space', () => this.removeEach(items));
  }

  private async removeEach(items: readonly RemovableDiskItem[]): Promise<void> {
    for (const { kind, path, bytes, retention, remove } of items) {
      await (kind === 'log' ? this.archiver.whileStopped(remove) : remove());
      const what = kind === 'log' ? `the oldest part of ${path}` : path;
      const reason = retention === 'expired' ? 'it has expired' : 'disk space is low';
      await this.healer.events.record(
        'done',
        'diskBudget',
        `deleted ${what} (${formatBytes(bytes)}), because ${reason}`,
      );
    }
  }
}

function isClusterDown({ own, cluster }: HealAssessment['observed']): boolean {
  const isServing = own.kind === 'answers' && own.healthy;
  return !isServing && cluster.kind !== 'known';
}

function isMemberUsingReserve({ spec, observed }: HealAssessment): boolean {
  const isCopying =
    (isEtcdRunning(observed) && observed.data.busy !== '') ||
    observed.journal?.joining === true ||
    isAnyDefragmenting(observed);
  return isCopying || spec.hold !== undefined;
}
