/** Reads keys to review a change. The cluster may be broken, as before a restore, so a failure is only recorded. */
import { EtcdError } from '../client/admin.js';
import { type KeyClient, type LeaseReader, leaseMapKey, type StoredKey } from '../keys/key-client.js';
import { leasedKeyBytes, leasedKeyBytesMax, leasedKeysMax } from './scan-snapshot.js';

const concurrentReads = 16;

type Client<Key> = LeaseReader &
  Pick<KeyClient, 'close'> & { read(key: Uint8Array): Promise<Key | undefined> };

/** Keys are latin1 strings. */
export class LeasedKeyReader<Key extends StoredKey = StoredKey> {
  /** Why the results are incomplete. */
  problem: string | undefined;
  /** Set if a request failed, as opposed to a search that reached its limit. */
  error: EtcdError | undefined;

  /** Closing the reader closes the client. Pass undefined if no member serves reads. */
  constructor(private readonly client: Client<Key> | undefined) {
    if (client === undefined) this.problem = 'no member of the current cluster has answered a read';
  }

  /** Lists the leased keys that `select` accepts. */
  async leased(select: (key: string) => boolean, msMax = Infinity): Promise<string[]> {
    const endMs = performance.now() + msMax;
    const keys: string[] = [];
    await this.attempt(async (client) => {
      let leases = 0;
      let bytes = 0;
      for await (const lease of client.listLeases()) {
        leases += 1;
        for (const key of lease.keys.map(leaseMapKey).filter(select)) {
          bytes += leasedKeyBytes(key);
          if (bytes <= leasedKeyBytesMax) keys.push(key);
        }
        if (bytes > leasedKeyBytesMax) this.problem = 'the list of leased keys is too long';
        if (Math.max(leases, keys.length) > leasedKeysMax)
          this.problem = `the cluster has more than ${leasedKeysMax} leases or leased keys`;
        if (performance.now() > endMs) this.problem = `listing the leases takes more than ${msMax / 1_000} s`;
        if (this.problem !== undefined) return;
      }
    });
    return keys.slice(0, leasedKeysMax);
  }

  /** Passes the keys that exist to `take`. */
  async read(keys: readonly string[], take: (stored: Key) => void): Promise<void> {
    await this.attempt(async (client) => {
      for (let at = 0; at < keys.length; at += concurrentReads) {
        const reads = keys
          .slice(at, at + concurrentReads)
          .map((key) => client.read(Buffer.from(key, 'latin1')));
        for (const stored of await Promise.all(reads)) if (stored !== undefined) take(stored);
      }
    });
  }

  /** Returns undefined if the key does not exist or cannot be read. */
  async readOne(key: string): Promise<Key | undefined> {
    let found: Key | undefined;
    await this.read([key], (stored) => {
      found = stored;
    });
    return found;
  }

  close(): void {
    this.client?.close();
  }

  private async attempt(act: (client: Client<Key>) => Promise<void>): Promise<void> {
    try {
      if (this.client !== undefined) await act(this.client);
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      this.error = error;
      this.problem = error.message;
    }
  }
}
