/**
 * Detects leftover v2 API data, which makes etcd 3.6 and later exit at startup. The data can be in two places: keys in
 * the v2 store of a `.snap` file, and v2 requests written to the WAL after that snapshot. A v2 request in the WAL
 * prevents startup even if the key that it wrote has since been deleted.
 */
import { ProtobufFieldReader } from '../protobuf.js';

/** Counts the user keys in a `.snap` file's v2 store. */
export function countV2Keys(store: Uint8Array): number {
  if (store.length === 0) return 0;
  const { Root: root } = JSON.parse(Buffer.from(store).toString()) as { Root?: StoreNode };
  // User keys are under /1; etcd stores its membership and version under /0.
  const clients = root?.Children?.['1'];
  return clients !== undefined && hasChildren(clients) ? countLeaves(clients) : 0;
}

interface StoreNode {
  readonly Children?: Readonly<Record<string, StoreNode>> | null;
}

function countLeaves(node: StoreNode): number {
  if (!hasChildren(node)) return 1;
  return Object.values(node.Children ?? {}).reduce((sum, each) => sum + countLeaves(each), 0);
}

function hasChildren({ Children }: StoreNode): boolean {
  return Object.keys(Children ?? {}).length > 0;
}

const idField = 0x08;
const methodField = 0x12;
/**
 * Matches the v2 paths for member attributes and the cluster version. Writes to these paths do not block an upgrade:
 * etcd 3.5 and older issue them internally, and later versions accept them.
 */
const ownPath = /^\/0\/(members\/[0-9a-f]+\/attributes|version)$/;

/**
 * Whether a log entry is a request from a v2 API client. This check must be fast, because a log can hold half a million
 * entries.
 */
export function isV2Request(proposal: Uint8Array): boolean {
  if (proposal[0] !== idField) return false;
  let at = 1;
  while (proposal[at]! >= 0x80) at++;
  if (proposal[at + 1] !== methodField) return false;
  for (const fields = new ProtobufFieldReader(proposal); fields.next();)
    if (fields.field === 3 && !fields.isNumber) return !ownPath.test(Buffer.from(fields.bytes()).toString());
  return true;
}
