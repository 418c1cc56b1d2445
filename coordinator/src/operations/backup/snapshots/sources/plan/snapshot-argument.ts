/** Parses the snapshot argument of `snapshot verify`, `restore` and `data restore --from`. */
import { snapshotNameSchema } from '@etcd-agent/protocol';

export interface SnapshotRequest {
  /** A file, `latest`, NAME, NODE:NAME, s3:NAME or s3:latest. */
  readonly argument: string;
  readonly recoveryFile?: string | undefined;
  readonly credentialsFile?: string | undefined;
  /** Refuses `latest` if a newer snapshot may be in a directory that cannot be read. */
  readonly replacesCluster?: boolean;
}

export interface AgentSnapshotRef {
  readonly kind: 'agent';
  readonly node: string | undefined;
  /** A snapshot name or `latest`. */
  readonly name: string;
}

type ParsedArgument =
  { readonly kind: 'file' } | { readonly kind: 'bucket'; readonly name: string } | AgentSnapshotRef;

export const bucketScheme = 's3:';

/** A node may be called s3. Its snapshots are recognized by their extension, which names in the bucket lack. */
export function parseSnapshotArgument(argument: string, nodes: readonly string[]): ParsedArgument {
  const node = nodes.find((each) => argument.startsWith(`${each}:`));
  const name = node === undefined ? argument : argument.slice(node.length + 1);
  if (argument === 'latest' || snapshotNameSchema.safeParse(name).success)
    return { kind: 'agent', node, name };
  if (!argument.startsWith(bucketScheme)) return { kind: 'file' };
  // Also accept an object's file name, as other S3 clients show it.
  return { kind: 'bucket', name: argument.slice(bucketScheme.length).replace(/\.db\.age$/, '') };
}

export function isLatestAlias(argument: string): boolean {
  return argument === 'latest' || argument === `${bucketScheme}latest`;
}
