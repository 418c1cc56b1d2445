import type { RehearsedSettings } from '@etcd-agent/protocol';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import type { TopologyFile } from '../../store/topology/schema.js';

/** The etcd settings of one node. The key order is part of the stored spec digests. */
export function etcdSettingsOf(etcd: TopologyFile['etcd'], nodeAddress: NodeAddress): RehearsedSettings {
  const { dataDir: _, clientPort: __, peerPort: ___, install: ____, listenClient: _____, ...tuning } = etcd;
  return {
    ...tuning,
    dataDir: nodeAddress.dataDir,
    listenPeerURLs: [nodeAddress.peerURL],
    listenClientURLs: [...nodeAddress.listenClientURLs],
    initialAdvertisePeerURLs: [nodeAddress.peerURL],
    advertiseClientURLs: [nodeAddress.clientURL],
  };
}
