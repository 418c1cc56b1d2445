/** Reads how applications use a member, without loading the etcd3 library, which would slow down `status`. */
import { isAuthEnabled } from '../client/auth-client.js';
import { listLeases, readRange } from '../client/read-range.js';
import { type EtcdConnection, openRpc, type RpcChannelFactory } from '../client/rpc.js';
import { singleKeyRange } from '../keys/key-range.js';
import { LeasedKeyReader } from '../review/leased-key-reader.js';
import type { EtcdVersion } from '../versions/versions.js';
import { findPatroniClusters, type PatroniSearch } from './find-patroni.js';

export interface ApplicationFacts {
  readonly isAuthEnabled: boolean;
  readonly patroni: PatroniSearch;
}

/**
 * Requires quorum, and throws EtcdError if a request fails. Without authentication, no Patroni is at risk, so a failed search
 * for it is only part of the result.
 *
 * @param oldest the oldest etcd version in the cluster
 * @param searchMsMax cuts the search short, so a caller that decides on a stop must not set it
 */
export async function readApplications(
  connection: EtcdConnection,
  oldest: EtcdVersion,
  open: RpcChannelFactory,
  searchMsMax = Number.POSITIVE_INFINITY,
): Promise<ApplicationFacts> {
  const rpc = openRpc(connection, open);
  const reader = new LeasedKeyReader({
    listLeases: () => listLeases(rpc),
    read: async (key) => (await readRange(rpc, singleKeyRange(key))).keys[0],
    close: () => rpc.close(),
  });
  try {
    const [isEnabled, patroni] = await Promise.all([
      isAuthEnabled(rpc, oldest),
      findPatroniClusters(reader, searchMsMax),
    ]);
    if (isEnabled && reader.error !== undefined) throw reader.error;
    return { isAuthEnabled: isEnabled, patroni };
  } finally {
    reader.close();
  }
}
