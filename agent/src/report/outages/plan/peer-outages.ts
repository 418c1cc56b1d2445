/** Tracks the hosts that cannot report for themselves, because they are down or cut off. Times are monotonic. */
import type { Probe } from './outage-sample.js';
import type { Interval } from './own-outages.js';

interface Peer {
  servedMs: number;
  open?: Interval;
  /** The failed polls in which the local member served, minus those in which it did not. */
  credibility: number;
}

export class PeerOutages {
  private readonly peers = new Map<string, Peer>();

  constructor(inherited: readonly Interval[]) {
    for (const open of inherited)
      this.peers.set(open.member, { servedMs: open.servedMs, open, credibility: 0 });
  }

  current(): Interval[] {
    return [...this.peers.values()].flatMap(({ open }) => open ?? []);
  }

  /** Returns the outages that have ended. That of a node without a probe ends because the node has been removed. */
  add(probes: readonly Probe[], own: Probe): Interval[] {
    const ended: Interval[] = [];
    for (const [node, { open }] of this.peers) {
      const probe = probes.find((each) => each.node === node);
      if (probe !== undefined && probe.result !== 'served') continue;
      if (open !== undefined) ended.push({ ...open, backMs: (probe ?? own).untilMs });
      this.peers.delete(node);
    }
    for (const { node, result, fromMs, untilMs } of probes) {
      if (result === 'served') this.peers.set(node, { servedMs: fromMs, credibility: 0 });
      const peer = this.peers.get(node);
      if (peer === undefined || result === 'served' || result === 'unclear') continue;
      peer.credibility += own.result === 'served' ? 1 : -1;
      const downMs = peer.open?.downMs ?? (result === 'timedOut' ? fromMs : untilMs);
      peer.open = {
        member: node,
        basis: peer.credibility >= 0 ? 'witness' : 'minority',
        cause: 'unreachable',
        detail: '',
        servedMs: peer.servedMs,
        downMs,
        stillDownMs: Math.max(downMs, fromMs),
      };
    }
    return ended;
  }
}
