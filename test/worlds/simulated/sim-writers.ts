/**
 * Clients that continuously write unique keys through any responsive member and record which writes were acknowledged.
 */
import type { EtcdAdmin } from '@etcd-agent/etcd';
import type { SimCluster } from './sim-cluster.js';

const writeEveryMs = 500;

export class SimWriters {
  readonly acknowledged = new Map<string, string>();
  #next = 0;
  #at = 0;
  #stopped = false;
  readonly #clients = new Map<string, EtcdAdmin>();

  constructor(private readonly cluster: SimCluster) {
    this.#write();
  }

  end(): void {
    this.#stopped = true;
    for (const client of this.#clients.values()) client.close();
  }

  #write(): void {
    const { clock, nodes } = this.cluster;
    if (this.#stopped) return;
    const node = nodes[this.#at % nodes.length]!;
    const client = this.#clients.get(node) ?? this.cluster.client(node);
    this.#clients.set(node, client);
    const key = `written/${this.#next}`;
    const value = String(this.#next);
    this.#next += 1;
    client.put(key, value).then(
      () => this.acknowledged.set(key, value),
      () => {
        // The outcome of this write is unknown. The next write goes to the next member.
        this.#at += 1;
      },
    );
    clock.after(writeEveryMs, () => this.#write());
  }
}
