/**
 * A client for one member of a cluster that we do not manage: etcd 3.2 to 3.7, over http or https, with a
 * client certificate, a password or neither. Only `addAdministrator` and `deleteUser` change data. However, etcd
 * sends some reads through raft, which advances the raft index: a successful login, `users` and, before etcd 3.4, `alarms`.
 */
import type { LeaseReader, StoredKey } from '../keys/key-client.js';
import { singleKeyRange } from '../keys/key-range.js';
import { type EtcdUser, listUsers, probeAuth } from './auth-client.js';
import { withEtcd3 } from './etcd3-client.js';
import { type Login, operatorSession } from './login-session.js';
import { createMemberClient, type EtcdMemberClient, listMembers } from './member-client.js';
import { listLeases, type RangePage, type RangeQuery, readRange } from './read-range.js';
import { Rpc, type RpcChannel } from './rpc.js';
import { createSnapshotClient, type RpcStreamFactory, type SnapshotClient } from './snapshot-client.js';

/** Failed calls throw EtcdError. */
export interface ForeignEtcdClient
  extends Pick<
      EtcdMemberClient,
      'endpoint' | 'status' | 'alarms' | 'hashKV' | 'preload' | 'records' | 'moveLeader' | 'close'
    >,
    LeaseReader,
    Pick<SnapshotClient, 'snapshot'> {
  /** Returns the member's local view of the membership, and its own IDs. Works without quorum. */
  memberList(): ReturnType<typeof listMembers>;
  range(query: RangeQuery): Promise<RangePage>;
  read(key: Uint8Array): Promise<StoredKey | undefined>;
  /** Requires quorum. */
  isAuthEnabled(): Promise<boolean>;
  /** Requires the root role if authentication is enabled. */
  users(): Promise<EtcdUser[]>;
  /** Creates a user with the root role. If the user exists, its password is left unchanged. */
  addAdministrator(login: Login): Promise<void>;
  /** Deletes a user if it exists. */
  deleteUser(name: string): Promise<void>;
}

export function connectForeignEtcd(
  { endpoint, deadlineMs, login }: { endpoint: string; deadlineMs: number; login?: Login | undefined },
  channel: RpcChannel,
  openStream: RpcStreamFactory,
): ForeignEtcdClient {
  const session = login && operatorSession(endpoint, () => rpc.authenticate(login));
  const rpc: Rpc = new Rpc(endpoint, channel, deadlineMs, session);
  return {
    ...createMemberClient(rpc),
    ...createSnapshotClient(rpc, openStream),
    memberList: () => listMembers(rpc, false),
    range: (query) => readRange(rpc, query),
    read: async (key) => (await readRange(rpc, singleKeyRange(key))).keys[0],
    listLeases: () => listLeases(rpc),
    isAuthEnabled: () => probeAuth(rpc),
    users: () => listUsers(rpc),
    addAdministrator: ({ name, password }) =>
      withEtcd3(rpc, async ({ auth }) => {
        if (!(await auth.userList()).users.includes(name)) await auth.userAdd({ name, password: password() });
        // etcd grants the root role even if no role of that name has been created.
        if (!(await auth.userGet({ name })).roles.includes('root'))
          await auth.userGrantRole({ user: name, role: 'root' });
      }),
    deleteUser: (name) =>
      withEtcd3(rpc, async ({ auth }) => {
        if ((await auth.userList()).users.includes(name)) await auth.userDelete({ name });
      }),
  };
}
