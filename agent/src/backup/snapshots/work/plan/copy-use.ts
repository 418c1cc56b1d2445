/** Decides why a working copy is on the host, which determines who may delete it. */
import type { KeptCopy, MemberSpec, WorkingCopyUse } from '@etcd-agent/protocol';

/** The last `work.keep`, and the generation of the spec at that time. */
export interface KeptCopies {
  readonly operation: string;
  readonly generation: number;
  readonly copies: readonly KeptCopy[];
}

/** Outlasts the coordinator's attempts to reconnect. */
export const reconnectMsMax = 75_000;

/**
 * A kept copy needs no release: it lapses with the spec that ends or replaces its operation.
 * @param sha256 the hash, or a prefix of it
 */
export function keptReason(
  sha256: string | undefined,
  spec: Pick<MemberSpec, 'generation' | 'hold' | 'cluster'> | undefined,
  kept: KeptCopies | undefined,
): KeptCopy['reason'] | undefined {
  if (spec === undefined || sha256 === undefined) return undefined;
  const { generation, hold, cluster } = spec;
  if (hold?.kind === 'restore' && hold.snapshot.sha256.startsWith(sha256)) return 'operation';
  if (kept === undefined) return undefined;
  const isUnfinished = generation <= kept.generation || hold?.id === kept.operation;
  const isNeeded = ({ reason }: KeptCopy) =>
    isUnfinished || (reason === 'survivor' && cluster.bootstrapId === kept.operation);
  return kept.copies.find((copy) => copy.sha256.startsWith(sha256) && isNeeded(copy))?.reason;
}

/** @param idleMs the time since a command that uses the copy was last connected, or undefined while one is */
export function copyUse(kept: KeptCopy['reason'] | undefined, idleMs: number | undefined): WorkingCopyUse {
  if (kept !== undefined) return kept;
  if (idleMs === undefined) return 'command';
  return idleMs < reconnectMsMax ? 'disconnected' : 'leftover';
}
