/** Remembers who served in the local member's last quorum, so that a rebooted peer need not wait for a dead host. */
import { quorum } from '@etcd-agent/etcd';
import type { LastQuorum, MemberSpec } from '@etcd-agent/protocol';
import { etcdState } from './observation-history.js';
import type { ClusterObservation } from './observe-cluster.js';

export class LastQuorumTracker {
  private last: { readonly atMs: number; readonly serving: string[]; absent: string[] } | undefined;
  private previous = { untilMs: Number.NEGATIVE_INFINITY, silent: [] as string[] };

  add(spec: MemberSpec, { endpoints, peers }: ClusterObservation, fromMs: number, untilMs: number): void {
    const silent = endpoints
      .filter((endpoint) => etcdState(endpoint) === 'silent')
      .map(({ node }) => node)
      .filter((node) => peers.some((peer) => peer.node === node && peer.kind === 'silent'));
    const serving = endpoints.flatMap(({ list, status }) =>
      list !== undefined && status?.clusterId === spec.cluster.clusterId ? status.memberId : [],
    );
    const voters = endpoints
      .find(({ node }) => node === spec.node)
      ?.list?.filter(({ role }) => role === 'voter');
    const isQuorum =
      voters !== undefined && voters.filter(({ id }) => serving.includes(id)).length >= quorum(voters.length);
    // If this host is cut off during an observation, a serving node looks silent, so only an earlier one counts.
    if (isQuorum && fromMs >= this.previous.untilMs)
      this.last = { atMs: fromMs, serving, absent: this.previous.silent };
    if (this.last !== undefined) this.last.absent = this.last.absent.filter((node) => silent.includes(node));
    this.previous = { untilMs, silent };
  }

  report(nowMs: number): LastQuorum | null {
    if (this.last === undefined) return null;
    const { atMs, serving, absent } = this.last;
    return { ageMs: Math.round(nowMs - atMs), serving, absent };
  }
}
