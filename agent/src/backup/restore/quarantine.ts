/**
 * Moves this node's etcd data aside during a cluster-wide operation, such as a restore. The destination path is derived
 * from the operation ID, so a retry can find the data without any saved state.
 */

import { fallBackTo } from '@etcd-agent/platform';
import { type ClusterOperation, Fault, type MemberSpec, type OperationView } from '@etcd-agent/protocol';
import { readWalEndPosition, walTail } from '../../heal/observe/local/local-facts.js';
import type { AgentHost } from '../../host/agent-host.js';
import { effectiveSpec } from '../../member/config/effective-spec.js';
import { classifyDataDir, foreignDataHint, listDataDir, recordDataDir } from '../../member/data/data-dir.js';
import { compareFileSystems } from '../../member/data/file-systems.js';
import { findQuarantine, moveToQuarantine, quarantineBlocker } from '../../member/data/quarantine-data.js';
import { immediateKillMs } from '../../member/service/stop-deadlines.js';
import { requireOperationSpec } from './operation-spec.js';

/**
 * Stops etcd and moves the previous cluster's data aside. Does nothing if the data already belongs to the cluster being
 * restored.
 */
export async function quarantineForOperation(
  host: AgentHost,
  operation: string,
): Promise<{ movedTo: string | null }> {
  const spec = await requireOperationSpec<ClusterOperation['kind']>(host, operation, 'restore', 'undo');
  await refuseChangedDisk(host, spec);
  const content = await classifyData(host, spec);
  if (content === 'own') return { movedTo: (await findQuarantine(host, spec, operation))?.path ?? null };
  if (content.kind === 'foreign')
    throw new Fault(
      'refused',
      `${spec.etcd.dataDir}: ${content.why}; the data does not match any previous ID of this cluster and was left unchanged`,
      foreignDataHint(spec.etcd.dataDir),
    );
  const blocker = await quarantineBlocker(host.files, spec.etcd.dataDir);
  if (blocker !== undefined)
    throw new Fault('refused', blocker, 'correct this, then run the same command again');
  await stopEtcd(host);
  // Drop any pending request to replace this member. The request is obsolete, because the member's data is being
  // quarantined.
  await host.heal.change(({ order: _, ...memory }) => memory);
  // Inspect the data directory again, because a joining member may have written its first files since the previous
  // check.
  const left = await classifyData(host, spec);
  if (left !== 'own' && left.kind === 'former') {
    await recordDataDir(host, spec, 'retired');
    await moveToQuarantine(host.files, spec.etcd.dataDir, operation);
  }
  return { movedTo: (await findQuarantine(host, spec, operation))?.path ?? null };
}

/**
 * Kills etcd immediately and deletes the marker files that allow it to start, so that the service manager cannot
 * restart it.
 */
export async function stopEtcd({ services, files, paths }: AgentHost): Promise<void> {
  await files.remove(paths.diskVerified);
  await services.stop(immediateKillMs);
  await files.remove(paths.firstStartPermit);
  await files.remove(paths.diskVerified);
}

type Content =
  /**
   * `own` means that the data was installed by this operation and has the cluster ID and member ID given in the member
   * spec.
   */
  'own' | { readonly kind: 'none' | 'former' } | { readonly kind: 'foreign'; readonly why: string };

/** Determines which cluster the data directory belongs to. Throws a Fault if the directory cannot be read. */
export async function classifyData(host: AgentHost, spec: MemberSpec): Promise<Content> {
  const { files, store } = host;
  const { dataDir } = spec.etcd;
  const record = await store.dataDirRecord();
  const view = await classifyDataDir(files, spec.etcd, { record, spec });
  switch (view.kind) {
    case 'missing':
    case 'empty':
      return { kind: 'none' };
    case 'ours':
      if (view.wal.kind === 'present') return 'own';
      // The agent set up this directory, so any etcd files left in it belong to the previous cluster.
      return (await listDataDir(files, spec.etcd)).hasMember ? { kind: 'former' } : { kind: 'none' };
    case 'foreign': {
      // When a restore is being undone, a matching cluster ID means that the original data is already back in place. If
      // the member ID differs, automatic healing resolves that later.
      if (spec.hold?.kind === 'undo' && view.clusterId === spec.cluster.clusterId) return 'own';
      const isPrevious =
        spec.cluster.previous?.some(({ clusterId }) => clusterId === view.clusterId) === true;
      return isPrevious ? { kind: 'former' } : { kind: 'foreign', why: view.why };
    }
    case 'unknown':
      throw new Fault('failed', `cannot inspect ${dataDir}: ${view.why}`);
  }
}

/**
 * Throws if the data directory is on a different file system than the one the agent recorded, which suggests that the
 * data volume is not mounted. Any files written now would be hidden once the volume is mounted again.
 */
export async function refuseChangedDisk(host: AgentHost, spec: MemberSpec): Promise<void> {
  if ((await fileSystemOf(host, spec)) !== 'other') return;
  throw new Fault(
    'refused',
    `${[spec.etcd.dataDir, spec.etcd.walDir].filter(Boolean).join(' or ')} is on a different file system than before; its volume may be unmounted`,
    `mount the volume, or accept the new file system with coordinator node accept-disk ${spec.node}; then run the same command again`,
  );
}

async function fileSystemOf(
  { heal, machine }: Pick<AgentHost, 'heal' | 'machine'>,
  { etcd }: Pick<MemberSpec, 'etcd'>,
): Promise<OperationView['fileSystem']> {
  return compareFileSystems({ machine }, etcd, (await heal.read()).fileSystem);
}

/** Reports how far a cluster-wide operation has progressed on this node, based on the files on disk. Makes no changes. */
export async function observeOperation(host: AgentHost, operation: string): Promise<OperationView> {
  const spec = await effectiveSpec(host);
  if (spec === undefined)
    throw new Fault('refused', 'this node has not been configured yet', 'coordinator bootstrap');
  const [dataDir, kept, journal, fileSystem, freeBytes, moveBlocker] = await Promise.all([
    host.store.dataDirRecord().then((record) => classifyDataDir(host.files, spec.etcd, { record, spec })),
    findQuarantine(host, spec, operation),
    host.heal.journal(),
    fileSystemOf(host, spec),
    host.files.freeBytes(spec.etcd.dataDir),
    quarantineBlocker(host.files, spec.etcd.dataDir),
  ]);
  const quarantine = kept === null ? null : { ...kept, ...(await logPositionIn(host, kept.path)) };
  return {
    dataDir,
    quarantine,
    repairOf: journal?.bootstrapId ?? null,
    fileSystem,
    freeBytes,
    ...(moveBlocker && { moveBlocker }),
  };
}

async function logPositionIn(
  host: Pick<AgentHost, 'files' | 'log'>,
  path: string,
): Promise<Pick<NonNullable<OperationView['quarantine']>, 'log'>> {
  // The position is optional, and no damage to the quarantined WAL may block a restore.
  const unreadable = fallBackTo(undefined, host.log, `cannot read the WAL in ${path}`);
  const tail = await walTail(host, path).catch(unreadable);
  if (tail?.kind !== 'position') return {};
  // A WAL with a hole ends later than it appears to, and a failed read cannot rule out a hole.
  if (tail.torn) {
    const end = await readWalEndPosition(host, path).catch(unreadable);
    if (end === undefined || end.hasHole) return {};
  }
  return { log: { term: tail.lastTerm, index: tail.lastIndex } };
}
