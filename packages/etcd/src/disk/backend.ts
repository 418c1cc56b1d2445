/**
 * Reads an etcd database (`member/snap/db` or a snapshot) without running etcd. Extracts the revision, consistent index
 * and members. Supports etcd 3.3 through 3.6.
 *
 * The results may not reflect a stopped member's last writes, because the database can lag the WAL by up to 100 ms.
 */
import type { Alarm, Member } from '../client/admin.js';
import { type MemberId, memberId, memberIdFromUint64 } from '../ids.js';
import { MalformedDataError, ProtobufFieldReader } from '../protobuf.js';
import { type BoltBucket, BoltFile, lastTransaction, type ReadAt } from './bolt.js';
import { BoltError } from './bolt-page.js';

/** Summary of an etcd database file. All numbers are uint64 values stored as decimal strings. */
export interface BackendSummary {
  /** The revision of the newest key or of the last compaction, whichever is higher. */
  readonly revision: string;
  /**
   * Index of the last raft entry applied to the database, or "0" if not recorded. The index might not advance for
   * entries that do not modify any keys.
   */
  readonly consistentIndex: string;
  /** Term of the entry at `consistentIndex`; "0" before etcd 3.5. */
  readonly term: string;
  readonly members: readonly BackendMember[];
  /** The cluster version, such as "3.4.0". Undefined if the members had not yet agreed on one. */
  readonly clusterVersion: string | undefined;
  readonly alarms: readonly Alarm[];
}

/**
 * An entry in the database's `members` bucket. The entry may have a stale role or describe a member that has been
 * removed, so use raft-members.ts to determine the voters. Client URLs are omitted because some 3.5 releases, including
 * 3.5.16, do not store them in this bucket.
 */
type BackendMember = Pick<Member, 'id' | 'name' | 'peerURLs' | 'role'>;

/** Maximum number of members to read, in case a corrupt file lists millions of them. */
const membersMax = 100;
const alarmsMax = 100;

/**
 * Reads a summary of the database. Only a few pages are read. Throws {@link BoltError} if those pages are corrupt or
 * the file is not an etcd database.
 */
export async function readBackend(readAt: ReadAt): Promise<BackendSummary> {
  try {
    const before = await lastTransaction(readAt);
    const backend = await readParts(readAt);
    if (before !== (await lastTransaction(readAt)))
      throw new BoltError('the file changed while it was being read');
    return backend;
  } catch (error) {
    // Treat an invalid member ID or a malformed protobuf message as database corruption.
    if (error instanceof RangeError || error instanceof MalformedDataError)
      throw new BoltError(error.message);
    throw error;
  }
}

async function readParts(readAt: ReadAt): Promise<BackendSummary> {
  const file = await BoltFile.open(readAt);
  const [keys, meta] = await Promise.all([file.bucket('key'), file.bucket('meta')]);
  if (keys === undefined || meta === undefined) throw new BoltError('the file is not an etcd database');
  const [newest, compacted, index, term] = await Promise.all([
    file.last(keys),
    file.get(meta, 'finishedCompactRev'),
    file.get(meta, 'consistent_index'),
    file.get(meta, 'term'),
  ]);
  const revisions = [revisionOf(newest?.key), revisionOf(compacted), 1n];
  return {
    revision: String(revisions.reduce((a, b) => (a > b ? a : b))),
    consistentIndex: String(bigEndian(index)),
    term: String(bigEndian(term)),
    members: await membersIn(file),
    clusterVersion: await clusterVersionIn(file),
    alarms: await alarmsIn(file),
  };
}

/** Whether the database records the removal of a member. */
export async function isMemberRemoved(readAt: ReadAt, id: MemberId): Promise<boolean> {
  const file = await BoltFile.open(readAt);
  const removed = await file.bucket('members_removed');
  // etcd does not pad IDs with zeros.
  return removed !== undefined && (await file.get(removed, id.replace(/^0+/, ''))) !== undefined;
}

async function membersIn(file: BoltFile): Promise<BackendMember[]> {
  const members: BackendMember[] = [];
  for await (const { key, value } of entriesOf(file, 'members', membersMax)) {
    const row = parseJson(value) as Partial<Record<string, unknown>>;
    members.push({
      // Take the member ID from the key, because JSON.parse would round the 64-bit ID in the value.
      id: memberId(Buffer.from(key).toString('latin1')),
      name: typeof row.name === 'string' ? row.name : '',
      peerURLs: textsOf(row.peerURLs),
      role: row.isLearner === true ? 'learner' : 'voter',
    });
  }
  return members;
}

async function clusterVersionIn(file: BoltFile): Promise<string | undefined> {
  const cluster = await file.bucket('cluster');
  const version = cluster === undefined ? undefined : await file.get(cluster, 'clusterVersion');
  return version === undefined ? undefined : Buffer.from(version.subarray(0, 40)).toString();
}

async function alarmsIn(file: BoltFile): Promise<Alarm[]> {
  const alarms: Alarm[] = [];
  for await (const { key } of entriesOf(file, 'alarm', alarmsMax)) {
    let alarmMember = 0n;
    let type = 0n;
    for (const fields = new ProtobufFieldReader(key); fields.next();) {
      if (fields.field === 1) alarmMember = BigInt(fields.uint64());
      else if (fields.field === 2) type = BigInt(fields.uint64());
    }
    const name = type === 1n ? 'NOSPACE' : type === 2n ? 'CORRUPT' : `alarm ${type}`;
    alarms.push({ memberId: memberIdFromUint64(alarmMember), type: name });
  }
  return alarms;
}

async function* entriesOf(file: BoltFile, name: string, max: number) {
  const bucket: BoltBucket | undefined = await file.bucket(name);
  if (bucket === undefined) return;
  let count = 0;
  for await (const entry of file.entries(bucket)) {
    count += 1;
    if (count > max) throw new BoltError(`the ${name} bucket has more than ${max} entries`);
    yield entry;
  }
}

/** Extracts the main revision from an MVCC key: 8 bytes of main revision, an underscore, 8 bytes of sub-revision. */
function revisionOf(key: Uint8Array | undefined): bigint {
  return key === undefined || key.length < 17 ? 0n : bigEndian(key.subarray(0, 8));
}

function bigEndian(bytes: Uint8Array | undefined): bigint {
  return bytes === undefined || bytes.length !== 8 ? 0n : Buffer.from(bytes).readBigUInt64BE();
}

function parseJson(bytes: Uint8Array): object {
  try {
    const value: unknown = JSON.parse(Buffer.from(bytes).toString());
    if (typeof value === 'object' && value !== null) return value;
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error;
  }
  throw new BoltError('a member record in the database is not valid JSON');
}

function textsOf(value: unknown): string[] {
  return Array.isArray(value) ? value.filter((each) => typeof each === 'string') : [];
}
