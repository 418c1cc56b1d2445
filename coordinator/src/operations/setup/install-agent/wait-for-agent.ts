/**
 * Waits for a newly installed agent to accept a connection. If the node has an unused join token, also enrols the
 * agent.
 */
import { DialError, observeUntil, systemClock } from '@etcd-agent/platform';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { rerunAdvice } from '../../../base/advice/retry.js';
import { Failure, type FailureDetails, type Remedy } from '../../../base/failure.js';
import { connectToNode, type NodeConnectOptions } from '../../../cluster/link/connect-node.js';
import { toNodeFailure } from '../../../cluster/link/dial-error.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';

/** How long to wait for the agent to start listening. Its first start can take several seconds on a slow disk. */
const responseMsMax = 30_000;
const pauseMs = 100;

export type AgentConnectResult =
  | { readonly kind: 'answered'; readonly version: string }
  /** The connection failed or timed out. */
  | { readonly kind: 'silent'; readonly failure: Failure; readonly refused: boolean }
  | { readonly kind: 'failed'; readonly failure: Failure };

/** Retries until the agent responds, a permanent error occurs or the timeout expires. */
export async function waitForInstalledAgent(
  nodeAddress: NodeAddress,
  options: NodeConnectOptions,
  signal: AbortSignal,
): Promise<AgentConnectResult> {
  return observeUntil(
    () => connectOnce(nodeAddress, options),
    ({ kind }) => kind !== 'silent' || signal.aborted,
    { clock: systemClock, everyMs: pauseMs, untilMs: systemClock.monotonicMs() + responseMsMax },
  );
}

async function connectOnce(
  nodeAddress: NodeAddress,
  options: NodeConnectOptions,
): Promise<AgentConnectResult> {
  try {
    const link = await connectToNode(nodeAddress, options);
    link.close();
    return { kind: 'answered', version: link.hello.version };
  } catch (error) {
    const failure = toNodeFailure(nodeAddress, error);
    return error instanceof DialError && ['connect', 'timeout', 'stalled'].includes(error.stage)
      ? { kind: 'silent', failure, refused: error.code === 'ECONNREFUSED' }
      : { kind: 'failed', failure };
  }
}

/** For each supported firewall, a function that builds the command to open the given ports. */
const openPorts: Readonly<Record<string, (ports: readonly number[]) => string>> = {
  firewalld: (ports) =>
    `firewall-cmd --permanent --add-port={${ports.join(',')}}/tcp && firewall-cmd --reload`,
  ufw: (ports) => `ufw allow ${ports.join(',')}/tcp`,
};

/**
 * Builds an error that explains why the agent is unreachable. `output` is the output of `diagnoseScript`, and `refused`
 * is true if the host refused the connection.
 */
export function diagnoseUnreachableAgent(
  nodeAddress: NodeAddress,
  output: string,
  refused: boolean,
): Failure {
  const values = (key: string) =>
    output
      .split('\n')
      .flatMap((line) => (line.startsWith(`${key} `) ? [line.slice(key.length + 1).trim()] : []));
  const unit = values('unit')[0];
  // Show the agent's log only if the agent is not running.
  const log = unit === 'active' ? [] : values('log').map((line) => `agent log: ${line}`);
  const where = [`${nodeAddress.name} (${nodeAddress.address} port ${nodeAddress.agentPort})`, ...log];
  return new Failure({
    where,
    ...partsOf(nodeAddress, unit, values('firewall')[0], refused),
  });
}

function partsOf(
  nodeAddress: NodeAddress,
  unit: string | undefined,
  firewall: string | undefined,
  refused: boolean,
): FailureDetails {
  const { name, agentPort, clientPort, peerPort } = nodeAddress;
  if (unit !== 'active') {
    return {
      exit: 'unreachable',
      what: `etcd-agent is not running on ${name}: the unit state is ${unit ?? 'unknown'}`,
      ...refusalAdvice.agentFails({ node: name }),
    };
  }
  if (refused && firewall === undefined) {
    return {
      exit: 'unreachable',
      what: `etcd-agent is running on ${name}, but nothing is listening on ${nodeAddress.address} port ${agentPort}`,
      cause: "the address or port in the agent's configuration does not match the topology",
      next: `on ${name}: set listen: "[::]:${agentPort}" in /etc/etcd-agent/agent.yaml, run systemctl restart etcd-agent; then ${rerunAdvice}`,
    };
  }
  return {
    exit: 'unreachable',
    what: `etcd-agent is running on ${name}, but ${nodeAddress.address} port ${agentPort} is unreachable from this host`,
    ...portsClosedAdvice({ node: name, ports: [clientPort, peerPort, agentPort], firewall }),
  };
}

/** `firewall` is the name of the firewall detected on the node, if any. */
function portsClosedAdvice({
  node,
  ports,
  firewall,
}: {
  node: string;
  ports: readonly number[];
  firewall: string | undefined;
}): Remedy {
  const open = openPorts[firewall ?? '']?.(ports);
  return {
    cause:
      firewall === undefined
        ? 'a firewall between this host and the node is blocking the connection'
        : `${firewall} on ${node} or a network firewall is blocking the connection`,
    next: `${open === undefined ? `allow traffic to TCP ports ${ports.join(', ')} on ${node}` : `on ${node}: ${open}`}; then ${rerunAdvice}`,
  };
}
