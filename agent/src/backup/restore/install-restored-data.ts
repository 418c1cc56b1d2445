/**
 * Restores a snapshot into the data directory. The restored data is staged in a hidden subdirectory, and renamed into
 * place once the old data has been quarantined and the new WAL has been verified.
 */
import { join } from 'node:path';
import { clusterIdOf, type MemberId } from '@etcd-agent/etcd';
import { Fault } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import type { Mutex } from '../../host/mutex.js';
import { installConf } from '../../member/config/etcd-files.js';
import { prepareDataDir, readWal, recordDataDir } from '../../member/data/data-dir.js';
import { requireWalDisk } from '../../member/data/file-systems.js';
import { moveWal } from '../../member/data/move-wal.js';
import { quarantinePaths } from '../../member/data/quarantine-data.js';
import { etcdFileOwner } from '../../member/service/start-etcd.js';
import type { Snapshots } from '../snapshots/snapshots.js';
import { type OperationSpec, requireOperationSpec } from './operation-spec.js';
import { classifyData, refuseChangedDisk } from './quarantine.js';

interface RestoreContext {
  readonly host: AgentHost;
  readonly snapshots: Pick<Snapshots, 'restore'>;
  readonly mutex: Mutex;
}

/**
 * Stages the restored data alongside the previous cluster's data, which etcd may still be serving. The caller must keep
 * the data directory from being moved until this function returns.
 */
export async function stageRestoredData(
  { host, snapshots, mutex }: RestoreContext,
  operation: string,
): Promise<{ staged: boolean }> {
  const spec = await requireOperationSpec(host, operation, 'restore');
  await refuseChangedDisk(host, spec);
  const content = await mutex.run(() => classifyData(host, spec));
  if (content === 'own' || content.kind !== 'former') return { staged: false };
  await buildStagedData(host, snapshots, spec, stagingPath(spec.etcd.dataDir, operation));
  return { staged: true };
}

/** Deletes the data that a restore staged in `directory`, whether it is complete or not. */
export async function discardStagedData(
  { files }: AgentHost,
  directory: string,
  operation: string,
): Promise<void> {
  const staged = stagingPath(directory, operation);
  const part = `${staged}.part`;
  if (await files.exists(part)) await files.removeTree(part);
  if (!(await files.exists(staged))) return;
  // Rename it first, so that partly deleted data never has the name of complete data.
  await files.move(staged, part);
  await files.removeTree(part);
}

/**
 * Restores the snapshot into the data directory. Safe to retry: if an earlier attempt finished staging the data, that
 * data is reused.
 */
export async function installRestoredData(
  { host, snapshots, mutex }: RestoreContext,
  operation: string,
): Promise<{ placed: boolean }> {
  const spec = await requireOperationSpec(host, operation, 'restore');
  const stagedDir = stagingPath(spec.etcd.dataDir, operation);
  const before = await classifyData(host, spec);
  if (before === 'own') {
    await mutex.run(() => recordRestored(host, spec, stagedDir));
    return { placed: false };
  }
  if (before.kind !== 'none') throw notEmpty(spec);
  // Run this step without the agent's mutex, because restoring a few gigabytes takes about a minute. This is safe
  // because the node rejects other changes while a restore is in progress.
  await buildStagedData(host, snapshots, spec, stagedDir);
  await prepareWal(host, spec, stagedDir);
  await mutex.run(async () => {
    await requireOperationSpec(host, operation, 'restore');
    const now = await classifyData(host, spec);
    if (now === 'own') return;
    if (now.kind !== 'none') throw notEmpty(spec);
    await recordDataDir(host, spec, 'retired');
    await host.files.move(join(stagedDir, 'member'), join(spec.etcd.dataDir, 'member'));
    await recordRestored(host, spec, stagedDir);
  });
  return { placed: true };
}

function stagingPath(directory: string, operation: string): string {
  return join(directory, `.restore-${operation}`);
}

async function buildStagedData(
  host: AgentHost,
  snapshots: Pick<Snapshots, 'restore'>,
  spec: OperationSpec<'restore'>,
  stagedDir: string,
): Promise<void> {
  const { files } = host;
  const { snapshot, nodes } = spec.hold;
  const members = spec.initialCluster.filter(({ name }) => nodes.includes(name));
  const clusterId = clusterIdOf(members.map(({ memberId }) => memberId as MemberId));
  if (clusterId !== spec.cluster.clusterId || !nodes.includes(spec.node))
    throw new Fault(
      'refused',
      `the members to restore (${nodes.join(', ')}) do not match this node's configuration for cluster ${spec.cluster.clusterId}`,
    );
  const owner = await etcdFileOwner(host);
  await prepareDataDir(files, spec.etcd.dataDir, owner);
  await reclaimOldFormatStagedData(host, spec, stagedDir);
  if (!(await files.exists(stagedDir)))
    await snapshots.restore(snapshot.sha256, {
      dataDir: stagedDir,
      name: spec.node,
      initialCluster: members,
      token: spec.cluster.token,
      peerURLs: spec.etcd.initialAdvertisePeerURLs,
      owner,
      bumpRevision: snapshot.bumpRevision,
    });
}

/** Agents of formats 10 to 12 quarantined the whole data directory, including the staged data. */
async function reclaimOldFormatStagedData(
  host: AgentHost,
  { etcd, hold }: OperationSpec<'restore'>,
  stagedDir: string,
): Promise<void> {
  const { files } = host;
  const { sibling } = quarantinePaths(etcd.dataDir, hold.id);
  const moved = stagingPath(sibling, hold.id);
  if ((await files.exists(moved)) && !(await files.exists(stagedDir))) await files.move(moved, stagedDir);
  await discardStagedData(host, sibling, hold.id);
}

/** Moves the staged WAL to the configured location, and checks that it belongs to this member. */
async function prepareWal(host: AgentHost, spec: OperationSpec<'restore'>, stagedDir: string): Promise<void> {
  await requireWalDisk(host, spec);
  await moveWal(host, { ...spec.etcd, dataDir: stagedDir }, await etcdFileOwner(host));
  const wal = await readWal(host.files, join(stagedDir, 'member', 'wal'));
  if (wal.kind === 'present' && wal.clusterId === spec.cluster.clusterId && wal.memberId === spec.memberId)
    return;
  const found =
    wal.kind === 'present' ? `cluster ${wal.clusterId}, member ${wal.memberId}` : `no WAL (${wal.kind})`;
  throw new Fault(
    'failed',
    `unexpected restore result: found ${found}; expected cluster ${spec.cluster.clusterId}, member ${spec.memberId}`,
    `inspect ${stagedDir}, then move it aside and run the same command again`,
  );
}

/** Records that the restored data is in place. From now on, the member must never start with an empty data directory. */
async function recordRestored(
  host: AgentHost,
  spec: OperationSpec<'restore'>,
  stagedDir: string,
): Promise<void> {
  await recordDataDir(host, spec, 'begun');
  await installConf(host, spec, 'existing');
  await host.files.removeTree(stagedDir);
}

function notEmpty({ etcd: { dataDir } }: OperationSpec<'restore'>): Fault {
  return new Fault('refused', `${dataDir} contains data that must be moved aside first`);
}
