/** Corrects this agent's copy of another node's drain, in case it has missed the claim or the end. */
import { Fault } from '@etcd-agent/protocol';
import type { HealAssessment } from '../heal/assessment.js';
import { observeTimeoutMs } from '../heal/observe/cluster/etcd-clients.js';
import type { AgentHost, AgentSpecEntry } from '../host/agent-host.js';
import type { DrainRecord } from '../host/state/drain-record.js';

/** The drained node is queried at every poll, and so is a peer that has just become reachable. */
const refreshMs = 60_000;
/** A smaller difference between two remaining times is the delay of the response. */
const toleranceMs = 5_000;

export class DrainCopies {
  private readonly queriedMs = new Map<string, number>();

  constructor(
    private readonly host: Pick<AgentHost, 'clock' | 'log' | 'peers'>,
    private readonly record: DrainRecord,
  ) {}

  async refresh({ spec, identity, observed }: HealAssessment): Promise<void> {
    const nowMs = this.host.clock.monotonicMs();
    const drained = this.record.current()?.node;
    const nodes = spec.agents.filter(({ name }) => !observed.localNode.removed.includes(name));
    const isRemoved = drained !== undefined && !nodes.some(({ name }) => name === drained);
    const hasExpired = (this.record.expiredNode() ?? spec.node) !== spec.node;
    if (isRemoved || hasExpired) {
      this.record.end();
      return this.save();
    }
    const isUp = (name: string): boolean =>
      observed.peers.some(({ node, kind }) => node === name && kind === 'up');
    const due: AgentSpecEntry[] = [];
    for (const peer of nodes) {
      const ageMs = nowMs - (this.queriedMs.get(peer.name) ?? Number.NEGATIVE_INFINITY);
      if (!isUp(peer.name)) this.queriedMs.delete(peer.name);
      else if (peer.name === drained || ageMs >= refreshMs) due.push(peer);
    }
    for (const peer of due) {
      const { version } = this.record;
      this.queriedMs.set(peer.name, nowMs);
      const response = await this.host.peers
        .call(peer, identity, 'peer.drain', {}, observeTimeoutMs)
        .catch((error: unknown) => (error instanceof Fault ? 'refused' : 'failed'));
      // The peer logs each request that it refuses, so such a request is not repeated at every poll.
      if (response === 'refused') continue;
      if (response === 'failed' || version !== this.record.version) {
        this.queriedMs.delete(peer.name);
        continue;
      }
      const copy = this.record.current();
      const reported = response.drain ?? undefined;
      // A node is the authority on its own drain. Another agent's copy counts only while that node is unreachable.
      const isCredible =
        reported?.node === peer.name || (reported?.node !== spec.node && !isUp(reported?.node ?? ''));
      if (copy?.node === peer.name && reported?.node !== peer.name) this.record.end();
      else if (reported === undefined || !isCredible) continue;
      else if (copy === undefined) this.record.reserve(reported);
      else if (copy.node === peer.name && Math.abs(copy.remainingMs - reported.remainingMs) > toleranceMs)
        this.record.reserve(reported);
      else continue;
      await this.save();
    }
  }

  /** A copy that exists only in memory is enough, because a restarted agent queries its peers. */
  save(): Promise<void> {
    return this.record
      .save()
      .catch((error: unknown) => this.host.log.warn({ err: error }, 'cannot save the drain'));
  }
}
