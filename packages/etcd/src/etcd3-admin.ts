/**
 * Implements {@link EtcdAdmin} with the etcd3 library and converts the library's string IDs and enums. etcd3-client.ts
 * configures the library so that it never retries or fails over.
 */
import type { Etcd3, IHashKVResponse, IMember } from 'etcd3';
import type { Alarm, EtcdAdmin, KeyHash, LockOutcome, Member, MemberStatus } from './admin.js';
import { EtcdError } from './admin.js';
import { type EtcdConnection, openEtcd3 } from './etcd3-client.js';
import { asEtcdError, toEtcdError } from './etcd3-errors.js';
import { clusterIdFromUint64, type MemberId, memberIdFromUint64, uint64Of } from './ids.js';
import { featuresOf, parseEtcdVersion } from './versions.js';

/**
 * Creates an etcd client. The connection is opened lazily on the first call. Throws RangeError if the endpoint is not
 * https or the deadline is not positive. Throws an EtcdError of kind `tls` if the PEM data is invalid.
 */
export async function connectEtcd(connection: EtcdConnection): Promise<EtcdAdmin> {
  return new Etcd3Admin(connection.endpoint, await openEtcd3(connection));
}

class Etcd3Admin implements EtcdAdmin {
  constructor(
    readonly endpoint: string,
    private readonly client: Etcd3,
  ) {}

  status(): Promise<MemberStatus> {
    return this.call(async () => {
      const reply = await this.client.maintenance.status();
      const inUse = Number((reply as { dbSizeInUse?: string }).dbSizeInUse ?? 0);
      return {
        version: reply.version,
        memberId: memberIdFromUint64(reply.header.member_id),
        clusterId: clusterIdFromUint64(reply.header.cluster_id),
        leader: reply.leader === '0' ? 'none' : memberIdFromUint64(reply.leader),
        dbSizeBytes: Number(reply.dbSize),
        ...(inUse === 0 ? {} : { dbSizeInUseBytes: inUse }),
        raftIndex: reply.raftIndex,
        raftTerm: reply.raftTerm,
        raftAppliedIndex: (reply as { raftAppliedIndex?: string }).raftAppliedIndex ?? '0',
        revision: reply.header.revision,
        errors: (reply as { errors?: string[] }).errors ?? [],
        // This field is in the library's .proto but missing from its types.
        isLearner: (reply as { isLearner?: boolean }).isLearner === true,
      };
    });
  }

  memberList({ linearizable }: { readonly linearizable: boolean }): Promise<Member[]> {
    return this.call(async () => {
      // etcd 3.4 and older ignore the `linearizable` flag on this request. To get an up-to-date list on every version,
      // do a linearizable read first. This forces the member to apply all committed entries.
      if (linearizable) await this.readLinearizably(healthKey);
      const reply = await this.client.cluster.memberList({ linearizable });
      return reply.members.map(memberOf);
    });
  }

  memberAdd(
    peerURLs: readonly string[],
    role: Member['role'],
  ): Promise<{ readonly id: MemberId; readonly members: readonly Member[] }> {
    return this.call(async () => {
      if (role === 'learner') await this.assertKnowsLearners();
      const request = { peerURLs: [...peerURLs], isLearner: role === 'learner' };
      const reply = await this.client.cluster.memberAdd(request);
      return { id: memberIdFromUint64(reply.member.ID), members: reply.members.map(memberOf) };
    });
  }

  memberRemove(id: MemberId): Promise<void> {
    return this.call(async () => {
      await this.client.cluster.memberRemove({ ID: uint64Of(id) });
    });
  }

  memberPromote(id: MemberId): Promise<void> {
    return this.call(async () => {
      await this.client.cluster.memberPromote({ ID: uint64Of(id) });
    });
  }

  memberUpdate(id: MemberId, peerURLs: readonly string[]): Promise<void> {
    return this.call(async () => {
      await this.client.cluster.memberUpdate({ ID: uint64Of(id), peerURLs: [...peerURLs] });
    });
  }

  moveLeader(to: MemberId): Promise<void> {
    return this.call(async () => {
      await this.client.maintenance.moveLeader({ targetID: uint64Of(to) });
    });
  }

  hashKV(revision: string): Promise<KeyHash> {
    return this.call(async () => {
      const reply = await hashKvOf(this.client)({ revision });
      return {
        hash: Number(reply.hash),
        // The response header reports the latest revision, which may not be the revision that was hashed. Use the
        // header only if the caller requested the latest revision ("0").
        revision: revision === '0' ? reply.header.revision : revision,
        compactRevision: reply.compact_revision,
      };
    });
  }

  preload(): Promise<void> {
    return this.call(async () => {
      await this.client.maintenance.hash();
    });
  }

  put(key: string, value: string): Promise<void> {
    return this.call(async () => {
      await this.client.put(key).value(value).exec();
    });
  }

