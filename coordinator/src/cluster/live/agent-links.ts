/**
 * Keeps one link to each agent between observations. An agent that is known to be unreachable is dialled in the
 * background, so that its handshake timeout does not delay the observation of the other nodes.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { DialError } from '@etcd-agent/platform';
import { LinkError } from '@etcd-agent/protocol';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { type Reached, reachAll } from '../link/connect.js';
import { nodeFailure } from '../link/dial-error.js';
import { greet, type NodeLink } from '../link/dial-node.js';
import { readNode } from '../link/node-records.js';
import type { ReachOptions } from '../link/reach-node.js';
import { liveLimits } from './limits.js';

export class AgentLinks {
  private readonly slots = new Map<string, Slot>();

  constructor(
    private readonly dial = reachAll,
    private readonly nowMs = () => performance.now(),
  ) {}

  /** Like `reachAll`, but the links stay open. Calls must not overlap. */
  async reachAll(nodeAddresses: readonly NodeAddress[], options: ReachOptions): Promise<Reached> {
    const outcomes = await Promise.all(nodeAddresses.map((each) => this.reach(each, options)));
    return {
      links: outcomes.flatMap(({ links }) => links.map(shared)),
      failures: outcomes.flatMap(({ failures }) => failures),
    };
  }

  /** Returns the links that are open now, without contacting any agent. */
  open(): NodeLink[] {
    return [...this.slots.values()].flatMap(({ link }) => (link === undefined ? [] : [shared(link)]));
  }

  closeExcept(names: readonly string[]): void {
    for (const [name, slot] of this.slots) {
      if (names.includes(name)) continue;
      slot.close();
      this.slots.delete(name);
    }
  }

  private async reach(nodeAddress: NodeAddress, options: ReachOptions): Promise<Reached> {
    const { name } = nodeAddress;
    // If the record is damaged, dialling reports that for this node.
    const enrolled = await readNode(options.state, name).catch(() => undefined);
    const identity = JSON.stringify([
      nodeAddress,
      options.cluster,
      options.credentials,
      enrolled?.certificate,
    ]);
    let slot = this.slots.get(name);
    if (slot?.identity !== identity) {
      slot?.close();
      const dial = () => this.dial([nodeAddress], { ...options, mayEnrol: false, mayBeExpired: true });
      slot = new Slot(identity, dial, this.nowMs);
      this.slots.set(name, slot);
    }
    return slot.reach();
  }
}

/** The link to one agent, for as long as its address and both sides' certificates stay the same. */
class Slot {
  link: NodeLink | undefined;
  private failed: Reached | undefined;
  private dialledAtMs = 0;
  private dialling: Promise<Reached> | undefined;
  private isClosed = false;

  constructor(
    readonly identity: string,
    private readonly dial: () => Promise<Reached>,
    private readonly nowMs: () => number,
  ) {}

  async reach(): Promise<Reached> {
    const ageMs = this.nowMs() - this.dialledAtMs;
    if (this.link !== undefined && ageMs < liveLimits.reuseMs && (await this.responds(this.link)))
      return { links: [this.link], failures: [] };
    this.link?.close();
    this.link = undefined;
    const { failed } = this;
    if (failed?.failures[0]?.failure.parts.exit === 'identity' && ageMs < liveLimits.rejectedMs)
      return failed;
    this.dialling ??= this.redial().finally(() => {
      this.dialling = undefined;
    });
    return failed === undefined
      ? this.dialling
      : Promise.race([this.dialling, sleep(liveLimits.redialWaitMs, failed)]);
  }

  close(): void {
    this.isClosed = true;
    this.link?.close();
  }

  /** Also refreshes the agent's generation and clock offset. */
  private async responds(link: NodeLink): Promise<boolean> {
    try {
      this.link = { ...link, ...(await greet(link, liveLimits.callMs)) };
      return true;
    } catch (error) {
      // A closed link is not a failure yet, because the agent may have restarted.
      if (error instanceof LinkError && error.kind === 'timeout') {
        const { nodeAddress } = link;
        const failure = nodeFailure(nodeAddress, new DialError('timeout', error.message));
        this.failed = { links: [], failures: [{ nodeAddress, failure }] };
      }
      return false;
    }
  }

  private async redial(): Promise<Reached> {
    const reached = await this.dial();
    this.dialledAtMs = this.nowMs();
    [this.link] = reached.links;
    this.failed = this.link === undefined ? reached : undefined;
    if (this.isClosed) this.link?.close();
    return reached;
  }
}

function shared(link: NodeLink): NodeLink {
  return {
    ...link,
    call: (method, params, timeoutMs = 2 * liveLimits.callMs) => link.call(method, params, timeoutMs),
    close: () => {},
  };
}
