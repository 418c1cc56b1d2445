/**
 * Polls a node's agent until its repair finishes. Polling continues across an agent restart, because the agent resumes
 * the repair from its journal.
 */
import type { Clock } from '@etcd-agent/platform';
import type { HealStatus } from '@etcd-agent/protocol';
import { postponedHealingText, repairProgressText } from '../../../cluster/status/healing-text.js';

const pollMs = 1_000;
/** How long the agent may report no repair in progress before the requested repair is considered to have failed. */
const quietMsMax = 30_000;
const notStarted = 'the repair has not started';

export interface FollowRepairOptions {
  /** Fetches the agent's repair status. Rejects if the agent is unreachable. */
  readonly query: () => Promise<HealStatus>;
  /** The status before the repair was requested. */
  readonly before: Pick<HealStatus, 'history'>;
  readonly timeoutMs: number;
  readonly note: (text: string) => void;
  readonly clock: Clock;
}

export type RepairResult =
  | { readonly kind: 'healthy'; readonly oldMemberId: string; readonly newMemberId: string }
  | { readonly kind: 'failed' | 'timeout'; readonly why: string };

export async function followRepair(options: FollowRepairOptions): Promise<RepairResult> {
  const { query, before, timeoutMs, note, clock } = options;
  const previousEndedAt = before.history.at(-1)?.endedAt;
  const startedMs = clock.monotonicMs();
  let quietFromMs = startedMs;
  let idleText = notStarted;
  let last = notStarted;
  while (clock.monotonicMs() - startedMs < timeoutMs) {
    const status = await query().catch((error: unknown) => error as Error);
    if (status instanceof Error) {
      // An unreachable agent does not mean that the repair failed. If the agent restarts, etcd keeps running and the
      // repair's progress is preserved.
      quietFromMs = clock.monotonicMs();
      last = status.message;
    } else if (status.repair !== null) {
      quietFromMs = clock.monotonicMs();
      idleText = 'the repair stopped before it was complete';
      last = [
        repairProgressText(status.repair, clock.now()),
        ...status.waiting.map(postponedHealingText),
      ].join('; ');
    } else {
      const newest = status.history.at(-1);
      const isOver = newest !== undefined && newest.endedAt !== previousEndedAt;
      if (isOver && status.view.etcd === 'healthy')
        return { kind: 'healthy', oldMemberId: newest.oldMemberId, newMemberId: newest.newMemberId };
      last = isOver
        ? `repaired; etcd is ${status.view.etcd}`
        : status.waiting.map(postponedHealingText).join('; ') || idleText;
      if (!isOver && clock.monotonicMs() - quietFromMs >= quietMsMax) return { kind: 'failed', why: last };
    }
    note(last);
    await clock.sleep(pollMs);
  }
  return { kind: 'timeout', why: last };
}
