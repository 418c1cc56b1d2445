/** Hashes every member's keyspace at the same revision. */
import { connectReader, EtcdError, hashAt } from '@etcd-agent/etcd';
import { openGrpc } from '@etcd-agent/platform';
import type { MemberState } from '../../cluster/core/plan/member-states.js';
import type { AdminCredentials } from '../../cluster/core/probe-members.js';
import type { MemberHash } from './plan/disarm-rules.js';

/** Timeout for a HashKV request, which can be slow because etcd reads the entire keyspace. */
const hashMsMax = 60_000;

export async function hashMembers(
  members: readonly MemberState[],
  revision: string,
  credentials: AdminCredentials,
): Promise<MemberHash[]> {
  return Promise.all(
    members.map(async ({ node, endpoint, version }) => {
      const admin = connectReader({ endpoint, ...credentials, deadlineMs: hashMsMax }, openGrpc);
      try {
        // A linearizable read ensures that the member has applied the requested revision.
        await admin.linearizableRead();
        const { hash, compactRevision } = await hashAt(admin, revision);
        return { node, version, hash, compactRevision, why: '' };
      } catch (error) {
        if (!(error instanceof EtcdError)) throw error;
        return { node, version, hash: undefined, compactRevision: undefined, why: error.message };
      } finally {
        admin.close();
      }
    }),
  );
}
