/**
 * Implements the calls of {@link EtcdAdmin} that inspect and maintain one member. Their messages are encoded by hand,
 * because polls and short-lived commands use them, and loading the etcd3 library takes longer than the calls themselves.
 * The field numbers are those of etcd's rpc.proto, and are the same in etcd 3.2 to 3.7.
 */

import { type ClusterId, clusterIdFromUint64, type MemberId, memberIdFromUint64, uint64Of } from '../ids.js';
import { encodeMessage, type ProtobufMessage } from '../protobuf.js';
import { isAtLeast, parseEtcdVersion } from '../versions/versions.js';
import { type Alarm, type EtcdAdmin, EtcdError, type Member, type MemberStatus } from './admin.js';
import { readRecords } from './read-range.js';
import { type EtcdConnection, openRpc, type Rpc, type RpcChannelFactory } from './rpc.js';

export type EtcdReader = Pick<EtcdAdmin, 'endpoint' | 'status' | 'memberList' | 'linearizableRead' | 'close'>;

export interface EtcdMemberClient
  extends EtcdReader,
    Pick<
      EtcdAdmin,
      | 'alarms'
      | 'barrier'
      | 'disarm'
      | 'hashKV'
      | 'preload'
      | 'records'
      | 'moveLeader'
      | 'compact'
      | 'defragment'
    > {
  /**
   * Tests whether the cluster can commit writes by sending a no-op request through raft. Unlike a put, it does not
   * change the revision and cannot raise the NOSPACE alarm.
   */
  probeWrite(): Promise<void>;
}

/** Creates a client that never loads the etcd3 library. Throws the same errors as `connectEtcd`. */
export function connectMemberClient(connection: EtcdConnection, open: RpcChannelFactory): EtcdMemberClient {
  return createMemberClient(openRpc(connection, open));
}

export function createMemberClient(rpc: Rpc): EtcdMemberClient {
  const send = async (...call: Parameters<Rpc['call']>) => void (await rpc.call(...call));
  return {
    endpoint: rpc.endpoint,
    status: async () => statusIn(await rpc.call('Maintenance/Status')),
    linearizableRead: () => linearizableRead(rpc),
    memberList: async ({ linearizable }) => (await listMembers(rpc, linearizable)).members,
    alarms: () => listAlarms(rpc),
    barrier: () => commitBarrier(rpc),
    disarm: ({ memberId, type }) =>
      send('Maintenance/Alarm', encodeMessage(deactivate, idField(memberId), type === 'CORRUPT' ? 2n : 1n)),
    async hashKV(revision) {
      const reply = await rpc.call('Maintenance/HashKV', encodeMessage(BigInt(revision)));
      return {
        hash: reply.number(2),
        // The header reports the member's latest revision, which was hashed only if the caller requested "0".
        revision: revision === '0' ? decodeResponseHeader(reply).revision : revision,
        compactRevision: String(BigInt.asIntN(64, reply.uint64(3))),
      };
    },
    preload: () => send('Maintenance/Hash'),
    records: (range, limit, revision) => readRecords(rpc, { ...range, limit, revision, serializable: true }),
    moveLeader: (to) => send('Maintenance/MoveLeader', encodeMessage(idField(to))),
    compact: (revision, deadlineMs) =>
      send('KV/Compact', encodeMessage(BigInt(revision), physical), deadlineMs),
    defragment: (deadlineMs) => send('Maintenance/Defragment', encodeMessage(), deadlineMs),
    // The range is empty, because its start equals its exclusive end.
    probeWrite: () => send('KV/DeleteRange', encodeMessage(probeKey, probeKey)),
    close: () => rpc.close(),
  };
}

/** Indexed by the values of the `AlarmType` enum. */
const alarmTypes = ['NONE', 'NOSPACE', 'CORRUPT'];
/** The `AlarmRequest.action` that clears an alarm. */
const deactivate = 2n;
/** Sets `CompactionRequest.physical`. */
const physical = 1n;
/** The key that `etcdctl endpoint health` reads. It need not exist. */
export const healthKey = 'health';
/**
 * The key used for write probes. It is padded so that a probe is about as large as a small transaction, such as the one
 * that acquires the cluster lock.
 */
const probeKey = '/etcd-agent/write-probe'.padEnd(100, '-');

/**
 * An alarm listing is a raft entry that does not advance the consistent index in etcd 3.5.3 and 3.5.4. If such a member
 * takes its raft snapshot there and stops before the next write, it panics at every start (etcd-io/etcd#14419). Every
 * member applies the entry, so it is sent only to releases that cannot share a cluster with those.
 */
