/**
 * Counts the leased keys that a revision deleted. Only a key's previous write has its lease, and finding that in the file
 * means reading all of it. For a large database, the member's index is asked instead, for as long as that is cheaper.
 */
import {
  compareKeys,
  connectKeyClient,
  decodeLatin1,
  type EtcdConnection,
  EtcdError,
  type KeyClient,
  keyAfter,
  pageBytesMax,
  type ReadAt,
  type StoredChange,
  scanStoredChanges,
  scanStoredRecords,
} from '@etcd-agent/etcd';
import { LeasedDeletes } from './plan/leased-deletes.js';

/** Scanning this much takes about as long as one request. */
const bytesPerRequest = 256 * 1024;
/** Loading the client takes as long as this many requests. */
const connectionRequests = 128;
const pageKeys = 200;
const keysMax = 100_000;

export interface ChangeSelection {
  readonly selects: (key: Uint8Array) => boolean;
  /** Excludes some changes of the selected keys. */
  readonly hides: (change: StoredChange) => boolean;
}

export class LeaseCounter {
  private scanned: LeasedDeletes | undefined;
  private client: KeyClient | undefined;
  private last = { revision: 0, count: 0 };
  private requestsLeft: number;

  /** @param member the etcd that has the file open, if any */
  constructor(
    private readonly readAt: ReadAt,
    private readonly selection: ChangeSelection,
    private readonly member: EtcdConnection | undefined,
    fileBytes: number,
  ) {
    this.requestsLeft = member === undefined ? 0 : fileBytes / bytesPerRequest - connectionRequests;
  }

  /** Takes the revisions newest first. */
  async at(revision: number): Promise<number> {
    if (revision === this.last.revision) return this.last.count;
    const count = this.scanned?.at(revision) ?? (await this.query(revision)) ?? (await this.scan(revision));
    this.last = { revision, count };
    return count;
  }

  close(): void {
    this.client?.close();
  }

  private async scan(revision: number): Promise<number> {
    const scanned = new LeasedDeletes();
    const { selects, hides } = this.selection;
    await scanStoredRecords(this.readAt, revision, (each) => hides(each) || scanned.add(each), selects);
    this.scanned = scanned;
    return scanned.at(revision);
  }

  /** Returns undefined if a scan is cheaper, or if etcd is down or denies the read. */
  private async query(revision: number): Promise<number | undefined> {
    if (this.requestsLeft <= 0) return undefined;
    const keys = await this.deletedKeys(revision);
    if (keys.length === 0 || keys.length > keysMax) return undefined;
    const deleted = new Set(keys.map(decodeLatin1));
    this.client ??= await connectKeyClient({ ...this.member!, responseBytesMax: pageBytesMax });
    let count = 0;
    try {
      for (let at = 0; at < keys.length; at += pageKeys) {
        const part = keys.slice(at, at + pageKeys);
        const range = { from: part[0]!, end: keyAfter(part.at(-1)!) };
        this.requestsLeft -= 1;
        // etcd 3.7 reports leases only together with values.
        const page = await this.client.pageWithValues(range, pageKeys, String(revision - 1));
        const found = page.keys.filter(({ key }) => deleted.has(decodeLatin1(key)));
        if (found.length < part.length) return undefined;
        count += found.filter(({ lease }) => lease !== '0').length;
      }
    } catch (error) {
      if (error instanceof EtcdError) return undefined;
      throw error;
    }
    return count;
  }

  private async deletedKeys(revision: number): Promise<Uint8Array[]> {
    const { selects, hides } = this.selection;
    const keys: Uint8Array[] = [];
    await scanStoredChanges(this.readAt, revision, async (change) => {
      if (change.revision !== revision) return false;
      if (change.operation === 'delete' && selects(change.key) && !hides(change)) keys.push(change.key);
      return keys.length <= keysMax;
    });
    return keys.sort(compareKeys);
  }
}
