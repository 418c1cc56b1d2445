/**
 * Keeps one link to each agent between observations. An agent that is known to be unreachable is dialled in the
 * background, so that its handshake timeout does not delay the observation of the other nodes.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { DialError } from '@etcd-agent/platform';
import { LinkError } from '@etcd-agent/protocol';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { type AgentConnections, connectToNodes } from '../link/connect.js';
import type { NodeConnectOptions } from '../link/connect-node.js';
import { toNodeFailure } from '../link/dial-error.js';
import { callAgentHello, type NodeLink } from '../link/dial-node.js';
import { readNodeRecord } from '../link/node-records.js';
import { liveStatusLimits } from './limits.js';

export class AgentLinkPool {
  private readonly slots = new Map<string, Slot>();

  constructor(
    private readonly dial = connectToNodes,
    private readonly nowMs = () => performance.now(),
  ) {}

  /** Like `connectToNodes`, but the links stay open. Calls must not overlap. */
  async connectToNodes(
    nodeAddresses: readonly NodeAddress[],
    options: NodeConnectOptions,
  ): Promise<AgentConnections> {
    const outcomes = await Promise.all(nodeAddresses.map((each) => this.connect(each, options)));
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

  private async connect(nodeAddress: NodeAddress, options: NodeConnectOptions): Promise<AgentConnections> {
    const { name } = nodeAddress;
    // If the record is damaged, dialling reports that for this node.
    const enrolled = await readNodeRecord(options.state, name).catch(() => undefined);
    const identity = JSON.stringify([
      nodeAddress,
      options.cluster,
      options.credentials,
      enrolled?.certificate,
    ]);
    let slot = this.slots.get(name);
    if (slot?.identity !== identity) {
      slot?.close();
      const dial = () =>
        this.dial([nodeAddress], { ...options, mayEnrol: false, mayBeExpired: true, reconnect: 'never' });
      slot = new Slot(identity, dial, this.nowMs);
      this.slots.set(name, slot);
    }
    return slot.connect();
  }
}

/** The link to one agent, for as long as its address and both sides' certificates stay the same. */
class Slot {
  link: NodeLink | undefined;
  private failed: AgentConnections | undefined;
  private dialledAtMs = 0;
  private dialling: Promise<AgentConnections> | undefined;
  private isClosed = false;

  constructor(
    readonly identity: string,
    private readonly dial: () => Promise<AgentConnections>,
    private readonly nowMs: () => number,
  ) {}

  async connect(): Promise<AgentConnections> {
    const ageMs = this.nowMs() - this.dialledAtMs;
    if (this.link !== undefined && ageMs < liveStatusLimits.reuseMs && (await this.responds(this.link)))
      return { links: [this.link], failures: [] };
    this.link?.close();
    this.link = undefined;
    const { failed } = this;
    if (failed?.failures[0]?.failure.parts.exit === 'identity' && ageMs < liveStatusLimits.rejectedMs)
      return failed;
    this.dialling ??= this.redial().finally(() => {
      this.dialling = undefined;
    });
    return failed === undefined
      ? this.dialling
      : Promise.race([this.dialling, sleep(liveStatusLimits.redialWaitMs, failed)]);
  }

  close(): void {
    this.isClosed = true;
    this.link?.close();
  }

  /** Also refreshes the agent's generation and clock offset. */
  private async responds(link: NodeLink): Promise<boolean> {
    try {
      this.link = { ...link, ...(await callAgentHello(link, liveStatusLimits.callMs)) };
      return true;
    } catch (error) {
      // A closed link is not a failure yet, because the agent may have restarted.
      if (error instanceof LinkError && error.kind === 'timeout') {
        const { nodeAddress } = link;
        const failure = toNodeFailure(nodeAddress, new DialError('timeout', error.message));
        this.failed = { links: [], failures: [{ nodeAddress, failure }] };
      }
      return false;
    }
  }

  private async redial(): Promise<AgentConnections> {
    const connections = await this.dial();
    this.dialledAtMs = this.nowMs();
    [this.link] = connections.links;
    this.failed = this.link === undefined ? connections : undefined;
    if (this.isClosed) this.link?.close();
    return connections;
  }
}

function shared(link: NodeLink): NodeLink {
  return {
    ...link,
    call: (method, params, timeoutMs = 2 * liveStatusLimits.callMs) => link.call(method, params, timeoutMs),
    close: () => {},
  };
}
