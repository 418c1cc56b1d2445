/** Checks the member spec for a cluster-wide operation in progress. */
import { type ClusterOperation, Fault, type MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../host/agent-host.js';
import { effectiveSpec } from '../member/effective-spec.js';

type Where = Pick<AgentHost, 'store' | 'heal'>;

/** A spec with an active operation of kind `K`. */
export type OperationSpec<K extends ClusterOperation['kind']> = MemberSpec & {
  readonly hold: Extract<ClusterOperation, { kind: K }>;
};

/** Returns the spec if `operation` is its active operation. Otherwise, throws a Fault. */
export async function requireOperationSpec<K extends ClusterOperation['kind']>(
  host: Where,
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

/** Throws a Fault if an operation is in progress. Call this before any other change to the member. */
export async function refuseDuringOperation(host: Where): Promise<void> {
  const hold = (await effectiveSpec(host))?.hold;
  if (hold === undefined) return;
  throw new Fault('refused', `operation ${hold.id} is in progress on this node`, hold.command);
}
