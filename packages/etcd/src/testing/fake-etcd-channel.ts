/** An in-memory etcd behind the gRPC transport interface. The field numbers are those of etcd's rpc.proto. */
import type { EtcdConnection, RpcChannel } from '../client/rpc.js';
import { encodeMessage, ProtobufMessage } from '../protobuf.js';

export const fakeConnection: EtcdConnection = {
  endpoint: 'https://etcd.invalid:2379',
  ca: '',
  cert: '',
  key: '',
  deadlineMs: 1_000,
};

const header = encodeMessage(1n, 1n, 1n);
const reply = (...fields: (Uint8Array | string | bigint | undefined)[]) => encodeMessage(header, ...fields);
const listReply = (items: Iterable<string | Uint8Array>) =>
  Buffer.concat([reply(), ...[...items].map((item) => encodeMessage(undefined, item))]);

export class FakeEtcdChannel implements RpcChannel {
  version = '3.5.30';
  isAuthEnabled = false;
  /** The TTL of each lease, in seconds. */
  readonly leases = new Map<bigint, number>();
  readonly members = new Map<bigint, { peerURLs: string[]; isLearner: boolean }>();
  readonly users = new Map<string, { password: string | null; roles: string[] }>();
  readonly roles = new Set<string>();
  /** The error message of each method that fails. */
  readonly failures = new Map<string, string>();
  private readonly keys = new Map<
    string,
    { value: string; created: bigint; modified: bigint; lease: bigint }
  >();
  private lastId = 0n;

  async call(path: string, request: Uint8Array): Promise<Uint8Array> {
    const method = path.slice(path.lastIndexOf('/') + 1);
    if (this.failures.has(method)) throw new Error(this.failures.get(method));
    const result = this.methods[method]!(new ProtobufMessage(request));
    return result instanceof Uint8Array ? result : reply();
  }

  close(): void {}

  values(): Record<string, string> {
    return Object.fromEntries([...this.keys].map(([key, { value }]) => [key, value]));
  }

  /** Returns the key's new revision. */
  put(key: string, value: string, lease = 0n): string {
    const modified = ++this.lastId;
    this.keys.set(key, { value, lease, modified, created: this.keys.get(key)?.created ?? modified });
    return String(modified);
  }

  expire(id: bigint): void {
    if (!this.leases.delete(id)) throw new Error('5 NOT_FOUND: etcdserver: requested lease not found');
    for (const [key, { lease }] of this.keys) if (lease === id) this.keys.delete(key);
  }

  private readonly methods: Record<string, (request: ProtobufMessage) => unknown> = {
    Status: () => reply(this.version),
    Put: (request) => this.put(request.text(1), request.text(2)),
    Txn: (request) => this.transact(request),
    DeleteRange: (request) => {
      const from = request.text(1);
      const end = request.text(2) || `${from}\0`;
      const deleted = [...this.keys.keys()].filter((key) => key >= from && (end === '\0' || key < end));
      for (const key of deleted) this.keys.delete(key);
      return reply(BigInt(deleted.length));
    },
    LeaseGrant: (request) => {
      this.leases.set(++this.lastId, request.number(1));
      return reply(this.lastId);
    },
    LeaseTimeToLive: (request) => {
      const ttl = BigInt(this.leases.get(request.uint64(1)) ?? 0);
      return reply(request.uint64(1), ttl, ttl);
    },
    LeaseRevoke: (request) => this.expire(request.uint64(1)),
    MemberAdd: (request) => {
      this.members.set(++this.lastId, { peerURLs: request.texts(1), isLearner: request.flag(2) });
      return reply(encodeMessage(this.lastId));
    },
    MemberRemove: (request) => this.members.delete(request.uint64(1)),
    MemberPromote: (request) => Object.assign(this.members.get(request.uint64(1))!, { isLearner: false }),
    MemberUpdate: (request) =>
      Object.assign(this.members.get(request.uint64(1))!, { peerURLs: request.texts(2) }),
    AuthStatus: () => reply(BigInt(this.isAuthEnabled)),
    AuthEnable: () => Object.assign(this, { isAuthEnabled: true }),
    AuthDisable: () => Object.assign(this, { isAuthEnabled: false }),
    Authenticate: () => {
      const reason = this.isAuthEnabled ? 'failed' : 'is not enabled';
      throw new Error(`3 INVALID_ARGUMENT: etcdserver: authentication ${reason}`);
    },
    RoleList: () => listReply(this.roles),
    RoleAdd: (request) => {
      if (this.roles.has(request.text(1))) throw new Error('etcdserver: role name already exists');
      this.roles.add(request.text(1));
    },
    UserList: () => listReply(this.users.keys()),
    UserGet: (request) => listReply(this.users.get(request.text(1))!.roles),
    UserAdd: (request) => {
      if (this.users.has(request.text(1))) throw new Error('etcdserver: user name already exists');
      const password = request.message(3).flag(1) ? null : request.text(2);
      this.users.set(request.text(1), { password, roles: [] });
    },
    UserGrantRole: (request) => this.users.get(request.text(1))!.roles.push(request.text(2)),
    UserDelete: (request) => {
      if (!this.users.delete(request.text(1))) throw new Error('etcdserver: user name not found');
    },
  };

  private transact(request: ProtobufMessage): Uint8Array {
    const succeeded = request.messages(1).every((comparison) => this.isEqual(comparison));
    const responses = request.messages(succeeded ? 2 : 3).map((operation) => {
      for (const put of operation.messages(2)) this.put(put.text(1), put.text(2), put.uint64(3));
      const key = operation.message(1).text(1);
      const found = this.keys.get(key);
      const range = reply(
        found && encodeMessage(key, found.created, found.modified, 1n, found.value, found.lease),
      );
      return encodeMessage(undefined, undefined, encodeMessage(range));
    });
    return Buffer.concat([reply(BigInt(succeeded)), ...responses]);
  }

  private isEqual(comparison: ProtobufMessage): boolean {
    if (comparison.flag(1)) throw new Error('only comparisons for equality are implemented');
    const found = this.keys.get(comparison.text(3));
    const target = ['version', 'create', 'mod', 'value'][comparison.number(2)];
    if (target === 'create') return (found?.created ?? 0n) === comparison.uint64(5);
    if (target === 'mod') return (found?.modified ?? 0n) === comparison.uint64(6);
    return found?.value === comparison.text(7);
  }
}
