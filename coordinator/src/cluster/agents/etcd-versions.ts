/**
 * Reads etcd versions from the nodes rather than from the stored cluster record. The record may be stale, because etcd
 * can be upgraded without the coordinator.
 */

import { type EtcdVersion, parseEtcdVersion } from '@etcd-agent/etcd';
import type { ClusterRecord } from '../../store/state/records.js';
import type { AgentConnections } from '../link/connect.js';
import { collectAnswers } from './optional-query.js';
import { oldestVersion, versionToRecord } from './plan/versions.js';

type Links = Pick<AgentConnections, 'links'>;

/** Returns the etcd version that each node will run after its next restart. Omits nodes whose version is unknown. */
export async function installedEtcdVersions({ links }: Links): Promise<ReadonlyMap<string, EtcdVersion>> {
  const responded = await collectAnswers(links, 'the installed etcd version', (link) =>
    link.call('install.look', {}),
  );
  return new Map(
    responded.flatMap(({ nodeAddress, value: { etcd } }) => {
      const version = etcd.kind === 'found' ? parseEtcdVersion(etcd.version) : undefined;
      return version === undefined ? [] : [[nodeAddress.name, version] as const];
    }),
  );
}

/**
 * Returns the oldest etcd version installed on `nodes`. If no node reports a version, falls back to the one in the
 * stored cluster record.
 */
export async function oldestInstalledVersion(
  { links }: Links,
  nodes: readonly string[],
  record: Pick<ClusterRecord, 'etcdVersion'>,
): Promise<EtcdVersion> {
  const installed = await installedEtcdVersions({
    links: links.filter(({ nodeAddress }) => nodes.includes(nodeAddress.name)),
  });
  return oldestVersion([...installed.values()]) ?? parseEtcdVersion(record.etcdVersion)!;
}

/**
 * Returns the etcd version to store in the cluster record: the oldest version running on the `desired` nodes. Keeps the
 * recorded version if any of those nodes does not report one.
 */
export async function currentEtcdVersion(
  { links }: Links,
  desired: readonly string[],
  { etcdVersion }: Pick<ClusterRecord, 'etcdVersion'>,
): Promise<string> {
  const responded = await collectAnswers(links, 'the running etcd version', (link) =>
    link.call('node.observe', {}),
  );
  const running = desired.map((name) => {
    const etcd = responded.find(({ nodeAddress }) => nodeAddress.name === name)?.value.etcd;
    return etcd?.kind === 'answering' ? etcd.version : undefined;
  });
  return versionToRecord(etcdVersion, running);
}
