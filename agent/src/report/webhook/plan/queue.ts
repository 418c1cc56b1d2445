/** The limits of the delivery queue. Notices are delivered in order, so a problem never arrives after its end. */
import type { WebhookNotice } from './notice.js';

export const queuedNoticesMax = 50;
export const noticeAgeMsMax = 24 * 3_600_000;
const retryMsMin = 5_000;
const retryMsMax = 5 * 60_000;

/** Drops expired notices, and then the oldest ones until the queue is within its limit. */
export function trimNoticeQueue(
  notices: readonly WebhookNotice[],
  wallMs: number,
): { readonly queue: WebhookNotice[]; readonly dropped: WebhookNotice[] } {
  const queue = notices
    .filter((notice) => Math.abs(wallMs - notice.wallMs) < noticeAgeMsMax)
    .slice(-queuedNoticesMax);
  return { queue, dropped: notices.filter((notice) => !queue.includes(notice)) };
}

export function retryDelayMs(failures: number): number {
  return Math.min(retryMsMin * 2 ** (failures - 1), retryMsMax);
}
