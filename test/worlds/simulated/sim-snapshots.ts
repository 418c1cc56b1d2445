/**
 * Snapshot files of the simulated etcd. Each is a valid bbolt file that the coordinator can read, but the keys stay in
 * the model and are found by the file's checksum.
 */
import { createHash } from 'node:crypto';
import { boltFile } from '@etcd-agent/etcd';
import type { StoredSnapshot } from '@etcd-agent/protocol';
import { epochMs } from './clock.js';
import type { EtcdDisk, EtcdSnapshot } from './etcd-disk.js';
import { snapshotOf } from './etcd-restore.js';

export interface SimSnapshot {
  readonly data: EtcdSnapshot;
  readonly file: Buffer;
  /** An agent's description of the file after a test restore. */
  readonly stored: StoredSnapshot;
}

export class SimSnapshots {
  readonly #bySha256 = new Map<string, SimSnapshot>();

  save(disk: EtcdDisk): SimSnapshot {
    const data = snapshotOf(disk);
    const name = `${this.#bySha256.size}.snapshot.db`;
    const file = snapshotFile(name, data.revision);
    const sha256 = createHash('sha256').update(file).digest('hex');
    const at = new Date(epochMs).toISOString();
    const content = {
      revision: String(data.revision),
      keys: data.store.size,
      hash: data.hashes[data.revision]!,
      compactRevision: '-1',
      dbSizeBytes: file.length,
      etcdMinor: '',
      tookMs: 0,
    };
    const snapshot: SimSnapshot = {
      data,
      file,
      stored: {
        name,
        sha256,
        bytes: file.length,
        at,
        origin: 'received',
        seal: 'right',
        verified: { at, content },
      },
    };
    this.#bySha256.set(sha256, snapshot);
    return snapshot;
  }

  get(sha256: string): SimSnapshot | undefined {
    return this.#bySha256.get(sha256);
  }
}

/** `name` makes the checksum unique. */
function snapshotFile(name: string, revision: number): Buffer {
  const revisionKey = Buffer.alloc(17);
  revisionKey.writeBigUInt64BE(BigInt(revision));
  const meta = new Map([
    ['finishedCompactRev', revisionKey],
    ['name', Buffer.from(name)],
  ]);
  const buckets = new Map([
    ['key', new Map()],
    ['meta', meta],
  ]);
  const database = boltFile(buckets, { pageBytes: 4096, perPage: 8, inlineMax: 8 });
  return Buffer.concat([database, createHash('sha256').update(database).digest()]);
}
