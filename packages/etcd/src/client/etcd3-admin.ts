/**
 * Completes {@link EtcdAdmin} with the calls that use the etcd3 library: membership changes, keys and locks. The other
 * calls are in member-client.ts.
 */
import type { IKeyValue, IMember, IRequestOp, LeaseClient } from 'etcd3';
import { memberIdFromUint64, uint64Of } from '../ids.js';
import { featuresOf, parseEtcdVersion } from '../versions/versions.js';
import { type EtcdAdmin, EtcdError, type LockOutcome, type Member } from './admin.js';
import { probeAuth } from './auth-client.js';
import { etcd3Transport, withEtcd3 } from './etcd3-client.js';
import { createMemberClient, type EtcdReader } from './member-client.js';
import { type EtcdConnection, openRpc, type Rpc, type RpcChannelFactory } from './rpc.js';

/** The longest TTL that an agent of any release gives a lock. */
const lockTtlSecondsMax = 30 * 60;

/**
 * Creates a client with one connection to one member. Throws RangeError if the endpoint is not https or the deadline is
 * not positive. Throws an EtcdError of kind `tls` if the PEM data is invalid.
 * @param open replaces the transport of the etcd3 library, which is then loaded by the first call that needs it
 */
export async function connectEtcd(connection: EtcdConnection, open?: RpcChannelFactory): Promise<EtcdAdmin> {
  const rpc = openRpc(connection, open ?? (await etcd3Transport()));
  const member = createMemberClient(rpc);
  return {
    ...member,
    isAuthEnabled: () => probeAuth(rpc),
    memberAdd: (peerURLs, role) =>
      withEtcd3(rpc, async ({ cluster }) => {
        if (role === 'learner') await assertSupportsLearners(member);
        const reply = await cluster.memberAdd({ peerURLs: [...peerURLs], isLearner: role === 'learner' });
        return { id: memberIdFromUint64(reply.member.ID), members: reply.members.map(memberOf) };
      }),
    async memberRemove(id) {
      await withEtcd3(rpc, ({ cluster }) => cluster.memberRemove({ ID: uint64Of(id) }));
    },
    async memberPromote(id) {
      await withEtcd3(rpc, ({ cluster }) => cluster.memberPromote({ ID: uint64Of(id) }));
    },
    async memberUpdate(id, peerURLs) {
      await withEtcd3(rpc, ({ cluster }) =>
        cluster.memberUpdate({ ID: uint64Of(id), peerURLs: [...peerURLs] }),
      );
    },
    async put(key, value) {
      await withEtcd3(rpc, ({ kv }) => kv.put({ key: Buffer.from(key), value: Buffer.from(value) }));
    },
    async get(key) {
      const [found] = (await withEtcd3(rpc, ({ kv }) => kv.range({ key: Buffer.from(key) }))).kvs;
      return found === undefined ? { kind: 'absent' } : { kind: 'found', value: found.value.toString() };
    },
    async delete(key) {
      const { deleted } = await withEtcd3(rpc, ({ kv }) => kv.deleteRange({ key: Buffer.from(key) }));
      return { deleted: Number(deleted) };
    },
    lock: (key, owner, ttlSeconds) => lock(rpc, Buffer.from(key), Buffer.from(owner), ttlSeconds),
  };
}

function lock(rpc: Rpc, key: Buffer, owner: Buffer, ttlSeconds: number): Promise<LockOutcome> {
  return withEtcd3(rpc, async ({ kv, lease }) => {
    const { ID } = await lease.leaseGrant({ TTL: ttlSeconds });
    // Revoking the lease deletes the key. An already expired lease is not an error.
    const release = async () => {
      await lease.leaseRevoke({ ID }).catch((error: unknown) => {
        if (!/etcdserver: requested lease not found/.test(String(error))) throw error;
      });
    };
    const success: IRequestOp[] = [{ request_put: { key, value: owner, lease: ID } }];
    const taken = await kv.txn({
      compare: [{ key, target: 'Create', result: 'Equal', create_revision: 0 }],
      success,
      failure: [{ request_range: { key } }],
    });
    if (taken.succeeded) return { kind: 'held', release };
    // If we already hold the lock, attach its key to the new lease. The key then survives the expiry of the old lease.
    const renewed = await kv.txn({
      compare: [{ key, target: 'Value', result: 'Equal', value: owner }],
      success,
    });
    if (renewed.succeeded) return { kind: 'held', release };
    // The first transaction read the holder atomically.
    const holder = taken.responses[0]!.response_range.kvs[0]!;
    if (await isAbandoned(holder, lease)) {
      const replaced = await kv.txn({
        compare: [{ key, target: 'Mod', result: 'Equal', mod_revision: holder.mod_revision }],
        success,
      });
      if (replaced.succeeded) return { kind: 'held', release };
    }
    await release();
    return { kind: 'busy', owner: String(holder.value) };
  });
}

/**
 * Whether a lock's key would outlast any owner. Tools that copy keys between clusters drop or replace their leases, and
 * a damaged database can lose one.
 */
async function isAbandoned(
  holder: IKeyValue,
  leases: Pick<LeaseClient, 'leaseTimeToLive'>,
): Promise<boolean> {
  if (holder.lease === '0') return true;
  try {
    // etcd reports a granted TTL of 0 for a lease that does not exist.
    const ttlSeconds = Number((await leases.leaseTimeToLive({ ID: holder.lease })).grantedTTL);
    return ttlSeconds === 0 || ttlSeconds > lockTtlSecondsMax;
  } catch {
    // Callers proceed without the lock after some errors, which must not happen while it has a holder.
    return false;
  }
}

/** Throws unless the server supports learners. Servers older than 3.4 would silently add a voter instead. */
async function assertSupportsLearners(member: EtcdReader): Promise<void> {
  const { version } = await member.status().catch((error: EtcdError) => {
    // Only etcd 3.5 and later check permissions on status requests, so the server supports learners.
    if (error.kind === 'permissionDenied') return { version: '3.5.0' };
    throw error;
  });
  const parsed = parseEtcdVersion(version);
  if (parsed !== undefined && featuresOf(parsed).learners) return;
  throw new EtcdError(
    'other',
    member.endpoint,
    `etcd ${version} does not support learners; no member was added`,
  );
}

function memberOf(row: IMember): Member {
  return {
    id: memberIdFromUint64(row.ID),
    name: row.name,
    peerURLs: row.peerURLs,
    clientURLs: row.clientURLs,
    role: row.isLearner ? 'learner' : 'voter',
    started: row.name !== '',
  };
}
