/** An in-memory key-value store that keeps every revision. */
import { isInRange, type KeyClient, type KeyRange, prefixRange, type RangePage } from '@etcd-agent/etcd';
import type { FailoverKeyClient } from '../operations/data/keys/failover-key-client.js';

type Entry = RangePage['keys'][number];

export class FakeKeyspace {
  private readonly history: (readonly Entry[])[] = [[], []];

  constructor(values: Record<string, string> = {}) {
    this.put(values);
  }

  get revision(): string {
    return String(this.history.length - 1);
  }

  get values(): Record<string, string> {
    return Object.fromEntries(this.latest.map(({ key, value }) => [String(key), String(value)]));
  }

  put(values: Record<string, string>, lease = '0'): void {
    const modRevision = String(this.history.length);
    const added = Object.entries(values).map(([key, value]) => ({
      key: Buffer.from(key),
      value: Buffer.from(value),
      lease,
      modRevision,
      createRevision: '2',
      version: '1',
    }));
    const kept = this.latest.filter(({ key }) => !(String(key) in values));
    this.history.push([...kept, ...added].sort((a, b) => Buffer.compare(a.key, b.key)));
  }

  async deletePrefix(prefix: string): Promise<void> {
    await this.client.deleteRange(prefixRange(Buffer.from(prefix)));
  }

  readonly page = async (range: KeyRange, limit = Infinity, revision = '0') => {
    const entries = revision === '0' ? this.latest : this.history[Number(revision)]!;
    const found = entries.filter(({ key }) => isInRange(key, range));
    return {
      keys: found.slice(0, limit),
      count: found.length,
      more: found.length > limit,
      revision: this.revision,
    };
  };

  readonly client: KeyClient = {
    endpoint: 'memory',
    page: this.page,
    pageWithValues: this.page,
    count: (range, revision) => this.page(range, 0, revision),
    read: async (key) => {
      const found = this.find(key);
      return found && { ...found, revision: this.revision };
    },
    putIfUnchanged: async (puts) => {
      const conflicts = puts.filter(
        ({ key, modRevision }) => modRevision !== (this.find(key)?.modRevision ?? '0'),
      );
      if (conflicts.length === 0)
        this.put(Object.fromEntries(puts.map(({ key, value }) => [String(key), String(value)])));
      return conflicts;
    },
    deleteRange: async (range) => {
      const before = this.latest;
      this.history.push(before.filter(({ key }) => !isInRange(key, range)));
      return { deleted: before.length - this.latest.length, revision: this.revision };
    },
    leases: async () => new Map(),
    ping: async () => {},
    close() {},
  };

  readonly keyClient = {
    call: <T>(run: (client: KeyClient) => Promise<T>) => run(this.client),
    close() {},
  } as FailoverKeyClient;

  private get latest(): readonly Entry[] {
    return this.history.at(-1)!;
  }

  private find(key: Uint8Array): Entry | undefined {
    return this.latest.find((each) => Buffer.compare(each.key, key) === 0);
  }
}
