/** Records which peer may read which snapshot. A snapshot contains deleted secrets, so no peer may read one by default. */

import type { Clock } from '@etcd-agent/platform';
import type { AgentMethods, RpcParams } from '@etcd-agent/protocol';
import { Fault } from '@etcd-agent/protocol';

type GrantRequest = RpcParams<AgentMethods, 'snapshot.grant'>;
type Peer = GrantRequest['peer'];

/** Grants exist only in memory, so a restart revokes them. */
export class SnapshotGrants {
  private readonly grants = new Map<string, { readonly idleMs: number; usedMs: number }>();

  constructor(private readonly clock: Pick<Clock, 'monotonicMs'>) {}

  set({ sha256, peer, idleMs }: GrantRequest): void {
    this.grants.set(grantKey(sha256, peer), { idleMs, usedMs: this.clock.monotonicMs() });
    this.removeExpired();
  }

  /** Extends the grant. Throws a Fault if there is none. */
  use(sha256: string, peer: Peer): void {
    this.removeExpired();
    const grant = this.grants.get(grantKey(sha256, peer));
    if (grant === undefined) throw new Fault('unauthorised', `${peer.name} has no grant for this snapshot`);
    grant.usedMs = this.clock.monotonicMs();
  }

  private removeExpired(): void {
    const nowMs = this.clock.monotonicMs();
    for (const [key, { idleMs, usedMs }] of this.grants)
      if (nowMs - usedMs >= idleMs) this.grants.delete(key);
  }
}

function grantKey(sha256: string, { name, certificateSha256 }: Peer): string {
  return `${sha256} ${name} ${certificateSha256}`;
}
