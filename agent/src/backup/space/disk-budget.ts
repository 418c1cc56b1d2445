/** Applies `planDiskCleanup` to each file system. The snapshot schedule calls it, even if the topology has no snapshots. */

import { FileError, ignoreErrors } from '@etcd-agent/platform';
import {
  type AgentMethods,
  clusterFromSnapshotName,
  type DiskBudgetView,
  etcdReserveBytes,
  Fault,
  formatBytes,
  historyIdOf,
  type MemberSpec,
  type RpcParams,
  type RpcResult,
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
import { listBaseSnapshots } from '../history/base-snapshots.js';
import type { SpaceBudget } from '../snapshots/schedule.js';
import type { Snapshots } from '../snapshots/snapshots.js';
import {
  logDiskItems,
  quarantineDiskItems,
  type RemovableDiskItem,
  snapshotDiskItems,
  workingDiskItems,
} from './inventory.js';
import { type FreeSpaceRequirements, planDiskCleanup, totalBytes } from './plan/plan-disk.js';
import { retentionShortfall } from './plan/retention-shortfall.js';

const intervalMs = 60_000;
/**
 * A forecast can underestimate the space by this much. It counts the database three times, each with up to 16 MiB that
 * bbolt has only reserved, and other files change meanwhile.
 */
const forecastErrorBytes = 96 * 1024 ** 2;

export class DiskBudget implements SpaceBudget {
  reclaimableBytes = 0;
  private shortRetention: DiskBudgetView['shortRetention'] = null;
  private planned = { atMs: Number.NEGATIVE_INFINITY, generation: 0, dbSizeBytes: 0 };

  constructor(
    private readonly host: AgentHost,
    private readonly healer: Pick<Healer, 'lastAssessment' | 'events'>,
    private readonly snapshots: Pick<Snapshots, 'scratchBytes' | 'store' | 'task' | 'work' | 'copies'>,
    private readonly archiver: Pick<Archiver, 'whileStopped' | 'storedBytes'>,
  ) {}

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
    const copies = await this.snapshots.copies.list();
    const workingCopies = copies.map(({ path, bytes, use }) => ({ path, bytes, use }));
    return { shortRetention: this.shortRetention, kept, workingCopies };
  }

  /** See `work.forecast`. The restored cluster starts a history of its own with a new snapshot. */
  async forecast({
    addedBytes,
    dbSizeBytes: restoredBytes,
  }: RpcParams<AgentMethods, 'work.forecast'>): Promise<RpcResult<AgentMethods, 'work.forecast'>> {
    const { files } = this.host;
    const { copies } = this.snapshots;
    const spec = await this.host.store.spec();
    if (spec === undefined) throw new Fault('refused', 'this node has not been configured yet');
    const freeAfter = async (path: string) =>
      (await files.freeBytes(path)) +
      (await copies.bytesOn(path, await copies.list())) +
      (await this.snapshots.scratchBytes(path));
    const remainingBytes = Math.max(0, (await freeAfter(spec.etcd.dataDir)) - addedBytes);
    const dbSizeBytes = restoredBytes || this.planned.dbSizeBytes;
    const forecastBackups = async () => {
      const store = await this.snapshots.store();
      const { needs, isShared, snapshots } = await this.inventory(spec, await store.list(), dbSizeBytes);
      const backups = [...snapshots, ...(await logDiskItems(this.host, store, snapshots, ''))];
      const quarantines = isShared ? await quarantineDiskItems(this.host, spec) : [];
      const freeBytes = isShared ? remainingBytes : await freeAfter(store.directory);
      const newestBytes = totalBytes(snapshots.filter(({ retention }) => retention === 'protected'));
      const removable = [...backups, ...quarantines].filter(({ retention }) => retention !== 'protected');
      const spareBytes = freeBytes + totalBytes(removable) - needs.snapshotBytes;
      const isReplaced = spec.snapshots !== undefined && spareBytes >= -forecastErrorBytes;
      const before = planDiskCleanup(freeBytes, [...backups, ...quarantines], {
        ...needs,
        archiveBytes: 0,
        isSnapshotStarting: true,
      });
      // The newest snapshot stays protected until a new one exists.
      const replaced = backups.map((item) => ({ ...item, retention: 'history' as const }));
      const after = planDiskCleanup(freeBytes - dbSizeBytes, [...replaced, ...quarantines], {
        ...needs,
        isSnapshotStarting: false,
      });
      const removed = [...before.remove, ...(isReplaced ? after.remove : [])];
      // A larger database needs more than the space of the snapshot that it replaces.
      const missingBytes = Math.max(0, dbSizeBytes - newestBytes) - spareBytes;
      return {
        snapshotMissingBytes: spec.snapshots ? Math.max(0, missingBytes) : 0,
        displaced: [...new Map(removed.map(({ kind, path }) => [path, { kind, path }])).values()],
      };
    };
    const outlook = await forecastBackups().catch(ignoreErrors(FileError));
    return { remainingBytes, snapshotMissingBytes: 0, displaced: [], ...outlook };
  }

  async enforce(
    stored: readonly StoredSnapshot[],
    moment: 'idle' | 'beforeSnapshot' | 'afterSnapshot',
  ): Promise<void> {
    const assessment = this.healer.lastAssessment();
    if (assessment === undefined) return;
    try {
      if (this.isReserveInUse(assessment)) return await this.removeLeftoversForEtcd(assessment);
      if (!this.beginRound(assessment, moment === 'idle')) return;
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

  /** A rejoin or a defragmentation must not cost any history, but may need the space of a leftover. */
  private async removeLeftoversForEtcd({ spec }: HealAssessment): Promise<void> {
    if (this.snapshots.task.current !== undefined) return;
    if ((await this.host.files.freeBytes(spec.etcd.dataDir)) >= etcdReserveBytes(this.planned.dbSizeBytes))
      return;
    const copies = workingDiskItems(await this.snapshots.copies.list());
    await this.removeEach(
      copies.filter(({ retention }) => retention === 'leftover' || retention === 'expired'),
    );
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
    const { dbSizeBytes } = this.planned;
    const { snapshots: policy } = spec;
    const store = await this.snapshots.store();
    const { isShared, snapshots, scheduled, ...inventory } = await this.inventory(spec, stored, dbSizeBytes);
    const needs = { ...inventory.needs, isClusterDown: isClusterDown(observed), isSnapshotStarting };
    const localItems = await this.listLocalItems(spec);
    const freeBytes = await this.host.files.freeBytes(store.directory);
    const temporary = workingDiskItems(await this.snapshots.copies.list([store]));
    const others = [...temporary, ...(isShared ? localItems : [])];
    const isShort = freeBytes < Math.max(needs.etcdBytes, needs.snapshotBytes);
    const logs = isShort ? await logDiskItems(this.host, store, snapshots, historyIdOf(spec.cluster)) : [];
    // Until its first snapshot, as after a restore, the current log cannot be replayed and is not worth a backup.
    const bases = isShort ? await listBaseSnapshots(store, this.host.files) : [];
    const hasBase = bases.some(({ history }) => history === historyIdOf(spec.cluster));
    const archiveBytes = hasBase ? needs.archiveBytes : 0;
    const plan = planDiskCleanup(freeBytes, [...snapshots, ...logs, ...others], { ...needs, archiveBytes });
    this.reclaimableBytes = plan.reclaimableBytes;

    const logBytes = isShort ? totalBytes(logs) : this.archiver.storedBytes();
    const displaceable = others.filter(({ retention }) => retention !== 'protected');
    const space = {
      directory: store.directory,
      dbSizeBytes,
      availableBytes: freeBytes + logBytes + totalBytes([...snapshots, ...displaceable]),
      logBytesPerSnapshot: logBytes / Math.max(1, snapshots.length - 1),
      newestBytes: scheduled.findLast(({ verified }) => verified !== null)?.bytes,
    };
    this.shortRetention = policy ? retentionShortfall(policy, space) : null;
    if (isShared) return [...plan.remove];
    return [...plan.remove, ...(await this.planDataDisk({ spec, observed }, localItems))];
  }

  /** Describes the snapshot directory's disk. `isShared` is true if etcd's data is on it too. */
  private async inventory(spec: MemberSpec, stored: readonly StoredSnapshot[], dbSizeBytes: number) {
    const { files, clock } = this.host;
    const { snapshots: policy, etcd } = spec;
    const store = await this.snapshots.store();
    const isShared = (await deviceOf(files, etcd.dataDir)) === (await deviceOf(files, store.directory));
    const etcdBytes = etcdReserveBytes(dbSizeBytes);
    const needs: Omit<FreeSpaceRequirements, 'isSnapshotStarting'> = {
      etcdBytes: isShared ? etcdBytes : 0,
      archiveBytes: policy?.continuous ? etcdBytes + policy.minFreeBytes : 0,
      snapshotBytes: policy ? snapshotReserveBytes(dbSizeBytes, policy.minFreeBytes) : 0,
    };
    const scheduled = stored.filter(
      ({ name, origin }) => origin === 'scheduled' && clusterFromSnapshotName(name) === spec.cluster.name,
    );
    const everyMs = policy?.everyMs ?? Number.POSITIVE_INFINITY;
    return {
      isShared,
      needs,
      scheduled,
      snapshots: await snapshotDiskItems(store, scheduled, everyMs, clock.now().getTime()),
    };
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
    const { work, copies } = this.snapshots;
    const workingFiles = workingDiskItems(await copies.list(await work.local()));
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
