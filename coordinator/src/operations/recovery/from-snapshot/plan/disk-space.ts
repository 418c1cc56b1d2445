/** Decides whether a host has the disk space for a restore, and describes what remains afterward. */

import { adviceMarginBytes, etcdReserveBytes, formatBytes, restoreReserveBytes } from '@etcd-agent/protocol';
import { type Warning, warning } from '../../../../base/advice/warning.js';
import type { Risk } from './risks.js';

export interface NodeSpace {
  readonly name: string;
  readonly dataDir: string;
  readonly freeBytes: number;
  /** Undefined if the query failed. */
  readonly work?:
    | { readonly otherDiskBytes: number; readonly memberCopyBytes: number; readonly databaseBytes: number }
    | undefined;
}

export interface SnapshotSpace {
  readonly bytes: number;
  /** Set once the snapshot has been sent and tested. */
  readonly content: unknown;
  /** The node that has the snapshot before it is sent. */
  readonly holder?: string | undefined;
  /** The node whose data will become the snapshot, and whether its log must be replayed for that. */
  readonly builder?: { readonly node: string; readonly replaysLog: boolean } | undefined;
  /** Set once it is known that the builder also stores an edited copy. */
  readonly isEdited?: boolean;
  /** Whether a {@link SpaceOutlook.shortage} will be refused too. */
  readonly keepsReserve?: boolean | undefined;
}

export interface SpaceForecast {
  readonly node: string;
  readonly remainingBytes: number;
  readonly snapshotMissingBytes: number;
  readonly displaced: readonly { readonly kind: string; readonly path: string }[];
}

/**
 * Refuses only below the least that could work, but asks for the most that the command may need, so that it asks once.
 * For the same reason, a refusal also names the nodes that have barely enough.
 */
export function diskSpaceRefusals(
  nodes: readonly NodeSpace[],
  snapshot: SnapshotSpace,
): { what: string; next: string }[] {
  const needs = nodes.map((node) => ({ ...node, ...neededSpace(node, snapshot) }));
  if (needs.every(({ freeBytes, leastBytes }) => freeBytes >= leastBytes)) return [];
  return needs
    .filter(({ freeBytes, mostBytes }) => freeBytes < mostBytes)
    .map(({ name, dataDir, freeBytes, mostBytes }) => ({
      what: `${name} has ${formatBytes(freeBytes)} free on the file system that contains ${dataDir}, but the restore needs ${formatBytes(mostBytes)} in addition to the existing data`,
      next: `free up disk space on ${name}: at least ${formatBytes(mostBytes - freeBytes)}; a restore keeps the existing data on disk alongside the restored copy`,
    }));
}

function neededSpace(
  { name, work }: NodeSpace,
  { bytes, content, holder, builder, isEdited, keepsReserve }: SnapshotSpace,
): { leastBytes: number; mostBytes: number } {
  const restoredBytes = bytes + restoreReserveBytes;
  const hasOtherDisk = (neededBytes: number) => work === undefined || work.otherDiskBytes >= neededBytes;
  const copyBytes = content !== undefined || hasOtherDisk(bytes + restoredBytes) ? 0 : bytes;
  const isBuilder = builder?.node === name && content === undefined;
  const replayBytes = isBuilder && builder.replaysLog ? (work?.memberCopyBytes ?? 0) : 0;
  const buildBytes = hasOtherDisk(replayBytes) ? 0 : replayBytes;
  const copies = (holder === name ? 0 : 1) + (isBuilder && isEdited ? 1 : 0);
  const leastBytes = Math.max(restoredBytes + copies * copyBytes, buildBytes);
  // The host that has or builds the snapshot may also need an edited copy.
  const workingBytes = Math.max((isBuilder ? 2 : 1) * copyBytes, keepsReserve ? etcdReserveBytes(bytes) : 0);
  const mostBytes = Math.max(restoredBytes + workingBytes, buildBytes) + adviceMarginBytes;
  return { leastBytes, mostBytes };
}

export interface SpaceOutlook {
  /** The free space that each node will have. */
  readonly remaining: string | undefined;
  readonly warnings: readonly string[];
  /** The nodes on which the restored data would leave etcd less than its reserve. */
  readonly shortage: readonly Risk[];
}

export function describeForecasts(forecasts: readonly SpaceForecast[], dbSizeBytes: number): SpaceOutlook {
  const reserveBytes = etcdReserveBytes(dbSizeBytes);
  const sizes = (some: readonly SpaceForecast[]) =>
    some.map(({ node, remainingBytes }) => `${formatBytes(remainingBytes)} on ${node}`).join(', ');
  const short = forecasts.filter(({ remainingBytes }) => remainingBytes < reserveBytes);
  const missing = forecasts
    .filter(({ snapshotMissingBytes }) => snapshotMissingBytes > 0)
    .map(
      ({ node, snapshotMissingBytes }) =>
        `${formatBytes(snapshotMissingBytes + adviceMarginBytes)} on ${node}`,
    );
  const displaced = forecasts.flatMap(({ node, displaced: items }) => {
    const names = items.map(({ kind, path }) =>
      kind === 'log' ? 'archived log' : path.slice(path.lastIndexOf('/') + 1),
    );
    if (names.length === 0) return [];
    return `to make space, the agent on ${node} will then delete: ${[...new Set(names)].join(', ')}`;
  });
  return {
    remaining: forecasts.length === 0 ? undefined : `free disk space afterward: ${sizes(forecasts)}`,
    shortage: (dbSizeBytes === 0 ? [] : short).map(({ node, remainingBytes }) => ({
      what: `${node} would have ${formatBytes(remainingBytes)} free, but etcd needs ${formatBytes(reserveBytes)}, and stops if the disk fills up`,
      next: `free up disk space on ${node}: at least ${formatBytes(reserveBytes - remainingBytes + adviceMarginBytes)}`,
    })),
    warnings: [
      ...(short.length === 0
        ? []
        : [
            `only ${sizes(short)} will remain free, but etcd needs ${formatBytes(reserveBytes)}, and stops if the disk fills up; free up disk space there first`,
          ]),
      ...(missing.length === 0
        ? []
        : [
            `scheduled snapshots will then lack disk space; add ${missing.join(', ')}, or lower snapshots.minFreeBytes`,
          ]),
      ...displaced,
    ],
  };
}

/** With a quorum, a shortage needs `--force`, and the topology's disk budget decides which backups give way. */
export function spaceWarnings({ warnings }: SpaceOutlook, hasQuorum: boolean): Warning[] {
  return warnings.map((text) => warning(hasQuorum ? 'requested' : 'emergency', text));
}
