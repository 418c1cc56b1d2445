/** Derives each node's etcd settings from the topology. */
import type { EtcdTuning, RehearsedSettings } from '@etcd-agent/protocol';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';
import { etcdTuningOf } from '../../../store/topology/schema/etcd-settings.js';
import type { TopologyFile } from '../../../store/topology/schema/schema.js';

type WithEtcd = Pick<TopologyFile, 'etcd'>;

/**
 * Returns a node's etcd settings from the stored topology. If a rollout is in progress and has already updated this
 * node, returns the new settings instead.
 */
export function nodeEtcdTuning(
  topology: WithEtcd,
  { rollout }: Pick<ClusterRecord, 'rollout'>,
  name: string,
): EtcdTuning {
  return rollout?.find(({ node }) => node === name)?.settings ?? etcdTuningOf(topology);
}

export function isSameEtcdTuning(a: EtcdTuning, b: EtcdTuning): boolean {
  const text = ({ options, ...keys }: EtcdTuning) =>
    JSON.stringify(
      Object.entries({ ...keys, ...options })
        .filter(([, value]) => value !== undefined)
        .sort(),
    );
  return text(a) === text(b);
}

/**
 * Returns one node's etcd settings. Do not reorder the properties. Their order affects the hash of the member spec,
 * which would then no longer match the hash stored in the cluster record.
 */
export function etcdSettingsOf(tuning: EtcdTuning, nodeAddress: NodeAddress): RehearsedSettings {
  return {
    ...tuning,
    dataDir: nodeAddress.dataDir,
    ...(nodeAddress.walDir === undefined ? {} : { walDir: nodeAddress.walDir }),
    listenPeerURLs: [nodeAddress.listenPeerURL],
    listenClientURLs: [...nodeAddress.listenClientURLs, ...(nodeAddress.plaintextURLs ?? [])],
    initialAdvertisePeerURLs: [nodeAddress.peerURL],
    advertiseClientURLs: [...(nodeAddress.advertiseClientURLs ?? [nodeAddress.clientURL])],
  };
}
