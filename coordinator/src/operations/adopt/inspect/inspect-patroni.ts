/** Finds the Patroni clusters in an etcd that is not managed yet. */
import { LiveKeyReader } from '../../../cluster/members/live-key-reader.js';
import { findPatroniClusters } from '../../../cluster/patroni/find-patroni.js';
import type { PatroniSearch } from '../../../cluster/patroni/plan/facts.js';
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
      ? LiveKeyReader.withoutQuorum()
      : LiveKeyReader.over(openForeignClient(voter.url, connection, timeoutMs));
  return findPatroniClusters(reader).finally(() => reader.close());
}
