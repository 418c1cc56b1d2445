/**
 * Implements the subset of {@link EtcdAdmin} that short-lived commands use. The protobuf messages are encoded by hand,
 * because loading the etcd3 library would take longer than the calls themselves.
 */
import type { EtcdAdmin, KeyHash, Member, MemberStatus } from './admin.js';
import { EtcdError } from './admin.js';
import { assertConnection, type EtcdConnection } from './etcd3-client.js';
import { toEtcdError } from './etcd3-errors.js';
import { clusterIdFromUint64, type MemberId, memberIdFromUint64, uint64Of } from './ids.js';
import { type Login, LoginSession } from './login-session.js';
import { encodeUint64Fields, FieldReader } from './wal-record.js';

export type EtcdReader = Pick<EtcdAdmin, 'endpoint' | 'status' | 'memberList' | 'linearizableRead' | 'close'>;

interface MemberCalls extends Pick<EtcdAdmin, 'hashKV' | 'preload' | 'moveLeader'> {
  /**
   * Tests whether the cluster can commit writes by sending a no-op request through raft. Unlike a put, it does not
   * change the revision and cannot raise the NOSPACE alarm.
   */
  probeWrite(): Promise<void>;
}

/**
 * Opens a connection for unary gRPC calls. A failed call throws an Error whose message starts with the gRPC status. The
 * caller supplies the implementation, because it requires network I/O.
 */
export type OpenUnaryChannel = (server: Omit<EtcdConnection, 'deadlineMs'>) => {
  call(
    path: string,
    request: Uint8Array,
    deadlineMs: number,
    metadata?: Readonly<Record<string, string>>,
  ): Promise<Uint8Array>;
  close(): void;
};

type Ask = <T>(method: string, request: Uint8Array, read: (reply: Uint8Array) => T) => Promise<T>;

/**
 * Connects to one member and returns a client for raw RPCs such as `Maintenance/Status`. Throws the same errors as
 * `connectEtcd`. Failed RPCs throw EtcdError.
 */
export function openRawRpcClient(
  connection: EtcdConnection,
  open: OpenUnaryChannel,
): { readonly ask: Ask; readonly close: () => void } {
  assertConnection(connection);
  const { endpoint, deadlineMs, login } = connection;
  const calls = opened(connection, open);
  const session =
    login &&
    new LoginSession(endpoint, login.name, async (at) => {
      const member = at === endpoint ? calls : opened({ ...connection, endpoint: at }, open);
      try {
        return tokenIn(await member.call('/etcdserverpb.Auth/Authenticate', loginRequest(login), deadlineMs));
      } finally {
        if (member !== calls) member.close();
      }
    });
  return {
    async ask(method, request, read) {
      const send = (token?: string) =>
        calls.call(`/etcdserverpb.${method}`, request, deadlineMs, token === undefined ? {} : { token });
      try {
        return read(await (session?.call(send) ?? send()));
      } catch (error) {
        throw toEtcdError(endpoint, error);
      }
    },
    close: () => calls.close(),
  };
}

/** Encodes an AuthenticateRequest. Both fields are shorter than 128 bytes, so each length takes one byte. */
function loginRequest({ name, password }: Login): Uint8Array {
  const fields = [name, password()].map((text) => Buffer.from(text));
  return Uint8Array.from(fields.flatMap((bytes, at) => [((at + 1) << 3) | 2, bytes.length, ...bytes]));
}

function tokenIn(reply: Uint8Array): string {
  for (const fields = new FieldReader(reply); fields.next(); ) if (fields.field === 2) return textOf(fields);
  return '';
}

export const statusPath = 'Maintenance/Status';

/** Creates a lightweight client for one member and connects immediately. Throws the same errors as `connectEtcd`. */
export function connectReader(connection: EtcdConnection, open: OpenUnaryChannel): EtcdReader & MemberCalls {
  return readerOf(connection.endpoint, openRawRpcClient(connection, open));
}

export function readerOf(
  endpoint: string,
  { ask, close }: ReturnType<typeof openRawRpcClient>,
): EtcdReader & MemberCalls {
  const linearizableRead = async () => {
    const started = performance.now();
    const permitted = await ask('KV/Range', healthKey, () => true).catch((error: EtcdError) => {
      // A denied read still proves that there is quorum, because etcd confirms leadership before it checks permissions.
      if (/etcdserver: permission denied/.test(error.message)) return false;
      throw error;
    });
    return { tookMs: performance.now() - started, permitted };
  };
  return {
    endpoint,
    status: () => ask(statusPath, noFields, statusIn),
    linearizableRead,
    probeWrite: () => ask('KV/DeleteRange', emptyRange, () => undefined),
    moveLeader: (to) => ask('Maintenance/MoveLeader', encodeUint64Fields([uint64Of(to)]), () => undefined),
    hashKV: (revision) =>
      ask('Maintenance/HashKV', encodeUint64Fields([revision]), (reply) => hashIn(reply, revision)),
    preload: () => ask('Maintenance/Hash', noFields, () => undefined),
    async memberList({ linearizable }) {
      // etcd 3.4 and older ignore `linearizable` in a member list request, so first perform a linearizable read to
      // bring the member up to date.
      if (linearizable) await linearizableRead();
      return ask('Cluster/MemberList', linearizable ? firstFieldTrue : noFields, membersIn);
    },
    close,
  };
}

