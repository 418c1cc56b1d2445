/** Opens a `LeasedKeyReader` on a managed cluster. */
import { agentKeyPrefix, type KeyValue, LeasedKeyReader } from '@etcd-agent/etcd';
import { readAdminCredentials } from '../../store/ca/authority.js';
import type { StateDir } from '../../store/state/state-dir.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { etcdNetwork } from './etcd-network.js';

const deadlineMs = 5_000;
const responseBytesMax = 32 * 1024 ** 2;

export class LiveKeyReader extends LeasedKeyReader<KeyValue> {
  /** For a cluster that is known to have no quorum, where `open` would wait for its timeout. */
  static withoutQuorum(): LiveKeyReader {
    return new LiveKeyReader(undefined);
  }

  static async open({
    state,
    nodeAddresses,
  }: {
    readonly state: StateDir;
    readonly nodeAddresses: readonly NodeAddress[];
  }): Promise<LiveKeyReader> {
    const connection = { ...(await readAdminCredentials(state)), deadlineMs, responseBytesMax };
    const clients = await Promise.all(
      nodeAddresses.map(({ clientURL }) => etcdNetwork.connectKeys({ ...connection, endpoint: clientURL })),
    );
    const probes = clients.map((client) => client.read(Buffer.from(agentKeyPrefix)).then(() => client));
    // Rejects only if every probe fails, which `problem` reports.
    const serving = await Promise.any(probes).catch(() => undefined);
    for (const client of clients) if (client !== serving) client.close();
    return new LiveKeyReader(serving);
  }
}
