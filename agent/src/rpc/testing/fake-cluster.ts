/** The cluster and its membership lock, as the agent on etcd2 observes them during an operator's request. */
import { EtcdError } from '@etcd-agent/etcd';
import type { ObservedState } from '../../heal/plan/observed-state.js';
import { observed } from '../../heal/plan/testdata/observed-states.js';

export class FakeCluster {
  state: ObservedState;
  spec: object = { node: 'etcd2', generation: 1 };
  nowMs = 0;
  lock: { readonly owner: string; readonly through: string } | undefined;
  rejectsWrites = false;
  /** Runs between the first observation and the acquisition of the lock. */
  onLock = () => {};

  constructor(change: Partial<ObservedState> = {}) {
    this.state = observed(change);
  }

  /** A sleep finishes only if it is aborted. */
  readonly clock = {
    monotonicMs: () => this.nowMs,
    sleep: (_ms: number, signal?: AbortSignal) =>
      new Promise((resolve) => signal?.addEventListener('abort', resolve)),
  };

  readonly healer = {
    assess: async () => ({
      spec: this.spec,
      observed: this.state,
      observation: { endpoints: this.endpoints() },
      atMs: this.nowMs,
    }),
    spec: async () => this.spec,
    staleReason: ({ atMs }: { atMs: number }) => (this.nowMs > atMs ? 'the observation is stale' : undefined),
    events: { record: async () => {} },
    wake() {},
  };

  change(change: Partial<ObservedState>): void {
    this.state = { ...this.state, ...change };
  }

  private endpoints() {
    const { cluster } = this.state;
    if (cluster.kind === 'unknown') return [];
    const healthy = cluster.members.filter(({ id }) => cluster.healthy.includes(id));
    return healthy.map(({ id, name }) => ({
      node: name,
      list: cluster.members,
      status: {
        memberId: id,
        leader: cluster.leader,
        version: '3.5.16',
        dbSizeInUseBytes: name === 'etcd2' ? 8_192 : 0,
      },
      admin: { endpoint: name, lock: (_key: string, owner: string) => this.acquire(owner, name) },
    }));
  }

  private async acquire(owner: string, through: string) {
    this.onLock();
    if (this.rejectsWrites) throw new EtcdError('alarmed', through, 'database space exceeded');
    if (this.lock !== undefined && this.lock.owner !== owner) return { kind: 'busy', owner: this.lock.owner };
    this.lock = { owner, through };
    const release = async () => {
      this.lock = undefined;
    };
    return { kind: 'held', release };
  }
}