function opened(connection: EtcdConnection, open: OpenUnaryChannel): ReturnType<OpenUnaryChannel> {
  try {
    return open(connection);
  } catch (cause) {
    const why = `the certificates cannot be used: ${String(cause)}`;
    throw new EtcdError('tls', connection.endpoint, why, cause);
  }
}

const noFields = new Uint8Array(0);
/** An encoded MemberListRequest with `linearizable` (field 1) set to true. */
const firstFieldTrue = Uint8Array.of(1 << 3, 1);
/** An encoded RangeRequest for `health`, the key that `etcdctl endpoint health` reads. The key need not exist. */
const healthKey = Uint8Array.of((1 << 3) | 2, 6, ...Buffer.from('health'));
/**
 * The key used for write probes. It is padded so that a probe is about as large as a small transaction, such as the one
 * that acquires the cluster lock.
 */
const probeKey = Buffer.from('/etcd-agent/write-probe'.padEnd(100, '-'));
/**
 * A DeleteRangeRequest that deletes nothing. The range is empty because `key` (field 1) equals the exclusive
 * `range_end` (field 2).
 */
const emptyRange = Uint8Array.from(
  [1, 2].flatMap((field) => [(field << 3) | 2, probeKey.length, ...probeKey]),
);

/** Decodes a StatusResponse. Missing fields default to zero values, which protobuf omits on the wire. */
export function statusIn(reply: Uint8Array): MemberStatus {
  let header: Header = { clusterId: '0', memberId: '0', revision: '0' };
  let version = '';
  let leader: MemberId | 'none' = 'none';
  let dbSizeBytes = 0;
  let dbSizeInUseBytes = 0;
  let isLearner = false;
  const raft = { raftIndex: '0', raftTerm: '0', raftAppliedIndex: '0' };
  const errors: string[] = [];
  for (const fields = new FieldReader(reply); fields.next(); ) {
    if (fields.field === 1) header = headerIn(fields.bytes());
    else if (fields.field === 2) version = textOf(fields);
    else if (fields.field === 3) dbSizeBytes = Number(fields.uint64());
    else if (fields.field === 4) leader = memberIdFromUint64(String(fields.uint64()));
    else if (fields.field === 5) raft.raftIndex = String(fields.uint64());
    else if (fields.field === 6) raft.raftTerm = String(fields.uint64());
    else if (fields.field === 7) raft.raftAppliedIndex = String(fields.uint64());
    else if (fields.field === 8) errors.push(textOf(fields));
    else if (fields.field === 9) dbSizeInUseBytes = Number(fields.uint64());
    else if (fields.field === 10) isLearner = fields.uint64() !== 0;
  }
  return {
    version,
    memberId: memberIdFromUint64(header.memberId),
    clusterId: clusterIdFromUint64(header.clusterId),
    leader,
    dbSizeBytes,
    ...(dbSizeInUseBytes === 0 ? {} : { dbSizeInUseBytes }),
    ...raft,
    revision: header.revision,
    errors,
    isLearner,
  };
}

/**
 * Decodes a HashKVResponse. The caller passes in the `requested` revision because the response header carries only the
 * member's latest revision.
 */
export function hashIn(reply: Uint8Array, requested: string): KeyHash {
  const result = { hash: 0, revision: requested, compactRevision: '0' };
  for (const fields = new FieldReader(reply); fields.next(); ) {
    if (fields.field === 1 && requested === '0') result.revision = headerIn(fields.bytes()).revision;
    else if (fields.field === 2) result.hash = Number(fields.uint64());
    else if (fields.field === 3) result.compactRevision = String(BigInt.asIntN(64, BigInt(fields.uint64())));
  }
  return result;
}

/** A decoded etcd response header. All values are decimal strings. */
interface Header {
  readonly clusterId: string;
  readonly memberId: string;
  readonly revision: string;
}

export function headerIn(message: Uint8Array): Header {
  const numbers = ['0', '0', '0', '0'];
  for (const fields = new FieldReader(message); fields.next(); )
    numbers[fields.field] = String(fields.uint64());
  const [, clusterId, memberId, revision] = numbers as [string, string, string, string];
  return { clusterId, memberId, revision };
}

/** Decodes a MemberListResponse. */
export function membersIn(reply: Uint8Array): Member[] {
  const members: Member[] = [];
  for (const fields = new FieldReader(reply); fields.next(); )
    if (fields.field === 2) members.push(memberIn(fields.bytes()));
  return members;
}

function memberIn(message: Uint8Array): Member {
  let id = memberIdFromUint64('0');
  let name = '';
  let role: Member['role'] = 'voter';
  const peerURLs: string[] = [];
  const clientURLs: string[] = [];
  for (const fields = new FieldReader(message); fields.next(); ) {
    if (fields.field === 1) id = memberIdFromUint64(String(fields.uint64()));
    else if (fields.field === 2) name = textOf(fields);
    else if (fields.field === 3) peerURLs.push(textOf(fields));
    else if (fields.field === 4) clientURLs.push(textOf(fields));
    else if (fields.field === 5 && fields.uint64() !== 0) role = 'learner';
  }
  return { id, name, peerURLs, clientURLs, role, started: name !== '' };
}

export function textOf(fields: FieldReader): string {
  return Buffer.from(fields.bytes()).toString('utf8');
}
