/** A client that fills the database with large values, and the compactions and deletions that are not the agents' work. */
import type { SimAdmin } from './etcd-admin.js';
import type { SimCluster } from './sim-cluster.js';
import { SimProcess } from './sim-process.js';

export interface WriteWorkload {
  /** The number of keys that are written in turn. A few keys create history; many keys create live data. */
  readonly keys: number;
  readonly writes: number;
  readonly valueBytes: number;
  readonly everyMs: number;
}

export const loadPrefix = '/load/';
const retryMs = 1_000;

export class SimLoad {
  /** The last acknowledged write of each key. A later write may have been applied without an acknowledgement. */
  readonly acknowledged = new Map<string, number>();
  #stopped = false;
  #next = 0;
  readonly #clock;

  constructor(private readonly cluster: SimCluster) {
    this.#clock = cluster.clock.forProcess(new SimProcess('load'));
  }

  /** Resolves when every write has been acknowledged or the load is stopped. */
  async write({ keys, writes, valueBytes, everyMs }: WriteWorkload): Promise<void> {
    for (let count = 0; count < writes; count++) {
      const key = `${loadPrefix}${count % keys}`;
      if (!(await this.#retry((admin) => admin.putLarge(key, String(count), valueBytes)))) return;
      this.acknowledged.set(key, count);
      await this.#clock.sleep(everyMs);
    }
  }

  stop(): void {
    this.#stopped = true;
  }

  /** Discards all history, as `coordinator compact` or etcd's automatic compaction does. */
  async compact(): Promise<void> {
    await this.#retry(async (admin) => {
      await admin.linearizableRead();
      await admin.compact((await admin.status()).revision, 2_000).catch((error: { kind: string }) => {
        if (error.kind !== 'compacted') throw error;
      });
    });
  }

  async compactEvery(intervalMs: number): Promise<void> {
    while (!this.#stopped) {
      await this.#clock.sleep(intervalMs);
      await this.compact();
    }
  }

  /** Deletes the first `keys` keys of a load. */
  async delete(keys: number): Promise<void> {
    for (let at = 0; at < keys; at++) await this.#retry((admin) => admin.delete(`${loadPrefix}${at}`));
  }

  /** Tries the members in turn. Returns false if the load was stopped first. */
  async #retry(call: (admin: SimAdmin) => Promise<unknown>): Promise<boolean> {
    while (!this.#stopped) {
      const { nodes } = this.cluster;
      const admin = this.cluster.client(nodes[this.#next % nodes.length]!);
      try {
        await call(admin);
        return true;
      } catch {
        this.#next += 1;
        await this.#clock.sleep(retryMs);
      } finally {
        admin.close();
      }
    }
    return false;
  }
}
