/**
 * Functions that inspect, take ownership of and quarantine etcd's data directory. They never delete data, and they
 * never write to a data directory that etcd-agent did not create.
 */
import { basename, dirname, join } from 'node:path';
import { decodeLatin1, isWalSegment, readWalMetadata, walHeadBytes } from '@etcd-agent/etcd';
import { FileError, type FileOwner, type FileStatus, type Files, ignoreErrors } from '@etcd-agent/platform';
import { type DataDirView, Fault, type MemberSpec, type OperationView } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { memoizeByText } from '../../host/memoize-by-text.js';
import type { DataDirRecord } from '../../host/state/store.js';
import { linkedWalParentDir } from './wal-links.js';

/**
 * The information used to decide whether a data directory belongs to this agent. `record` identifies the directory that
 * the agent set up. `spec` provides the expected cluster ID, which is unique because it is derived from a random
 * cluster token.
 */
export interface DataDirOwnership {
  readonly record: DataDirRecord | undefined;
  readonly spec: MemberSpec | undefined;
}

/**
 * Determines what the data directory contains and whether it belongs to this agent. Unexpected contents are reported in
 * the result and do not cause an exception.
 */
export async function classifyDataDir(
  files: Files,
  { dataDir }: { readonly dataDir: string },
  { record, spec }: DataDirOwnership,
): Promise<DataDirView> {
  const status = await files.stat(dataDir);
  if (status.kind === 'missing') return { kind: 'missing' };
  if (status.kind === 'denied') return { kind: 'unknown', why: `no access (${status.code})` };
  if (status.kind !== 'directory') return { kind: 'foreign', why: 'it is not a directory' };
  const content = (await files.list(dataDir)).filter(isDataEntry);
  // A reboot can change the device number, but another disk can have the same inode number, so the contents decide.
  const isSameDevice = record?.dev === status.dev || (content.length === 1 && content[0] === 'member');
  const recorded = record?.path === dataDir && record.ino === status.ino && isSameDevice;
  const wal = await readWal(files, join(dataDir, 'member', 'wal')).catch(unknownFromError);
  if (wal.kind === 'unknown') return wal;
  if (wal.kind === 'present') return evaluateWal(wal, spec);
  // Even without a WAL, the directory is ours if the agent set it up. The exception is a directory that is empty
  // because its data was quarantined (stage `retired`), as happens when the data directory is a mount point.
  if (recorded && (record.stage !== 'retired' || content.length > 0)) {
    return { kind: 'ours', bootstrapId: record.bootstrapId, wal };
  }
  if (content.length === 0) return { kind: 'empty' };
  return {
    kind: 'foreign',
    why: `it contains ${content.slice(0, 5).join(', ')}, which this agent did not create`,
  };
}

function unknownFromError(error: unknown): { readonly kind: 'unknown'; readonly why: string } {
  if (error instanceof FileError) return { kind: 'unknown', why: error.message };
  throw error;
}

/**
 * Classifies a WAL as ours only if both its cluster ID and member ID match the spec. Without this check, the agent
 * could start etcd on a copy of another node's data, and two processes would share one member ID.
 */
function evaluateWal(wal: Extract<WalView, { kind: 'present' }>, spec: MemberSpec | undefined): DataDirView {
  if (spec?.cluster.clusterId === wal.clusterId && spec.memberId === wal.memberId) {
    return { kind: 'ours', bootstrapId: spec.cluster.bootstrapId, wal };
  }
  return {
    kind: 'foreign',
    why: `its WAL belongs to cluster ${wal.clusterId}, member ${wal.memberId}`,
    clusterId: wal.clusterId,
  };
}

/**
 * Returns true if a directory entry counts as data. `lost+found` and the agent's own `.quarantine-*` and `.restore-*`
 * directories do not count.
 */
export function isDataEntry(name: string): boolean {
  return name !== 'lost+found' && !/^\.(quarantine|restore)-/.test(name);
}

/**
 * Records that the agent owns the data directory. This is done before etcd writes to it, so that the agent still
 * recognizes the directory after a power failure. Throws unless the directory is empty or already belongs to the agent.
 */
