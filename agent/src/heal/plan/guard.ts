/** The result of checking one precondition of a dangerous step. */
import type { GuardView, WaitCause } from '@etcd-agent/protocol';

/** The guard name doubles as the wait cause, which the coordinator uses to select advice. */
export interface Guard extends GuardView {
  readonly guard: WaitCause;
}
