/** Transfers leadership to another member and waits for the transfer to take effect. */
import { type EtcdAdmin, EtcdError, memberId } from '@etcd-agent/etcd';
import { type Clock, observeUntil, openGrpcClient } from '@etcd-agent/platform';
import { refusalAdvice } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import { etcdNetwork } from '../../cluster/members/etcd-network.js';
import type { MemberState } from '../../cluster/members/plan/member-states.js';
import type { AdminCredentials } from '../../cluster/members/probe-members.js';

const callMsMax = 10_000;
const confirmMsMax = 10_000;
const pollMs = 200;

/** Connects to the member at this endpoint. */
export type MemberConnector = (endpoint: string) => Promise<Pick<EtcdAdmin, 'moveLeader' | 'close'>>;

export function createMemberConnector(credentials: AdminCredentials): MemberConnector {
  return async (endpoint) =>
    etcdNetwork.connectReader({ endpoint, ...credentials, deadlineMs: callMsMax }, openGrpcClient);
}

export interface LeadershipTransfer<State> {
  readonly from: Pick<MemberState, 'node' | 'endpoint'>;
  readonly to: Pick<MemberState, 'node' | 'memberId'>;
  readonly connect: MemberConnector;
  readonly observe: () => Promise<State>;
  readonly clock: Clock;
  /** Whether the transfer has succeeded. */
  readonly isDone: (state: State) => boolean;
}

/** Throws Failure if the transfer does not take effect. */
export async function transferLeadership<State>({
  from,
  to,
  connect,
  observe,
  clock,
  isDone,
}: LeadershipTransfer<State>): Promise<void> {
  const admin = await connect(from.endpoint);
  let why = '';
  try {
    await admin.moveLeader(memberId(to.memberId ?? ''));
  } catch (error) {
    // The transfer may have succeeded despite the error, or a new leader may have been elected, so check the current
    // leader before reporting a failure.
    if (!(error instanceof EtcdError)) throw error;
    why = error.message;
  } finally {
    admin.close();
  }
  const state = await observeUntil(observe, isDone, {
    clock,
    everyMs: pollMs,
    untilMs: clock.monotonicMs() + confirmMsMax,
  });
  if (!isDone(state)) throw notTransferred(from.node, to.node, why);
}

function notTransferred(from: string, to: string, why: string): Failure {
  return new Failure({
    exit: 'failed',
    what: `failed to transfer leadership from ${from} to ${to}`,
    ...(why === ''
      ? {}
      : { where: [`${to} did not take over in time; the request to ${from} ended with: ${why}`] }),
    ...refusalAdvice.onlyWhenHealthy(),
  });
}
