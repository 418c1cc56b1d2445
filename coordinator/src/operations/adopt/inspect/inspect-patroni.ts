/** Finds the Patroni clusters in an etcd that is not managed yet. */
import { findPatroniClusters, LeasedKeyReader, type PatroniSearch } from '@etcd-agent/etcd';
import { openForeignClient } from '../connect/client.js';
import type { ForeignConnection } from '../connect/connection.js';
import type { ClusterFacts } from './plan/facts.js';

export async function searchForeignPatroni(
  connection: ForeignConnection,
  { endpoints, clusterId }: ClusterFacts,
  timeoutMs: number,
): Promise<PatroniSearch> {
  const voter = endpoints.find(
    (each) => each.clusterId === clusterId && each.isHealthy && !each.status?.isLearner,
  );
  const reader =
    voter === undefined
      ? new LeasedKeyReader(undefined)
      : new LeasedKeyReader(openForeignClient(voter.url, connection, timeoutMs));
  return findPatroniClusters(reader).finally(() => reader.close());
}
