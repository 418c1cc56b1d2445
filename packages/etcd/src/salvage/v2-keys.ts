/** Finds the keys of the v2 API. They are only in the raft snapshots and the WAL, so no database or snapshot has them. */

import { readSnapMembers } from '../disk/raft-members.js';
import { isV2Request } from '../disk/v2-traces.js';
import type { RaftEntry } from '../disk/wal-entries.js';
import { MalformedDataError, ProtobufMessage } from '../protobuf.js';

interface StoreNode {
  readonly Path: string;
  /** Null for a key. */
  readonly Children: Readonly<Record<string, StoreNode>> | null;
}

interface V2Write {
  readonly kind: 'put' | 'delete' | 'deleteTree';
  readonly path: string;
}

/** Field numbers of etcd's v2 `Request`. */
const fields = { method: 2, path: 3, dir: 5, prevValue: 6, prevIndex: 7, recursive: 12 } as const;
/** etcd keeps its own records under /0, and the v2 users under /2. */
const clientRoot = '/1';

/** Errs toward too many keys: it ignores expiry, and assumes that conditional puts succeed and conditional deletes fail. */
export class V2Keys {
  private stored: { readonly index: number; readonly paths: readonly string[] } = { index: 0, paths: [] };
  private readonly writes = new Map<number, V2Write>();

  /** Keeps the newest `.snap` file, and ignores a damaged one. Call it before `addEntry`. */
  addSnapFile(bytes: Uint8Array): void {
    try {
      const { index, store } = readSnapMembers(bytes);
      if (Number(index) <= this.stored.index) return;
      const { Root: root } = JSON.parse(Buffer.from(store).toString() || '{}') as { Root?: StoreNode };
      const clients = root?.Children?.['1'];
      this.stored = { index: Number(index), paths: clients === undefined ? [] : keysUnder(clients) };
    } catch (error) {
      if (!(error instanceof MalformedDataError || error instanceof SyntaxError)) throw error;
    }
  }

  /** A later entry replaces one with the same index, as in a WAL. */
  addEntry({ index, type, data }: RaftEntry): void {
    if (index <= this.stored.index) return;
    const write = type === 0 && isV2Request(data) ? readWrite(data, index) : undefined;
    if (write === undefined) this.writes.delete(index);
    else this.writes.set(index, write);
  }

  list(): string[] {
    const paths = new Set(this.stored.paths);
    for (const [, { kind, path }] of [...this.writes].sort(([a], [b]) => a - b)) {
      if (kind === 'put') paths.add(path);
      else paths.delete(path);
      if (kind === 'deleteTree')
        for (const each of paths) if (each.startsWith(`${path}/`)) paths.delete(each);
    }
    return [...paths].map((path) => path.slice(clientRoot.length)).sort();
  }
}

function keysUnder({ Children }: StoreNode): string[] {
  return Object.values(Children ?? {}).flatMap((node) => (node.Children ? keysUnder(node) : node.Path));
}

function readWrite(data: Uint8Array, index: number): V2Write | undefined {
  const request = new ProtobufMessage(data);
  const method = request.text(fields.method);
  const path = request.text(fields.path);
  if (!path.startsWith(`${clientRoot}/`)) return undefined;
  if (method === 'DELETE') {
    const isConditional = request.bytes(fields.prevValue).length > 0 || request.flag(fields.prevIndex);
    return isConditional
      ? undefined
      : { kind: request.flag(fields.recursive) ? 'deleteTree' : 'delete', path };
  }
  if (request.flag(fields.dir)) return undefined;
  // etcd numbers the keys of a queue.
  if (method === 'POST') return { kind: 'put', path: `${path}/${index}` };
  return method === 'PUT' ? { kind: 'put', path } : undefined;
}
