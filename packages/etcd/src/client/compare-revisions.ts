/**
 * Detects members that have applied the same raft entries with different results. Unlike a hash comparison, this reads
 * no keys, and it finds a write that is newer than the lowest revision.
 */
import { type EtcdAdmin, EtcdError } from './admin.js';

export interface RevisionSource {
  readonly node: string;
  readonly client: Pick<EtcdAdmin, 'linearizableRead' | 'status'>;
}

export type RevisionComparison =
  | { readonly kind: 'equal' }
  /** A request failed, or clients wrote during the comparison, which can hide a small difference. */
  | { readonly kind: 'unknown' }
  | { readonly kind: 'differ'; readonly nodes: readonly string[]; readonly why: string };

/**
 * After a linearizable read, a member has applied every entry that any member had applied before. A revision that is
 * lower than the previous member's is therefore proof of a difference, and never the result of lag.
 */
export async function compareRevisions(members: readonly RevisionSource[]): Promise<RevisionComparison> {
  let previous: { readonly node: string; readonly revision: bigint } | undefined;
  let hasAdvanced = false;
  try {
    for (const { node, client } of [...members, ...members.slice(0, 1)]) {
      await client.linearizableRead();
      const revision = BigInt((await client.status()).revision);
      if (previous !== undefined && revision < previous.revision)
        return {
          kind: 'differ',
          nodes: [previous.node, node],
          why: `${previous.node} has applied writes that ${node} has not`,
        };
      hasAdvanced ||= previous !== undefined && revision > previous.revision;
      previous = { node, revision };
    }
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    return { kind: 'unknown' };
  }
  return { kind: hasAdvanced ? 'unknown' : 'equal' };
}
