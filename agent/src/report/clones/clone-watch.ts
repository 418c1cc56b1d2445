/**
 * Makes a cloned host visible. Neither the coordinator nor Prometheus knows the clone's address, so its agent reports to
 * the original's agent, which raises the condition.
 */
import type { Healer } from '../../heal/healer.js';
import type { AgentHost, AgentSpecEntry } from '../../host/agent-host.js';
import { Loop } from '../../host/loop.js';
import type { StoredIdentity } from '../../host/state/store.js';

const reportMs = 10_000;
const missedReportsMax = 3;

export class CloneWatch {
  /** Whether the original has confirmed that this host is a clone. */
  isClone = false;
  private readonly loop = new Loop();
  private expiresMs = 0;

  constructor(
    private readonly host: Pick<AgentHost, 'clock' | 'log'>,
    private readonly healer: Pick<Healer, 'conditions' | 'events' | 'lastAssessment'>,
    private readonly sendReport: (original: AgentSpecEntry, self: StoredIdentity) => Promise<boolean>,
  ) {}

  start(): void {
    this.loop.start(this.host.clock, {
      iterate: () => this.poll(),
      delayMs: () => reportMs,
      onError: (error) =>
        this.host.log.debug({ err: error }, "cannot report to the agent at this node's address"),
    });
  }

  close(): Promise<void> {
    return this.loop.close();
  }

  /** Answers `peer.reportClone`. A host behind NAT reaches itself, and is not the original because it lacks the address. */
  receiveReport(caller: string, address: string): boolean {
    const localNode = this.healer.lastAssessment()?.observed.localNode;
    if (localNode === undefined || localNode.node !== caller || !localNode.addressHere) return false;
    this.expiresMs = this.host.clock.monotonicMs() + missedReportsMax * reportMs;
    const { conditions, events } = this.healer;
    const reason = `a clone of ${caller} is connecting from ${address}`;
    if (conditions.find('hostCloned') === undefined)
      void events.record('waiting', 'hostCloned', reason, { address });
    conditions.raise('hostCloned', reason, { address });
    return true;
  }

  /** Runs one iteration of the loop. */
  async poll(): Promise<void> {
    if (this.host.clock.monotonicMs() >= this.expiresMs) this.healer.conditions.clear('hostCloned');
    const assessment = this.healer.lastAssessment();
    if (assessment === undefined || assessment.observed.localNode.addressHere) {
      this.isClone = false;
      return;
    }
    const { spec, identity, observed } = assessment;
    const original = spec.agents.find(({ name }) => name === spec.node);
    // Unless a peer reaches this node's agent there, the address may now belong to an unrelated host.
    const isReachable = observed.peers.some(
      (peer) =>
        peer.kind === 'up' &&
        peer.view.sights.some(({ node, agent }) => node === spec.node && agent === 'up'),
    );
    if (original !== undefined && isReachable) this.isClone = await this.sendReport(original, identity);
  }
}
