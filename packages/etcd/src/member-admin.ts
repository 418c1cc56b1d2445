/**
 * The agent's {@link EtcdAdmin}. The calls that it polls with use the small client in member-reader.ts, which takes
 * less CPU time and memory. All other calls use the etcd3 library, which is loaded and connected on demand.
 */
import type { EtcdAdmin } from './admin.js';
import type { EtcdConnection } from './etcd3-client.js';
import { alarmIn, encodeMessage, itemsIn } from './foreign-messages.js';
import { type OpenUnaryChannel, openRawRpcClient, readerOf } from './member-reader.js';
import { OnDemandAdmin } from './on-demand-admin.js';

/** Creates a client for one member and connects immediately. Throws the same errors as `connectEtcd`. */
export function connectAdmin(connection: EtcdConnection, open: OpenUnaryChannel): EtcdAdmin {
  const { endpoint } = connection;
  const client = openRawRpcClient(connection, open);
  const library = new OnDemandAdmin(connection);
  return {
    ...readerOf(endpoint, client),
    alarms: () => client.ask('Maintenance/Alarm', encodeMessage(), (reply) => itemsIn(reply, alarmIn)),
    memberAdd: (peerURLs, role) => library.use((admin) => admin.memberAdd(peerURLs, role)),
    memberRemove: (id) => library.use((admin) => admin.memberRemove(id)),
    memberPromote: (id) => library.use((admin) => admin.memberPromote(id)),
    memberUpdate: (id, peerURLs) => library.use((admin) => admin.memberUpdate(id, peerURLs)),
    moveLeader: (to) => library.use((admin) => admin.moveLeader(to)),
    put: (key, value) => library.use((admin) => admin.put(key, value)),
    get: (key) => library.use((admin) => admin.get(key)),
    delete: (key) => library.use((admin) => admin.delete(key)),
    disarm: (alarm) => library.use((admin) => admin.disarm(alarm)),
    lock: (key, owner, ttlSeconds) => library.lock(key, owner, ttlSeconds),
    close() {
      client.close();
      library.close();
    },
  };
}
