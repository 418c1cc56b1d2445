/** Reports the verdict that the local member is slow. It blocks no rule, and no guard depends on it. */
import { formatSlowness, type SlowCause, type WaitName } from '@etcd-agent/protocol';
import type { ObservedState } from '../observed-state.js';
import { type HealOutcome, noAction, reportOutcome } from '../step.js';

const waitNames: Readonly<Record<SlowCause, WaitName>> = {
  disk: 'slowMember/slowDisk',
  cpu: 'slowMember/slowCpu',
  network: 'slowMember/slowNetwork',
  load: 'slowMember/slowLoad',
  unknown: 'slowMember',
};

export function slowMemberRule({ latency, localNode }: ObservedState): HealOutcome {
  const { slow } = latency.own;
  if (slow === null) return noAction;
  const { cause, latencyMs, forMs } = slow;
  return reportOutcome(waitNames[cause], formatSlowness(localNode.node, slow), { cause, latencyMs, forMs });
}
