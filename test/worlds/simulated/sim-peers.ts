/** The PeerLinks port, which queries other agents over the simulated network. */
import type { PeerView } from '@etcd-agent/protocol';
import type { AgentHost, Reconciler } from './agent-core.js';
import type { SimClock } from './clock.js';
import type { SimNetwork } from './network.js';
import type { SimProcess } from './sim-process.js';

/** The agent that is listening on a host's agent port. */
export interface ListeningAgent {
  readonly process: SimProcess;
  readonly healer: Reconciler['healer'];
  readonly peerView: () => PeerView;
  readonly independence: () => Promise<string | null>;
  readonly logEntry: (index: number) => Promise<string | null>;
}

export interface PeersEnvironment {
  readonly node: string;
  readonly process: SimProcess;
  readonly clock: SimClock;
  readonly network: SimNetwork;
  /** Returns 'refused' if no agent is listening, and 'noPower' if the host is off. */
  readonly listening: (node: string) => ListeningAgent | 'refused' | 'noPower';
  /** If false, every query for a peer's latency fails. */
  readonly hasLatency: boolean;
}

export function simPeers({
  node,
  process,
  clock,
  network,
  listening,
  hasLatency,
}: PeersEnvironment): AgentHost['peers'] {
  const disconnectListeners = new Set<(node: string) => void>();
  const connected = new WeakSet<SimProcess>();
  /** The kernel closes the links of a process that exits, unless the host has lost power. */
  const connect = (peer: string, other: SimProcess): void => {
    if (connected.has(other)) return;
    connected.add(other);
    other.onExit(() => {
      if (listening(peer) === 'noPower' || network.blocksAgentPorts || !network.canReach(peer, node)) return;
      clock.after(network.delayMs(peer, node), () =>
        process.deliver(() => {
          for (const listener of disconnectListeners) listener(peer);
        }),
      );
    });
  };
  const request = <T>(
    peer: { readonly name: string },
    deadlineMs: number,
    handle: (other: ListeningAgent, send: (response: T) => void) => void,
  ) =>
    process.createPromise<T>(({ resolve, reject }) => {
      let settled = false;
      const once = (act: () => void) => {
        if (settled) return;
        settled = true;
        late();
        act();
      };
      const late = clock.after(deadlineMs, () =>
        once(() => reject(new Error(`${peer.name} did not answer within ${deadlineMs} ms`))),
      );
      clock.after(network.delayMs(node, peer.name), () => {
        if (network.blocksAgentPorts || !network.canReach(node, peer.name)) return;
        const other = listening(peer.name);
        if (other === 'noPower') return;
        if (other === 'refused') {
          reply(() => reject(new Error(`${peer.name}: connection refused`)));
          return;
        }
        connect(peer.name, other.process);
        other.process.deliver(() => handle(other, (response) => reply(() => resolve(response))));
      });
      const reply = (act: () => void) =>
        clock.after(network.delayMs(peer.name, node), () => {
          if (network.canReach(peer.name, node)) once(act);
        });
    });
  return {
    view: (peer, _self, deadlineMs) => request(peer, deadlineMs, (other, send) => send(other.peerView())),
    monitoring: () => Promise.reject(new Error('simulated agents are never scraped')),
    latency: (peer, _self, deadlineMs) =>
      hasLatency
        ? request(peer, deadlineMs, ({ healer }, send) => send(healer.latency()))
        : Promise.reject(new Error('simulated agents have a latency only with slow disks')),
    independence: (peer, _self, deadlineMs) =>
      request(peer, deadlineMs, (other, send) => void other.independence().then(send, () => {})),
    claimTransfer: (peer, _self, term, deadlineMs) =>
      request(peer, deadlineMs, ({ healer }, send) => void healer.transfers.claim(term).then(send, () => {})),
    logEntry: (peer, _self, index, deadlineMs) =>
      request(peer, deadlineMs, (other, send) => void other.logEntry(index).then(send, () => {})),
    lastQuorum: (peer, _self, deadlineMs) =>
      request(peer, deadlineMs, ({ healer }, send) => void healer.lastQuorum().then(send, () => {})),
    archive: () => Promise.reject(new Error('simulated agents have no log archive')),
    deliveries: () => Promise.reject(new Error('simulated agents have no webhook')),
    call: (_peer, _self, method) => Promise.reject(new Error(`simulated agents do not call ${method}`)),
    onDisconnect: (listener) => {
      disconnectListeners.add(listener);
      return () => disconnectListeners.delete(listener);
    },
    close: () => undefined,
  };
}
