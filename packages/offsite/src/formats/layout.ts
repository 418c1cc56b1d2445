/**
 * Object keys. Names start with the time, so they sort chronologically.
 *
 *     PREFIX/CLUSTER/snapshots/20260102T030405Z-rev42-etcd1.db.age
 *     PREFIX/CLUSTER/snapshots/20260102T030405Z-rev42-etcd1.json
 *     PREFIX/CLUSTER/snapshots/20260102T030405Z-rev42-etcd1.defect     only if its data proved wrong or damaged
 *     PREFIX/CLUSTER/state/20260102T030405.678Z.sealed
 *
 * The archived log is in PREFIX/CLUSTER/log/HISTORY/, under the segment names of the etcd package.
 */
import type { S3Destination } from './destination.js';

type Location = Pick<S3Destination, 'prefix'>;

export interface SnapshotNameParts {
  /** ISO 8601. A name keeps whole seconds only. */
  readonly takenAt: string;
  readonly revision: number;
  readonly node: string;
}

export function clusterPrefix({ prefix }: Location, cluster: string): string {
  return prefix === '' ? `${cluster}/` : `${prefix.replace(/\/$/, '')}/${cluster}/`;
}

export function snapshotsPrefix(destination: Location, cluster: string): string {
  return `${clusterPrefix(destination, cluster)}snapshots/`;
}

export function logPrefix(destination: Location, cluster: string): string {
  return `${clusterPrefix(destination, cluster)}log/`;
}

export function stateBackupPrefix(destination: Location, cluster: string): string {
  return `${clusterPrefix(destination, cluster)}state/`;
}

export function snapshotName({ takenAt, revision, node }: SnapshotNameParts): string {
  return `${compactTime(takenAt).replace(/\.\d+/, '')}-rev${revision}-${node}`;
}

export function parseSnapshotName(name: string): SnapshotNameParts | undefined {
  const [, time, revision, node] = /^(\d{8}T\d{6})Z-rev(0|[1-9]\d{0,15})-([\w.-]{1,253})$/.exec(name) ?? [];
  const takenAt = time && expandTime(`${time}.000Z`);
  return takenAt && node ? { takenAt, revision: Number(revision), node } : undefined;
}

export function snapshotObjectKeys(
  destination: Location,
  cluster: string,
  name: string,
): { readonly data: string; readonly description: string } {
  const base = `${snapshotsPrefix(destination, cluster)}${name}`;
  return { data: `${base}.db.age`, description: `${base}.json` };
}

export function stateBackupObjectKey(destination: Location, cluster: string, at: string): string {
  return `${stateBackupPrefix(destination, cluster)}${compactTime(at)}.sealed`;
}

/** Returns the time of a state backup, or undefined for any other object. */
export function parseStateBackupObjectKey(key: string): string | undefined {
  const time = /\/state\/(\d{8}T\d{6}\.\d{3}Z)\.sealed$/.exec(key)?.[1];
  return time && expandTime(time);
}

function compactTime(time: string): string {
  return new Date(time).toISOString().replace(/[-:]/g, '');
}

function expandTime(compact: string): string | undefined {
  const time = compact.replace(/^(....)(..)(..)T(..)(..)/, '$1-$2-$3T$4:$5:');
  return new Date(time).toJSON() === time ? time : undefined;
}
