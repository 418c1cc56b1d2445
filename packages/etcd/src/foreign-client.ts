/**
 * A client for one member of a cluster that we do not manage: etcd 3.2 to 3.7, over http or https, with a
 * client certificate, a password or neither. Only `addAdministrator` and `deleteUser` change data. However, etcd
 * sends some reads through raft, which advances the raft index: a successful login, `alarms`, `users` and `roles`.
 */
import type { Alarm, EtcdError, KeyHash, Member, MemberStatus } from './admin.js';
import { asEtcdError } from './etcd3-errors.js';
import { snapshotOf } from './etcd3-snapshots.js';
import {
  alarmIn,
  encodeMessage,
  type ForeignRole,
  type ForeignUser,
  itemsIn,
  permissionIn,
  type RangePage,
  type RangeQuery,
  rangePageIn,
  rangeRequest,
  textsIn,
} from './foreign-messages.js';
import { type ClusterId, clusterIdFromUint64, type MemberId, memberIdFromUint64, uint64Of } from './ids.js';
import type { Login } from './login-session.js';
import { hashIn, headerIn, membersIn, statusIn } from './member-reader.js';
import type { SnapshotChunk } from './snapshot-client.js';
import { encodeUint64Fields, FieldReader } from './wal-record.js';

type Metadata = Readonly<Record<string, string>>;

/** The network I/O of a {@link ForeignClient}. Failed calls throw an Error that starts with the gRPC status. */
export interface ForeignTransport {
  call(path: string, request: Uint8Array, metadata: Metadata): Promise<Uint8Array>;
  stream(
    call: { readonly path: string; readonly request: Uint8Array; readonly metadata: Metadata },
    signal: AbortSignal,
  ): AsyncIterable<readonly Uint8Array[]>;
  close(): void;
}

/** Failed calls throw EtcdError. */
export class ForeignClient {
  #metadata: Metadata | undefined;

  constructor(
    readonly endpoint: string,
    private readonly transport: ForeignTransport,
    private readonly login?: Login,
  ) {}

  status(): Promise<MemberStatus> {
    return this.ask('Maintenance/Status', encodeMessage(), statusIn);
  }

  /** Returns the member's local view of the membership, and its own IDs. Works without quorum. */
  memberList(): Promise<{ clusterId: ClusterId; memberId: MemberId; members: Member[] }> {
    return this.ask('Cluster/MemberList', encodeMessage(), (reply) => {
      const fields = new FieldReader(reply);
      const header = headerIn(fields.next() && fields.field === 1 ? fields.bytes() : encodeMessage());
      return {
        clusterId: clusterIdFromUint64(header.clusterId),
        memberId: memberIdFromUint64(header.memberId),
        members: membersIn(reply),
      };
    });
  }

  alarms(): Promise<Alarm[]> {
    return this.ask('Maintenance/Alarm', encodeMessage(), (reply) => itemsIn(reply, alarmIn));
  }

  hashKV(revision: string): Promise<KeyHash> {
    return this.ask('Maintenance/HashKV', encodeUint64Fields([revision]), (reply) => hashIn(reply, revision));
  }

  /** See `EtcdAdmin.preload`. */
  preload(): Promise<void> {
    return this.ask('Maintenance/Hash', encodeMessage(), () => undefined);
  }

  /** Transfers leadership. This member must be the leader. */
  moveLeader(to: MemberId): Promise<void> {
    return this.ask('Maintenance/MoveLeader', encodeUint64Fields([uint64Of(to)]), () => undefined);
  }

  range(query: RangeQuery): Promise<RangePage> {
    return this.ask('KV/Range', rangeRequest(query), rangePageIn);
  }

  /**
   * Checks whether authentication is enabled by logging in with an empty user name, which cannot exist. Requires
   * quorum. AuthStatus is not used, because it goes through raft and crashes members older than 3.5.
   */
  isAuthEnabled(): Promise<boolean> {
    return this.send('Auth/Authenticate', encodeMessage(), {}, () => true).catch((error: EtcdError) => {
      if (error.reason.includes(authDisabled)) return false;
      if (error.reason.includes('authentication failed')) return true;
      throw error;
    });
  }

  /** Requires the root role if authentication is enabled. */
  async users(): Promise<ForeignUser[]> {
    const users: ForeignUser[] = [];
    for (const name of await this.ask('Auth/UserList', encodeMessage(), textsIn))
      users.push({ name, roles: await this.ask('Auth/UserGet', encodeMessage(name), textsIn) });
    return users;
  }

  /** Requires the root role if authentication is enabled. */
  async roles(): Promise<ForeignRole[]> {
    const roles: ForeignRole[] = [];
    const read = (reply: Uint8Array) => itemsIn(reply, permissionIn);
    for (const name of await this.ask('Auth/RoleList', encodeMessage(), textsIn))
      roles.push({ name, permissions: await this.ask('Auth/RoleGet', encodeMessage(name), read) });
    return roles;
  }

  /** Creates a user with the root role. If the user exists, its password is left unchanged. */
  async addAdministrator({ name, password }: Login): Promise<void> {
    const isKnown = (await this.ask('Auth/UserList', encodeMessage(), textsIn)).includes(name);
    if (!isKnown) await this.ask('Auth/UserAdd', encodeMessage(name, password()), () => {});
    // etcd grants the root role even if no role of that name has been created.
    if (!(await this.ask('Auth/UserGet', encodeMessage(name), textsIn)).includes('root'))
      await this.ask('Auth/UserGrantRole', encodeMessage(name, 'root'), () => {});
  }

  /** Deletes a user if it exists. */
  async deleteUser(name: string): Promise<void> {
    if ((await this.ask('Auth/UserList', encodeMessage(), textsIn)).includes(name))
      await this.ask('Auth/UserDelete', encodeMessage(name), () => {});
  }

  /** Streams the member's database; see `SnapshotClient.snapshot`. */
  async *snapshot(stallMs: number, signal?: AbortSignal): AsyncGenerator<SnapshotChunk> {
    const metadata = await this.logIn();
    yield* snapshotOf(
      this.endpoint,
      (call, ends) => this.transport.stream({ ...call, metadata }, ends),
      stallMs,
      signal,
    );
  }

  close(): void {
    this.transport.close();
  }

  /** Logs in only when etcd denies a call, because a login requires quorum. This also replaces an expired token. */
  private ask<T>(method: string, request: Uint8Array, read: (reply: Uint8Array) => T): Promise<T> {
    return this.send(method, request, this.#metadata ?? {}, read).catch(async (error: EtcdError) => {
      const isDenied =
        error.kind === 'permissionDenied' || /revision (of auth store|in header) is old/.test(error.reason);
      if (this.login === undefined || !isDenied) throw error;
      return this.send(method, request, await this.logIn(), read);
    });
  }

  private async logIn(): Promise<Metadata> {
    if (this.login === undefined) return {};
    const request = encodeMessage(this.login.name, this.login.password());
    const [token] = await this.send('Auth/Authenticate', request, {}, textsIn).catch((error: EtcdError) => {
      if (error.reason.includes(authDisabled)) return [];
      throw error;
    });
    this.#metadata = token === undefined ? {} : { token };
    return this.#metadata;
  }

  private send<T>(
    method: string,
    request: Uint8Array,
    metadata: Metadata,
    read: (reply: Uint8Array) => T,
  ): Promise<T> {
    return asEtcdError(this.endpoint, async () =>
      read(await this.transport.call(`/etcdserverpb.${method}`, request, metadata)),
    );
  }
}

const authDisabled = 'authentication is not enabled';
