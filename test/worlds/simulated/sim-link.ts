/**
 * Connections from a coordinator command to agents. The real RPC client and server run on both ends. A connection
 * closes when the agent exits or stops answering pings, and a request keeps running if its caller dies.
 */
import { X509Certificate } from 'node:crypto';
import { DialError, type dialLink } from '@etcd-agent/platform';
import { type AgentMethods, agentMethods, type RpcHandlers, rpcLimits, serveRpc } from '@etcd-agent/protocol';
import type { RequestsInFlight, RunningCommand } from './coordinator-ports.js';
import type { SimCluster } from './sim-cluster.js';
import type { SimHost } from './sim-host.js';
import { nodeAtAddress } from './sim-identities.js';
import type { SimProcess } from './sim-process.js';

export const coordinatorHost = 'coordinator';

type Channel = Awaited<ReturnType<typeof dialLink>>;
type FrameListener = Parameters<Channel['onFrame']>[0];

const retransmitMs = 1_000;
const abnormalClosure = 1006;

const handlers = Object.fromEntries(
  (Object.keys(agentMethods) as (keyof AgentMethods)[]).map((method) => [
    method,
    (params: never, host: SimHost) => host.handleRequest(method, params),
  ]),
) as RpcHandlers<AgentMethods, SimHost>;

export async function dial(
  command: RunningCommand,
  options: Parameters<typeof dialLink>[0],
): Promise<Channel> {
  const { cluster, process } = command;
  const { network } = cluster;
  const clock = cluster.clock.forProcess(process);
  const node = nodeAtAddress(options.host)!;
  await clock.sleep(network.delayMs(coordinatorHost, node));
  if (!network.canReachBothWays(coordinatorHost, node))
    throw new DialError('connect', 'no route to host', undefined, 'EHOSTUNREACH');
  const host = cluster.hosts.get(node);
  const listening = host?.listening() ?? 'noPower';
  if (listening === 'refused')
    throw new DialError('connect', 'connection refused', undefined, 'ECONNREFUSED');
  if (listening !== 'noPower' && listening.process.running) {
    const { raw } = new X509Certificate(cluster.pki.nodes.get(node)!.agent.certificate);
    const rejection = options.trust.kind === 'ca' ? options.trust.accept(raw) : undefined;
    if (rejection !== undefined) throw new DialError('identity', rejection);
    return open(command, host!, listening.process);
  }
  await clock.sleep(rpcLimits.handshakeMsMax);
  throw new DialError(listening === 'noPower' ? 'timeout' : 'stalled', 'the handshake timed out');
}

function open(
  { cluster, process, onStep, connections }: RunningCommand,
  host: SimHost,
  agent: SimProcess,
): Channel {
  const { node } = host;
  const toAgent = stream(cluster, coordinatorHost, node, agent);
  const toCommand = stream(cluster, node, coordinatorHost, process);
  const methods = new Map<number, string>();
  let onRequest: FrameListener;
  let onResponse: FrameListener;
  const closeListeners: Channel['close'][] = [];
  let afterReset: RequestsInFlight | undefined;
  let isOpen = true;
  let pongs = 0;

  const forget = agent.onExit(() => {
    if (host.powered) toCommand(() => close(abnormalClosure, 'the agent exited'));
  });
  function close(code: number, reason: string): void {
    isOpen = false;
    forget();
    connections.delete(reset);
    process.deliver(() => {
      for (const listener of closeListeners) listener(code, reason);
    });
  }
  function reset(requests: RequestsInFlight): void {
    afterReset = requests;
    close(abnormalClosure, 'read ECONNRESET');
  }
  connections.add(reset);
  function keepAlive(pings: number): void {
    cluster.clock.after(rpcLimits.pingMs, () => {
      if (!isOpen || process.dead) return;
      if (pongs < pings) close(abnormalClosure, 'the agent does not answer pings');
      toAgent(() => toCommand(() => pongs++));
      keepAlive(pings + 1);
    });
  }
  keepAlive(0);

  const server: Parameters<typeof serveRpc>[0] = {
    send(text, attachment) {
      if (agent.dead) return;
      toCommand(() => {
        if (afterReset !== undefined) return;
        onStep(`answer of ${methods.get(JSON.parse(text).id)} from ${node}`);
        process.deliver(() => onResponse(text, attachment));
      });
    },
    onFrame(listener) {
      onRequest = listener;
    },
    onClose: () => {},
    close,
  };
  serveRpc(server, agentMethods, 'coordinator', handlers, host, {
    onError: (method, error) => cluster.onCommandError(`${method} on ${node}`, error),
  });

  const client: typeof server = {
    send(text, attachment) {
      if (process.dead) return;
      const { id, method } = JSON.parse(text);
      methods.set(id, method);
      toAgent(() => {
        if (afterReset !== 'dropped') onRequest(text, attachment);
      });
      onStep(`${method} to ${node}`);
    },
    onFrame(listener) {
      onResponse = listener;
    },
    onClose(listener) {
      closeListeners.push(listener);
    },
    close,
  };
  return { ...client, pongs: () => pongs } as Channel;
}

/** One direction of a TCP connection. Messages arrive in order, and a partition only delays them. */
function stream({ clock, network }: SimCluster, from: string, to: string, receiver: SimProcess) {
  const queue: (() => void)[] = [];
  function transmit(): void {
    if (network.canReach(from, to)) receiver.deliver(queue.shift()!);
    else if (!receiver.dead) clock.after(retransmitMs, transmit);
  }
  return (receive: () => void): void => {
    queue.push(receive);
    clock.after(network.delayMs(from, to), transmit);
  };
}
