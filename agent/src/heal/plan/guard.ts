/** The result of checking one precondition of a dangerous step. */
import type { GuardView, WaitCause } from '@etcd-agent/protocol';

/** The result of a safety check. Its name is also a wait cause, which the coordinator uses to suggest a fix. */
export interface Guard extends GuardView {
  readonly guard: WaitCause;
}
