/** Reads a snapshot file in one pass to verify its integrity, identify its cluster and detect Kubernetes data. */

import type { BoltOverlay, EditedSnapshot } from '@etcd-agent/etcd';
import { kubernetes } from '@etcd-agent/etcd';
import type { ClusterRecord } from '../../../store/state/records.js';
import { checkSnapshotFile, type SnapshotFile } from '../../backup/snapshots/snapshot-file.js';
import { type LockReport, pausedPatroniPrefixes } from '../locks/plan/lock-report.js';

export interface RestorableSnapshot extends SnapshotFile {
  /**
   * Whether the snapshot contains Kubernetes or OpenShift keys. This matters because those systems assume that
   * revisions only increase.
   */
  readonly isKubernetes: boolean;
  /** Changes that are applied while the file is sent. `bytes` and `sha256` describe the result. */
  readonly overlay?: BoltOverlay & { readonly originalSha256: string };
}

export function withSnapshotEdits(
  file: RestorableSnapshot,
  edited: EditedSnapshot | undefined,
): RestorableSnapshot {
  if (edited === undefined) return file;
  const overlay = { ...edited, originalSha256: file.sha256 };
  return { ...file, sha256: edited.sha256, bytes: edited.bytes, overlay };
}

export function snapshotEditRecord(
  { overlay }: RestorableSnapshot,
  locks: LockReport,
): ClusterRecord['edited'] {
  return overlay && { originalSha256: overlay.originalSha256, pausedPatroni: pausedPatroniPrefixes(locks) };
}

/** Kubernetes and OpenShift key prefixes, which appear verbatim in the database pages. */
const kubernetesKeys = kubernetes.defaultRegistryPrefixes;
const longest = Math.max(...kubernetesKeys.map(({ length }) => length));

/** Validates a snapshot file for a restore. Throws Failure if the file is unreadable, corrupt or truncated. */
export async function readRestorableSnapshot(name: string): Promise<RestorableSnapshot> {
  let rest = Buffer.alloc(0);
  let isKubernetes = false;
  const file = await checkSnapshotFile(name, (chunk) => {
    if (isKubernetes) return;
    // Prepend the end of the previous chunk, because a key may span two chunks.
    const bytes = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length);
    const seam = Buffer.concat([rest, bytes.subarray(0, longest)]);
    isKubernetes = kubernetesKeys.some((key) => seam.includes(key) || bytes.includes(key));
    rest = Buffer.from((bytes.length < longest ? seam : bytes).subarray(-(longest - 1)));
  });
  return { ...file, isKubernetes };
}
