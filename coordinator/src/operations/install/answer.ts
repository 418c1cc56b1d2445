/** The agent of a node that was just installed, seen from here: linked to, and enrolled on the way where a token is out. */
import { DialError, observeUntil, systemClock } from '@etcd-agent/platform';
import type { Failure } from '../../base/failure.js';
import { nodeFailure } from '../../cluster/link/dial-error.js';
import { type ReachOptions, reachNode } from '../../cluster/link/reach-node.js';
import type { NodeAddress } from '../../store/topology/node-addresses.js';

/** A service that was started has not opened its door yet; the first start on a slow disk takes seconds. */
const answerMsMax = 30_000;
const pauseMs = 500;

export type Answer =
  | { readonly kind: 'answered'; readonly version: string }
  /** Nothing listens there, or nothing comes through. */
  | { readonly kind: 'silent'; readonly failure: Failure; readonly refused: boolean }
  | { readonly kind: 'failed'; readonly failure: Failure };

/** Asks until it answers, or the answer is a no, or the time is over. */
export async function waitForAnswer(
  nodeAddress: NodeAddress,
  options: ReachOptions,
  signal: AbortSignal,
): Promise<Answer> {
  return observeUntil(
    () => answerNow(nodeAddress, options),
    ({ kind }) => kind !== 'silent' || signal.aborted,
    { clock: systemClock, everyMs: pauseMs, untilMs: systemClock.monotonicMs() + answerMsMax },
  );
}

async function answerNow(nodeAddress: NodeAddress, options: ReachOptions): Promise<Answer> {
  try {
    const link = await reachNode(nodeAddress, options);
    link.close();
    return { kind: 'answered', version: link.hello.version };
  } catch (error) {
    const failure = nodeFailure(nodeAddress, error);
    return error instanceof DialError && ['connect', 'timeout'].includes(error.stage)
      ? { kind: 'silent', failure, refused: error.code === 'ECONNREFUSED' }
      : { kind: 'failed', failure };
  }
}
