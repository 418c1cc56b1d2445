/** Which etcd the nodes have now. The record names the one that there was when it was written, and hosts are upgraded by any means. */
import { type EtcdVersion, parseEtcdVersion } from '@etcd-agent/etcd';
import type { ClusterRecord } from '../../store/state/records.js';
import type { Reached } from '../link/connect.js';
import { askAgents } from './ask-agents.js';
import { oldestOf, versionToRecord } from './plan/versions.js';

type Links = Pick<Reached, 'links'>;

/** By node, the etcd that its next start takes. Nodes that cannot tell are left out. */
export async function installedEtcds({ links }: Links): Promise<ReadonlyMap<string, EtcdVersion>> {
  const { answered } = await askAgents({ links, failures: [] }, (link) => link.call('install.look', {}));
  return new Map(
    answered.flatMap(({ nodeAddress, value: { etcd } }) => {
      const version = etcd.kind === 'found' ? parseEtcdVersion(etcd.version) : undefined;
      return version === undefined ? [] : [[nodeAddress.name, version] as const];
    }),
  );
}

/** The oldest etcd that is installed on these nodes; where none of them tells, the one on record. */
export async function oldestInstalled(
  { links }: Links,
  nodes: readonly string[],
  record: Pick<ClusterRecord, 'etcdVersion'>,
): Promise<EtcdVersion> {
  const installed = await installedEtcds({
    links: links.filter(({ nodeAddress }) => nodes.includes(nodeAddress.name)),
  });
  return oldestOf([...installed.values()]) ?? parseEtcdVersion(record.etcdVersion)!;
}

/** What the record is to say once all members run another etcd than it says; `wanted`: their nodes. */
export async function versionNow(
  { links }: Links,
  wanted: readonly string[],
  { etcdVersion }: Pick<ClusterRecord, 'etcdVersion'>,
): Promise<string> {
  const { answered } = await askAgents({ links, failures: [] }, (link) => link.call('node.observe', {}));
  const running = wanted.map((name) => {
    const etcd = answered.find(({ nodeAddress }) => nodeAddress.name === name)?.value.etcd;
    return etcd?.kind === 'answering' ? etcd.version : undefined;
  });
  return versionToRecord(etcdVersion, running);
}
