/**
 * Waits for a newly installed agent to accept a connection. If the node has an unused join token, also enrols the
 * agent.
 */
import { DialError, observeUntil, systemClock } from '@etcd-agent/platform';
import type { Failure } from '../../base/failure.js';
import { nodeFailure } from '../../cluster/link/dial-error.js';
import { type ReachOptions, reachNode } from '../../cluster/link/reach-node.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';

/** How long to wait for the agent to start listening. Its first start can take several seconds on a slow disk. */
const answerMsMax = 30_000;
const pauseMs = 500;

export type AgentConnectResult =
  | { readonly kind: 'answered'; readonly version: string }
  /** The connection failed or timed out. */
  | { readonly kind: 'silent'; readonly failure: Failure; readonly refused: boolean }
  | { readonly kind: 'failed'; readonly failure: Failure };

/** Retries until the agent responds, a permanent error occurs or the timeout expires. */
export async function waitForInstalledAgent(
  nodeAddress: NodeAddress,
  options: ReachOptions,
  signal: AbortSignal,
): Promise<AgentConnectResult> {
  return observeUntil(
    () => answerNow(nodeAddress, options),
    ({ kind }) => kind !== 'silent' || signal.aborted,
    { clock: systemClock, everyMs: pauseMs, untilMs: systemClock.monotonicMs() + answerMsMax },
  );
}

async function answerNow(nodeAddress: NodeAddress, options: ReachOptions): Promise<AgentConnectResult> {
  try {
    const link = await reachNode(nodeAddress, options);
    link.close();
    return { kind: 'answered', version: link.hello.version };
  } catch (error) {
    const failure = nodeFailure(nodeAddress, error);
    return error instanceof DialError && ['connect', 'timeout', 'stalled'].includes(error.stage)
      ? { kind: 'silent', failure, refused: error.code === 'ECONNREFUSED' }
      : { kind: 'failed', failure };
  }
}