export async function claimDataDir(
  host: AgentHost,
  spec: MemberSpec,
  owner: FileOwner | undefined,
): Promise<void> {
  const { files, store } = host;
  const { dataDir } = spec.etcd;
  const record = await store.dataDirRecord();
  const view = await classifyDataDir(files, spec.etcd, { record, spec });
  if (view.kind === 'ours' && view.bootstrapId === spec.cluster.bootstrapId && record !== undefined) return;
  if (view.kind !== 'missing' && view.kind !== 'empty' && view.kind !== 'ours') {
    throw new Fault(
      'refused',
      `data directory ${dataDir} is not empty and is not managed by this agent: ${view.why}`,
      foreignDataHint(dataDir),
    );
  }
  await prepareDataDir(files, dataDir, owner);
  await recordDataDir(host, spec, view.kind === 'ours' && view.wal.kind === 'present' ? 'begun' : 'claimed');
}

/** Creates the data directory if necessary, and gives it the owner and mode that etcd requires. */
export async function prepareDataDir(
  files: Files,
  dataDir: string,
  owner: FileOwner | undefined,
): Promise<void> {
  const access = { mode: 0o700, ...(owner && { owner }) };
  const { created } = await files.makeDirectory(dataDir, access);
  if (!created) await files.setAccess(dataDir, access);
}

/** Saves the data directory's device and inode numbers so that the agent can recognize it later. */
export async function recordDataDir(
  { files, store }: Pick<AgentHost, 'files' | 'store'>,
  spec: MemberSpec,
  stage: DataDirRecord['stage'],
): Promise<void> {
  const { dataDir } = spec.etcd;
  const status = await files.stat(dataDir);
  // Record inode 0 if the directory is missing. No real directory has that inode number.
  const { dev, ino } = status.kind === 'directory' ? status : { dev: 0, ino: 0 };
  if (status.kind !== 'directory' && stage !== 'retired') {
    throw new Fault('failed', `data directory ${dataDir} is missing or is not a directory`);
  }
  await store.saveDataDirRecord({ path: dataDir, dev, ino, bootstrapId: spec.cluster.bootstrapId, stage });
}

/**
 * Moves the data directory to a sibling path on the same file system. If the directory is a mount point, its contents
 * are moved into a subdirectory instead. Returns the destination, or null if there was nothing to move. Calls
 * `beforeMove` with the destination so that the caller can record it in advance.
 */
export function quarantineDataDir(
  { files, clock }: Pick<AgentHost, 'files' | 'clock'>,
  dataDir: string,
  incarnationId: string,
  beforeMove: (to: string) => Promise<void> = async () => {},
): Promise<string | null> {
  const mark = `${clock.now().toISOString().replace(/[:.]/g, '')}-${incarnationId.slice(0, 8)}`;
  return moveToQuarantine(files, dataDir, mark, beforeMove);
}

/**
 * Returns the two possible locations for quarantined data: next to the data directory and inside it. `mark` is the
 * suffix of the directory name.
 */
export function quarantinePaths(dataDir: string, mark: string): { sibling: string; inside: string } {
  return {
    sibling: join(dirname(dataDir), `${basename(dataDir)}.quarantine-${mark}`),
    inside: join(dataDir, `.quarantine-${mark}`),
  };
}

/**
 * Like `quarantineDataDir`, but uses `mark` as the suffix of the destination's name. If the move is interrupted, call
 * this function again to complete it.
 */
export async function moveToQuarantine(
  files: Files,
  dataDir: string,
  mark: string,
  beforeMove: (to: string) => Promise<void> = async () => {},
): Promise<string | null> {
  const status = await files.stat(dataDir);
  if (status.kind === 'missing') return null;
  if (status.kind !== 'directory') throw new Fault('refused', `${dataDir} is not a directory`);
  const content = (await files.list(dataDir)).filter(isDataEntry);
  if (content.length === 0) return null;
  const { sibling, inside } = quarantinePaths(dataDir, mark);
  const parent = await files.stat(dirname(dataDir));
  if (parent.kind === 'directory' && parent.dev === status.dev && !status.link) {
    await beforeMove(sibling);
    await files.move(dataDir, sibling);
    return sibling;
  }
  await beforeMove(inside);
  await files.makeDirectory(inside, { mode: 0o700 });
  for (const name of content) await files.move(join(dataDir, name), join(inside, name));
  return inside;
}

