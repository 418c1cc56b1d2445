/** Gives the review one view of a snapshot, whether it is on a host or on the coordinator. */

import type { AuthSettings, AuthTables, KeyEdit, SnapshotScan, SnapshotScanQuery } from '@etcd-agent/etcd';
import { decodeLatin1, editSnapshot, readStoredAuth, scanSnapshot } from '@etcd-agent/etcd';
import { rpcLimits } from '@etcd-agent/protocol';
import type { PhaseReporter, Progress } from '../../../../base/progress.js';
import { callWithProgress } from '../../../../cluster/agents/data-call.js';
import type { SnapshotCopy } from '../../../../cluster/agents/distribute.js';
import { runOnAgent } from '../../../../cluster/agents/query-agents.js';
import { withBusyRetry } from '../../../../cluster/link/wait-while-busy.js';
import {
  checkDatabaseInFile,
  checkDatabaseOnHost,
  type DatabaseFindings,
  type Defect,
} from '../../../backup/snapshots/snapshot-defects.js';
import type { SnapshotBackend, SnapshotFile } from '../../../backup/snapshots/snapshot-file.js';
import { checkSnapshotFile, readSnapshot } from '../../../backup/snapshots/snapshot-file.js';
import type { HostedSnapshot } from '../../../backup/snapshots/sources/located-snapshot.js';
import type { SnapshotSource } from '../../../backup/snapshots/sources/snapshot-source.js';
import { hostedReadFailure } from '../../../backup/snapshots/sources/snapshot-source.js';

/** A snapshot whose hash has been verified. */
export interface OpenSnapshot extends DatabaseFindings {
  readonly name: string;
  readonly copy: SnapshotCopy;
  readonly seal: SnapshotFile['seal'];
  readonly backend: SnapshotBackend;
  readonly auth: AuthSettings;
  /** Whether an agent took it from its own member. */
  readonly isScheduled: boolean;
  scan(query: SnapshotScanQuery): Promise<SnapshotScan>;
  /** Downloads the snapshot once if it is on a host. The path is valid while the snapshot is open. */
  localPath(): Promise<string>;
  /** Leaves the original unchanged. Only the coordinator can replace the users. */
  edit(edits: readonly KeyEdit[], report: PhaseReporter, auth?: AuthTables): Promise<SnapshotCopy>;
}

/** Downloads the snapshot from a host only if its users must be read. */
export async function withOpenSnapshot<T>(
  progress: Progress,
  { name, host, defect, withFile }: SnapshotSource,
  use: (snapshot: OpenSnapshot) => Promise<T>,
): Promise<T> {
  if (host === undefined)
    return withFile(async (path) =>
      use(await progress.phase('Read the snapshot', () => openSnapshotFile(path, name, defect))),
    );
  const closed = Promise.withResolvers<void>();
  let path: Promise<string> | undefined;
  let download: Promise<void> | undefined;
  const localPath = (): Promise<string> => {
    path ??= new Promise((resolve, reject) => {
      const keepOpen = (downloaded: string): Promise<void> => {
        resolve(downloaded);
        return closed.promise;
      };
      download = withFile(keepOpen).catch(reject);
    });
    return path;
  };
  try {
    return await use(
      await progress.phase(`Read the snapshot on ${host.link.nodeAddress.name}`, (report) =>
        openOnHost(name, host, localPath, report),
      ),
    );
  } finally {
    closed.resolve();
    await download;
  }
}

export async function openSnapshotFile(
  file: string,
  name = file,
  knownDefect?: Defect,
): Promise<OpenSnapshot> {
  const { path, sha256, bytes, seal, backend } = await checkSnapshotFile(file);
  const { defect, warnings } = await checkDatabaseInFile(path);
  return {
    name,
    copy: { kind: 'file', path, sha256, bytes },
    seal,
    backend,
    auth: await readSnapshot(path, readStoredAuth),
    defect: defect ?? knownDefect,
    warnings,
    isScheduled: false,
    scan: (query) => readSnapshot(path, (readAt) => scanSnapshot(readAt, query)),
    localPath: async () => path,
    edit: (edits, _report, auth) => editFile(path, edits, auth),
  };
}

async function editFile(
  path: string,
  edits: readonly KeyEdit[],
  auth: AuthTables | undefined,
): Promise<SnapshotCopy> {
  const overlay = await readSnapshot(path, (readAt) => editSnapshot(readAt, edits, auth));
  return { kind: 'file', path, overlay, sha256: overlay.sha256, bytes: overlay.bytes };
}

async function openOnHost(
  name: string,
  { link, snapshot }: HostedSnapshot,
  localPath: OpenSnapshot['localPath'],
  report: PhaseReporter,
): Promise<OpenSnapshot> {
  const { sha256, bytes, seal, origin } = snapshot;
  const described = await callWithProgress(link, report, 'snapshot.describe', { sha256 }).catch(
    (error: unknown) => {
      throw hostedReadFailure(link, name, error);
    },
  );
  return {
    name,
    copy: { kind: 'host', link, sha256, bytes },
    seal,
    ...described,
    ...(await checkDatabaseOnHost(link, snapshot)),
    isScheduled: origin === 'scheduled',
    scan: (query) =>
      runOnAgent(link, () =>
        withBusyRetry(link).call('snapshot.scan', { sha256, query }, rpcLimits.dataRequestMsMax),
      ),
    localPath,
    async edit(keyEdits, report, auth) {
      if (auth !== undefined) return editFile(await localPath(), keyEdits, auth);
      const edits = keyEdits.map((edit) => ({
        key: decodeLatin1(edit.key),
        value: edit.kind === 'put' ? decodeLatin1(edit.value) : null,
      }));
      const edited = await runOnAgent(link, () =>
        callWithProgress(link, report, 'snapshot.edit', { sha256, edits }),
      );
      return { kind: 'host', link, sha256: edited.sha256, bytes: edited.bytes };
    },
  };
}
