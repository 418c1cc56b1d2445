/** Classifies a raft entry, and extracts its user and its writes. Auth requests are never decoded. */
import { MalformedDataError, ProtobufFieldReader, ProtobufMessage } from '../protobuf.js';
import type { RaftEntry } from './wal-entries.js';

export type RequestedWrite =
  /** `operand` is the value of a put, or the end of the range that starts at `key`. */
  | {
      readonly kind: 'puts' | 'deletes' | 'rangeDeletes';
      readonly key: Uint8Array;
      readonly operand: Uint8Array;
    }
  | { readonly kind: 'leaseGrants' | 'leaseRevocations' };

export interface RaftRequest {
  /** The etcd user, or the common name of the client certificate. Empty if there is neither. */
  readonly user: Uint8Array;
  /** etcd may have rejected these when it applied the entry. */
  readonly writes: readonly RequestedWrite[];
}

/** Field numbers of etcd's `InternalRaftRequest`, and of the `RequestOp` in a transaction. */
export const requestFields = {
  put: 4,
  delete: 5,
  txn: 6,
  compaction: 7,
  leaseGrant: 8,
  leaseRevoke: 9,
  alarm: 10,
  leaseCheckpoint: 11,
  header: 100,
} as const;
const v2PathField = 3;
const operation = { put: 2, delete: 3, txn: 4 } as const;
/** etcd's default `max-txn-ops` allows no deeper nesting. */
const txnDepthMax = 128;
const noBytes: Uint8Array = new Uint8Array();

/** The requests that enable or disable authentication, or change a user or a role. Logins and queries are omitted. */
const authChanges = [1000, 1011, 1100, 1101, 1103, 1104, 1105, 1200, 1201, 1203, 1204];

/** The WAL does not record which branch of a transaction ran. */
type Branches = 'likelyBranch' | 'bothBranches';

/** Whether an entry can change keys, leases, alarms, users or roles. A replay needs exactly these entries. */
export function changesData({ type, data }: RaftEntry): boolean {
  if (type !== 0 || bytesAt(data, requestFields.header) === undefined) return false;
  for (const fields = new ProtobufFieldReader(data); fields.next();) {
    const { field } = fields;
    if (field === requestFields.alarm || field === requestFields.delete)
      return !hasNoEffect(field, fields.bytes());
    if ((field >= requestFields.put && field <= requestFields.leaseCheckpoint) || authChanges.includes(field))
      return true;
  }
  return false;
}

/** False only if the entry certainly changes no key, lease, user or role, in either API. */
export function mayBeClientWrite(entry: RaftEntry): boolean {
  const { type, data } = entry;
  if (type !== 0 || data.length === 0) return false;
  try {
    if (bytesAt(data, requestFields.header) !== undefined) return changesData(entry) && !isCompaction(data);
    // etcd keeps its own records below /0 in the v2 store.
    return !Buffer.from(bytesAt(data, v2PathField) ?? noBytes)
      .toString('latin1')
      .startsWith('/0/');
  } catch (error) {
    if (error instanceof MalformedDataError) return true;
    throw error;
  }
}

/** A client can send fields that this decoder does not support. Archiving such a request is always safe. */
function hasNoEffect(
  field: typeof requestFields.alarm | typeof requestFields.delete,
  body: Uint8Array,
): boolean {
  try {
    // The alarm action 0 only lists the alarms.
    if (field === requestFields.alarm) return !new ProtobufMessage(body).flag(1);
    return isEmptyRange(bytesAt(body, 1) ?? noBytes, bytesAt(body, 2) ?? noBytes);
  } catch (error) {
    if (error instanceof MalformedDataError) return false;
    throw error;
  }
}

/** @param data of an entry for which `changesData` is true */
export function isCompaction(data: Uint8Array): boolean {
  return bytesAt(data, requestFields.compaction) !== undefined;
}

/** Returns the user and the content of a request that writes keys, without its unique ID. */
export function requestBody(data: Uint8Array): Buffer {
  const fields = new ProtobufMessage(data);
  const bodies = [requestFields.put, requestFields.delete, requestFields.txn, requestFields.leaseRevoke].map(
    (field) => fields.bytes(field),
  );
  return Buffer.concat([fields.message(requestFields.header).bytes(2), ...bodies]);
}

/** Returns undefined unless the entry is a request of the v3 API. Throws Malformed if it cannot be decoded. */
export function readRaftRequest(
  { type, data }: Pick<RaftEntry, 'type' | 'data'>,
  branches: Branches = 'likelyBranch',
): RaftRequest | undefined {
  // A v2 request has no header, and uses the same field numbers for other data.
  const header = type === 0 ? bytesAt(data, requestFields.header) : undefined;
  if (header === undefined) return undefined;
  const writes: RequestedWrite[] = [];
  for (const fields = new ProtobufFieldReader(data); fields.next();) {
    if (fields.field === requestFields.leaseGrant) writes.push({ kind: 'leaseGrants' });
    else if (fields.field === requestFields.leaseRevoke) writes.push({ kind: 'leaseRevocations' });
    else addWrites(writes, fields, requestFields, 0, branches);
  }
  return { user: bytesAt(header, 2) ?? noBytes, writes };
}

function addWrites(
  writes: RequestedWrite[],
  fields: ProtobufFieldReader,
  numbers: typeof requestFields | typeof operation,
  depth: number,
  branches: Branches,
): void {
  if (fields.field === numbers.put || fields.field === numbers.delete) {
    const key = bytesAt(fields.bytes(), 1) ?? noBytes;
    const operand = bytesAt(fields.bytes(), 2) ?? noBytes;
    if (fields.field === numbers.put) writes.push({ kind: 'puts', key, operand });
    else if (!isEmptyRange(key, operand))
      writes.push({ kind: operand.length === 0 ? 'deletes' : 'rangeDeletes', key, operand });
  } else if (fields.field === numbers.txn && depth < txnDepthMax) {
    // Success (field 2) is the likely branch, unless only the failure branch (3) writes.
    const before = writes.length;
    addBranch(writes, fields.bytes(), 2, depth + 1, branches);
    if (writes.length === before || branches === 'bothBranches')
      addBranch(writes, fields.bytes(), 3, depth + 1, branches);
  }
}

/** The test write of `coordinator status` deletes such a range. A zero byte as the end means that there is no end. */
function isEmptyRange(key: Uint8Array, end: Uint8Array): boolean {
  return Buffer.compare(key, end) === 0 && !(end.length === 1 && end[0] === 0);
}

function addBranch(
  writes: RequestedWrite[],
  txn: Uint8Array,
  branch: number,
  depth: number,
  branches: Branches,
): void {
  for (const fields = new ProtobufFieldReader(txn); fields.next();) {
    if (fields.field !== branch) continue;
    for (const inner = new ProtobufFieldReader(fields.bytes()); inner.next();)
      addWrites(writes, inner, operation, depth, branches);
  }
}

function bytesAt(message: Uint8Array, field: number): Uint8Array | undefined {
  for (const fields = new ProtobufFieldReader(message); fields.next();)
    if (fields.field === field) return fields.bytes();
  return undefined;
}