function foreignDataHint(dataDir: string): string {
  return `Inspect the directory, then move it aside (mv ${dataDir} ${dataDir}.old) or set a different dataDir for the node.`;
}

type WalView = Extract<DataDirView, { kind: 'ours' }>['wal'];

/**
 * Reads the cluster and member IDs from the newest WAL segment (every segment contains them). Throws a FileError if
 * access is denied or a symlink points to an unmounted volume. In both cases, the WAL may still exist and must not be
 * reported as missing. The agent's own link to `walDir` is an exception, because file-systems.ts detects whether that
 * volume is mounted.
 */
export async function readWal(files: Files, walDir: string): Promise<WalView> {
  const status = await files.stat(walDir);
  if (status.kind === 'missing') {
    await inspectAll(files, dirname(walDir));
    return { kind: 'none' };
  }
  const isOwnLink = async () => (await linkedWalParentDir(files, walDir)) !== undefined;
  if (status.kind === 'danglingLink' && (await isOwnLink())) return { kind: 'none' };
  if (status.kind !== 'directory') throw inspectionError(walDir, status);
  const newest = (await files.list(walDir)).filter(isWalSegment).at(-1);
  if (newest === undefined && status.link && !(await isOwnLink()))
    throw new FileError('read', walDir, 'ENOENT', 'it is a symlink to a directory without WAL files');
  if (newest === undefined) return { kind: 'none' };
  const metadata = metadataIn(decodeLatin1(await files.readHead(join(walDir, newest), walHeadBytes)));
  switch (metadata.kind) {
    case 'ok':
      return { kind: 'present', clusterId: metadata.clusterId, memberId: metadata.nodeId };
    case 'empty':
      return { kind: 'unreadable', why: `${newest} is empty` };
    case 'corrupt':
      return { kind: 'unreadable', why: `${newest}: ${metadata.why}` };
  }
}

/** Parses a WAL header. The result is cached, because the header is read every second but never changes. */
const metadataIn = memoizeByText((head) => readWalMetadata(Buffer.from(head, 'latin1')));

/** Throws if the directory cannot be inspected, so that unreadable data is not mistaken for missing data. */
async function inspectAll(files: Files, directory: string): Promise<void> {
  const status = await files.stat(directory);
  if (status.kind !== 'missing' && status.kind !== 'directory') throw inspectionError(directory, status);
}

function inspectionError(path: string, status: Exclude<FileStatus, { kind: 'missing' }>): FileError {
  switch (status.kind) {
    case 'denied':
      return new FileError('inspect', path, status.code, 'permission denied');
    case 'danglingLink':
      return new FileError('inspect', path, 'ENOENT', 'it is a dangling symlink');
    default:
      return new FileError('inspect', path, 'ENOTDIR', 'it is not a directory');
  }
}

/**
 * Finds the etcd data that a given operation quarantined on this node. Returns its path, cluster ID and member ID, or
 * null if there is no such data.
 */
export async function findQuarantine(
  { files }: Pick<AgentHost, 'files'>,
  { etcd: { dataDir } }: Pick<MemberSpec, 'etcd'>,
  operation: string,
): Promise<OperationView['quarantine']> {
  const { sibling, inside } = quarantinePaths(dataDir, operation);
  for (const path of [sibling, inside]) {
    if ((await files.stat(path)).kind !== 'directory') continue;
    // If there is no `member` subdirectory, the etcd data was either never moved here or has since been moved back.
    if (!(await files.exists(join(path, 'member')))) continue;
    const wal = await readWal(files, join(path, 'member', 'wal')).catch(ignoreErrors(FileError));
    const ids = wal?.kind === 'present' ? wal : { clusterId: null, memberId: null };
    return { path, clusterId: ids.clusterId, memberId: ids.memberId };
  }
  return null;
}
