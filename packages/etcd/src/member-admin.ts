/**
 * The agent's {@link EtcdAdmin}. The calls that it polls with use the small client in member-reader.ts, which takes
 * less CPU time and memory. All other calls use the etcd3 library, which is loaded and connected on first use.
 */
import { type EtcdAdmin, EtcdError } from './admin.js';
import { connectEtcd } from './etcd3-admin.js';
import type { EtcdConnection } from './etcd3-client.js';
import { alarmIn, encodeMessage, itemsIn } from './foreign-messages.js';
import { type OpenUnaryChannel, openRawRpcClient, readerOf } from './member-reader.js';

/** Creates a client for one member and connects immediately. Throws the same errors as `connectEtcd`. */
export function connectAdmin(connection: EtcdConnection, open: OpenUnaryChannel): EtcdAdmin {
  const { endpoint } = connection;
  const client = openRawRpcClient(connection, open);
  let loading: Promise<EtcdAdmin> | undefined;
  let isClosed = false;
  const library = async () => {
    if (!isClosed) loading ??= connectEtcd(connection);
    const admin = await loading;
    if (isClosed || admin === undefined)
      throw new EtcdError('unreachable', endpoint, 'the client was closed');
    return admin;
  };
  return {
    ...readerOf(endpoint, client),
    alarms: () => client.ask('Maintenance/Alarm', encodeMessage(), (reply) => itemsIn(reply, alarmIn)),
    memberAdd: async (peerURLs, role) => (await library()).memberAdd(peerURLs, role),
    memberRemove: async (id) => (await library()).memberRemove(id),
    memberPromote: async (id) => (await library()).memberPromote(id),
    memberUpdate: async (id, peerURLs) => (await library()).memberUpdate(id, peerURLs),
    moveLeader: async (to) => (await library()).moveLeader(to),
    put: async (key, value) => (await library()).put(key, value),
    get: async (key) => (await library()).get(key),
    delete: async (key) => (await library()).delete(key),
    disarm: async (alarm) => (await library()).disarm(alarm),
    lock: async (key, owner, ttlSeconds) => (await library()).lock(key, owner, ttlSeconds),
    close() {
      isClosed = true;
      client.close();
      loading?.then((admin) => admin.close()).catch(() => {});
    },
  };
}
