/** Connects to all nodes in parallel and combines any failures into a single error. */
import { rerunAdvice } from '../../base/advice/retry.js';
import { Failure } from '../../base/failure.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';
import { connectToNode, type NodeConnectOptions } from './connect-node.js';
import { toNodeFailure } from './dial-error.js';
import type { NodeLink } from './dial-node.js';
import { diagnoseMissedCaRotation } from './missed-rotation.js';

export interface AgentConnections {
  readonly links: readonly NodeLink[];
  readonly failures: readonly { readonly nodeAddress: NodeAddress; readonly failure: Failure }[];
}

/** Connects to all nodes in parallel. Per-node errors are returned in `failures` rather than thrown. */
export async function connectToNodes(
  nodeAddresses: readonly NodeAddress[],
  options: NodeConnectOptions,
): Promise<AgentConnections> {
  const outcomes = await Promise.all(
    nodeAddresses.map(async (nodeAddress) => {
      try {
        return { link: await connectToNode(nodeAddress, options), failed: undefined };
      } catch (error) {
        const failure =
          (await diagnoseMissedCaRotation(nodeAddress, error, options)) ?? toNodeFailure(nodeAddress, error);
        return { link: undefined, failed: { nodeAddress, failure } };
      }
    }),
  );
  return {
    links: outcomes.flatMap(({ link }) => (link === undefined ? [] : [link])),
    failures: outcomes.flatMap(({ failed }) => (failed === undefined ? [] : [failed])),
  };
}

/**
 * Calls `act` for each agent in parallel and waits for every call to settle. If any call fails, throws a Failure that
 * lists the errors by node.
 */
export async function runOnAllAgents<T>(
  links: readonly NodeLink[],
  act: (link: NodeLink) => Promise<T>,
): Promise<readonly T[]> {
  const outcomes = await Promise.allSettled(links.map((link) => act(link)));
  const failures = outcomes.flatMap((outcome, at) => {
    const { nodeAddress } = links[at]!;
    return outcome.status === 'rejected'
      ? [{ nodeAddress, failure: toNodeFailure(nodeAddress, outcome.reason) }]
      : [];
  });
  if (failures.length > 0) throw combineNodeFailures(failures);
  return outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? [outcome.value] : []));
}

const checkAttemptsMax = 3;

/**
 * Runs a check that opens temporary listeners on `links`, and then closes them. An agent also closes them when the
 * connection breaks, which looks like a firewall to its peers, so the check starts over in that case.
 */
export async function withProbeListeners<T>(links: readonly NodeLink[], check: () => Promise<T>): Promise<T> {
  const reconnections = () => links.reduce((sum, link) => sum + link.reconnections(), 0);
  for (let attempt = 1; attempt <= checkAttemptsMax; attempt++) {
    const before = reconnections();
    let result: T;
    try {
      result = await check();
    } finally {
      // This also reveals a broken idle connection. A node that is down has no listeners to close.
      await Promise.allSettled(links.map((link) => link.call('preflight.end', {})));
    }
    if (reconnections() === before) return result;
  }
  throw new Failure({
    exit: 'unreachable',
    what: `cannot check the network between the nodes: a connection to an agent broke in each of ${checkAttemptsMax} attempts`,
    cause: "this machine's network is unstable, or an agent keeps restarting",
    next: rerunAdvice,
  });
}

/**
 * Combines node failures into one Failure, keeping each message. An authentication or trust error (`identity`)
 * determines the exit code if there is one. Otherwise, the first failure does.
 */
export function combineNodeFailures(failures: AgentConnections['failures']): Failure {
  const [first, ...rest] = failures;
  const isInterrupted = failures.every(({ failure }) => failure.parts.exit === 'interrupted');
  if (first !== undefined && (rest.length === 0 || isInterrupted)) return first.failure;
  const mostSevere = failures.find(({ failure }) => failure.parts.exit === 'identity') ?? first;
  const nexts = [...new Set(failures.flatMap(({ failure }) => failure.parts.next ?? []))];
  return new Failure({
    exit: mostSevere?.failure.parts.exit ?? 'failed',
    what: `the operation failed on ${failures.length} nodes`,
    where: failures.map(({ failure }) =>
      [failure.parts.what, failure.parts.cause].filter(Boolean).join(': '),
    ),
    ...(nexts.length > 0 ? { next: nexts.join('\n') } : {}),
  });
}