  get(key: string): ReturnType<EtcdAdmin['get']> {
    return this.call(async () => {
      const value = await this.client.get(key).string();
      return value === null ? { kind: 'absent' } : { kind: 'found', value };
    });
  }

  delete(key: string): Promise<{ readonly deleted: number }> {
    return this.call(async () => {
      const reply = await this.client.delete().key(key).exec();
      return { deleted: Number(reply.deleted) };
    });
  }

  linearizableRead(): ReturnType<EtcdAdmin['linearizableRead']> {
    return this.call(async () => {
      const started = performance.now();
      const permitted = await this.readLinearizably(healthKey);
      return { tookMs: performance.now() - started, permitted };
    });
  }

  alarms(): Promise<Alarm[]> {
    return this.call(async () => {
      // An empty request lists all alarms, because the action defaults to GET and the alarm type to NONE.
      const reply = await this.client.maintenance.alarm({});
      return reply.alarms.map((each) => ({
        memberId: memberIdFromUint64(each.memberID),
        type: String(each.alarm).toUpperCase(),
      }));
    });
  }

  disarm(alarm: Alarm): Promise<void> {
    return this.call(async () => {
      await this.client.maintenance.alarm({
        action: 'Deactivate',
        memberID: uint64Of(alarm.memberId),
        alarm: alarm.type === 'CORRUPT' ? 'Corrupt' : 'Nospace',
      } as never);
    });
  }

  lock(key: string, owner: string, ttlSeconds: number): Promise<LockOutcome> {
    return this.call(async () => {
      const { ID } = await this.client.leaseClient.leaseGrant({ TTL: ttlSeconds });
      const taken = await this.client
        .if(key, 'Create', '==', 0)
        .then(this.client.put(key).value(owner).lease(ID))
        .else(this.client.get(key))
        .commit();
      if (taken.succeeded) return { kind: 'held', release: () => this.call(() => this.revoke(ID)) };
      // If we already hold the lock, attach the lock key to the new lease. The key then survives the expiry of the old
      // lease.
      const renewed = await this.client
        .if(key, 'Value', '==', owner)
        .then(this.client.put(key).value(owner).lease(ID))
        .commit();
      if (renewed.succeeded) return { kind: 'held', release: () => this.call(() => this.revoke(ID)) };
      await this.revoke(ID);
      // The lock is already held. Get the holder's name from the first transaction, whose `else` branch read the key
      // atomically.
      return { kind: 'busy', owner: String(taken.responses[0]?.response_range.kvs[0]?.value) };
    });
  }

  close(): void {
    this.client.close();
  }

  /**
   * Performs a linearizable read and returns whether it was permitted. Even a denied read proves that the cluster has
   * quorum, because etcd confirms leadership before it checks permissions.
   */
  private async readLinearizably(key: string): Promise<boolean> {
    try {
      await this.client.get(key).exec();
      return true;
    } catch (error) {
      if (!/etcdserver: permission denied/.test(String(error))) throw error;
      return false;
    }
  }

  /** Revokes a lease, which deletes its keys. An already expired lease is not an error. */
  private async revoke(lease: string): Promise<void> {
    try {
      await this.client.leaseClient.leaseRevoke({ ID: lease });
    } catch (error) {
      if (!/etcdserver: requested lease not found/.test(String(error))) throw error;
    }
  }

  /** Throws unless the server supports learners. Servers older than 3.4 would silently add a voter instead. */
  private async assertKnowsLearners(): Promise<void> {
    const { version } = await this.client.maintenance.status().catch((error: unknown) => {
      // Only etcd 3.5 and later check permissions on status requests, so a permission error means that the server is
      // new enough to support learners.
      if (toEtcdError(this.endpoint, error).kind === 'permissionDenied') return { version: '3.5.0' };
      throw error;
    });
    const parsed = parseEtcdVersion(version);
    if (parsed !== undefined && featuresOf(parsed).learners) return;
    throw new EtcdError(
      'other',
      this.endpoint,
      `etcd ${version} does not support learners; no member was added`,
    );
  }

  private call<T>(run: () => Promise<T>): Promise<T> {
    return asEtcdError(this.endpoint, run);
  }
}

/**
 * Works around a bug in the etcd3 library, whose `hashKV` calls a nonexistent gRPC client method. The correct method
 * name is "hashKv".
 */
function hashKvOf(client: Etcd3): (request: { revision: string }) => Promise<IHashKVResponse> {
  const { client: pool } = client.maintenance as unknown as {
    readonly client: { exec(service: 'Maintenance', method: 'hashKv', request: object): Promise<unknown> };
  };
  return async (request) => (await pool.exec('Maintenance', 'hashKv', request)) as IHashKVResponse;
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

/** The key that `etcdctl endpoint health` reads. It need not exist. */
const healthKey = 'health';