async function listAlarms(rpc: Rpc): Promise<Alarm[]> {
  // This proves the quorum, and brings the member up to date.
  await linearizableRead(rpc);
  const status = statusIn(await rpc.call('Maintenance/Status'));
  const version = parseEtcdVersion(status.version);
  if (version === undefined || isAtLeast(version, '3.4.0')) return alarmsInStatus(status);
  // An empty request lists all alarms, because the action defaults to GET and the alarm type to NONE.
  return (await rpc.call('Maintenance/Alarm')).messages(2).map((alarm) => ({
    memberId: memberIdFromUint64(alarm.uint64(1)),
    type: alarmTypes[alarm.number(2)] ?? alarm.decimal(2),
  }));
}

/** Parses status errors such as `memberID:123 alarm:NOSPACE`, which etcd 3.4 and later report. */
export function alarmsInStatus({ errors }: Pick<MemberStatus, 'errors'>): Alarm[] {
  return errors.flatMap((text) => {
    const type = /alarm:\s*(\w+)/.exec(text)?.[1];
    const memberId = memberIdFromUint64(/memberID:\s*(\d+)/.exec(text)?.[1] ?? '0');
    return type === undefined ? [] : [{ memberId, type }];
  });
}

/**
 * A role listing passes through raft, works during any alarm, and advances the consistent index on every member. In
 * etcd 3.5.3, a denied request does not advance it, so a read first tests the credentials and logs in if necessary.
 */
async function commitBarrier(rpc: Rpc): Promise<void> {
  if (!(await linearizableRead(rpc)).permitted)
    throw new EtcdError('permissionDenied', rpc.endpoint, 'etcdserver: permission denied');
  await rpc.call('Auth/RoleList');
}

async function linearizableRead(rpc: Rpc): ReturnType<EtcdAdmin['linearizableRead']> {
  const started = performance.now();
  const permitted = await readAcrossElection(rpc, 'KV/Range', encodeMessage(healthKey)).then(
    () => true,
    (error: EtcdError) => {
      // A denied read still proves that there is quorum, because etcd confirms leadership before it checks permissions.
      if (/etcdserver: permission denied/.test(error.message)) return false;
      throw error;
    },
  );
  return { tookMs: performance.now() - started, permitted };
}

/**
 * A new leader makes every pending linearizable read fail, on all members at once. That would look like a lost quorum,
 * so the read is sent once more.
 */
function readAcrossElection(rpc: Rpc, ...call: Parameters<Rpc['call']>): Promise<ProtobufMessage> {
  return rpc.call(...call).catch((error: EtcdError) => {
    if (!/etcdserver: leader changed/.test(error.message)) throw error;
    return rpc.call(...call);
  });
}

/** Returns the member list, and the IDs of the member that responded. */
export async function listMembers(
  rpc: Rpc,
  linearizable: boolean,
): Promise<{ clusterId: ClusterId; memberId: MemberId; members: Member[] }> {
  // etcd 3.4 and older ignore `linearizable` in a member list request, so first perform a linearizable read to bring the
  // member up to date.
  if (linearizable) await linearizableRead(rpc);
  const reply = await readAcrossElection(
    rpc,
    'Cluster/MemberList',
    encodeMessage(linearizable ? 1n : undefined),
  );
  const { clusterId, memberId } = decodeResponseHeader(reply);
  return { clusterId, memberId, members: reply.messages(2).map(memberIn) };
}

function statusIn(reply: ProtobufMessage): MemberStatus {
  const { clusterId, memberId, revision } = decodeResponseHeader(reply);
  return {
    version: reply.text(2),
    memberId,
    clusterId,
    leader: reply.flag(4) ? memberIdFromUint64(reply.uint64(4)) : 'none',
    dbSizeBytes: reply.number(3),
    ...(reply.flag(9) ? { dbSizeInUseBytes: reply.number(9) } : {}),
    raftIndex: reply.decimal(5),
    raftTerm: reply.decimal(6),
    raftAppliedIndex: reply.decimal(7),
    revision,
    errors: reply.texts(8),
    isLearner: reply.flag(10),
  };
}

/** Decodes the header that every response starts with. */
function decodeResponseHeader(
  reply: ProtobufMessage,
): Pick<MemberStatus, 'clusterId' | 'memberId' | 'revision'> {
  const header = reply.message(1);
  return {
    clusterId: clusterIdFromUint64(header.uint64(1)),
    memberId: memberIdFromUint64(header.uint64(2)),
    revision: header.decimal(3),
  };
}

function memberIn(member: ProtobufMessage): Member {
  const name = member.text(2);
  return {
    id: memberIdFromUint64(member.uint64(1)),
    name,
    peerURLs: member.texts(3),
    clientURLs: member.texts(4),
    role: member.flag(5) ? 'learner' : 'voter',
    started: name !== '',
  };
}

function idField(id: MemberId): bigint {
  return BigInt(uint64Of(id));
}
