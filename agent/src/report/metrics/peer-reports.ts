/**
 * Asks the other agents for their time and their revoked serial numbers, so that a node that missed a revocation still
 * enforces it. Polling starts with the first scrape and then runs at a fixed rate, however often the agent is scraped.
 */

import { LinkError } from '@etcd-agent/protocol';
import type { AgentHost, AgentSpecEntry } from '../../host/agent-host.js';
import type { StoredIdentity } from '../../host/state/store.js';

const intervalMs = 60_000;
/** The polling interval while a peer has never responded, for example because the whole cluster is starting. */
const incompleteMs = 10_000;
const responseMsMax = 1_500;
/** Half of the round trip is the margin of error of a clock offset. */
const roundTripMsMax = 500;

interface Report {
  readonly revoked: ReadonlySet<string>;
  readonly offsetMs: number | undefined;
}

export class PeerReports {
  private reports = new Map<string, Report>();
  private first: Promise<unknown> | undefined;
  private readonly closing = new AbortController();

  constructor(
    private readonly host: Pick<AgentHost, 'clock' | 'peers' | 'log'> & {
      readonly store: Pick<AgentHost['store'], 'spec'>;
    },
    private readonly identity: () => StoredIdentity | undefined,
  ) {}

  /** Starts polling if necessary, and resolves once the first round has finished. */
  async start(): Promise<void> {
    if (this.first === undefined) {
      const first = this.poll();
      this.first = first;
      void this.loop(first);
    }
    await this.first;
  }

  close(): void {
    this.closing.abort();
  }

  isRevoked(serial: string): boolean {
    return [...this.reports.values()].some(({ revoked }) => revoked.has(serial));
  }

  /** Each peer's clock minus this host's clock. */
  offsets(): { readonly peer: string; readonly offsetMs: number }[] {
    return [...this.reports].flatMap(([peer, { offsetMs }]) =>
      offsetMs === undefined ? [] : [{ peer, offsetMs }],
    );
  }

  private async loop(first: Promise<boolean>): Promise<void> {
    const { signal } = this.closing;
    for (let isComplete = await first; ; isComplete = await this.poll()) {
      await this.host.clock.sleep(isComplete ? intervalMs : incompleteMs, signal).catch(() => {});
      if (signal.aborted) return;
    }
  }

  /** Returns true if every peer has responded at least once. */
  private async poll(): Promise<boolean> {
    const spec = await this.host.store.spec();
    const self = this.identity();
    if (spec === undefined || self === undefined) return false;
    const peers = spec.agents.filter(({ name }) => name !== spec.node && !spec.unwanted.includes(name));
    const responses = await Promise.all(
      peers.map(async (peer) => [peer.name, await this.query(peer, self)] as const),
    );
    this.reports = new Map(
      responses.flatMap(([name, report]) => (report === undefined ? [] : [[name, report]])),
    );
    return this.reports.size === peers.length;
  }

  private async query(peer: AgentSpecEntry, self: StoredIdentity): Promise<Report | undefined> {
    const previous = this.reports.get(peer.name);
    try {
      const { revoked, offsetMs, roundTripMs } = await this.host.peers.monitoring(peer, self, responseMsMax);
      return {
        revoked: new Set(revoked),
        offsetMs: roundTripMs <= roundTripMsMax ? offsetMs : previous?.offsetMs,
      };
    } catch (error) {
      if (!(error instanceof LinkError))
        this.host.log.debug({ err: error }, 'cannot read the report of a peer');
      // Revocations stay in force while the peer is unreachable.
      return previous && { revoked: previous.revoked, offsetMs: undefined };
    }
  }
}
