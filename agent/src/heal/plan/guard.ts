/** The result of checking one precondition of a dangerous step. */
import type { GuardView, WaitCause } from '@etcd-agent/protocol';

/**
 * The result of a safety check. `guard` names the check. If the check fails, the coordinator uses that name to suggest
 * a fix.
 */
export interface Guard extends GuardView {
  readonly guard: WaitCause;
}
