/** Gets the current revision using a linearizable read. */
import { connectReader } from '@etcd-agent/etcd';
import { openGrpc } from '@etcd-agent/platform';
import type { AdminCredentials } from '../../cluster/core/probe-members.js';

const callMsMax = 10_000;

export async function newestRevision(endpoint: string, credentials: AdminCredentials): Promise<bigint> {
  const reader = connectReader({ endpoint, ...credentials, deadlineMs: callMsMax }, openGrpc);
  try {
    await reader.linearizableRead();
    return BigInt((await reader.status()).revision);
  } finally {
    reader.close();
  }
}
