/** Helpers that read the member spec to determine whether a cluster-wide operation, such as a restore, is in progress. */
import { type ClusterOperation, Fault, type MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { effectiveSpec } from '../../member/config/effective-spec.js';

type Host = Pick<AgentHost, 'store' | 'heal'>;

/** The member spec of a node on which a cluster-wide operation of kind `K` is in progress. */
export type OperationSpec<K extends ClusterOperation['kind']> = MemberSpec & {
  readonly hold: Extract<ClusterOperation, { kind: K }>;
};

/** Returns the member spec. Throws a Fault unless the given operation is in progress on this node. */
export async function requireOperationSpec<K extends ClusterOperation['kind']>(
  host: Host,
  operation: string,
  ...kinds: readonly K[]
): Promise<OperationSpec<K>> {
  const spec = await effectiveSpec(host);
  if (spec?.hold?.id === operation && (kinds as readonly string[]).includes(spec.hold.kind))
    return spec as OperationSpec<K>;
  const known = spec?.hold === undefined ? 'no operation' : `operation ${spec.hold.id} (${spec.hold.kind})`;
  throw new Fault(
    'refused',
    `operation ${operation} is not active on this node: ${known} is in progress`,
    'coordinator status shows any operation in progress and the command to resume it',
  );
}

/**
 * Throws a Fault if a cluster-wide operation, such as a restore, is in progress. Call this before making any change
 * that is not part of such an operation.
 */
export async function refuseDuringOperation(host: Host): Promise<void> {
  const hold = (await effectiveSpec(host))?.hold;
  if (hold === undefined) return;
  throw new Fault('refused', `operation ${hold.id} is in progress on this node`, hold.command);
}
