/** Checks that the members' databases fit within a quota. */

import { type Alarm, quotaFullRatio } from '@etcd-agent/etcd';
import { formatBytes } from '@etcd-agent/protocol';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { Failure } from '../../../base/failure.js';
import type { MemberState } from '../../../cluster/members/plan/member-states.js';

/** Reports members whose databases are too large for the given quota. Skips members that already use that quota. */
function quotaBlockers(members: readonly MemberState[], bytes: number): string[] {
  return members.flatMap(({ node, fileBytes = 0, quotaBytes }) =>
    fileBytes >= bytes * quotaFullRatio && quotaBytes !== bytes
      ? [
          `${node} has a database of ${formatBytes(fileBytes)} and would reject writes with a quota of ${formatBytes(bytes)}`,
        ]
      : [],
  );
}

/**
 * Whether this is a NOSPACE alarm of a member whose database fits a quota of `bytes`. Until it restarts with that quota,
 * such a member can raise the alarm on any write, so stopping a rolling restart for it would keep writes blocked.
 */
export function isAlarmFromSmallerQuota(
  alarm: Alarm,
  members: readonly MemberState[],
  bytes: number,
): boolean {
  const fileBytes = members.find(({ memberId }) => memberId === alarm.memberId)?.fileBytes;
  return alarm.type === 'NOSPACE' && fileBytes !== undefined && fileBytes < bytes * quotaFullRatio;
}

export function refuseInsufficientQuota(members: readonly MemberState[], bytes: number, what: string): void {
  const where = quotaBlockers(members, bytes);
  if (where.length > 0)
    throw new Failure({
      exit: 'refused',
      what,
      where,
      cause:
        'the quota is too small for the data; it defaults to 2 GiB unless the topology sets etcd.quotaBackendBytes',
      next: `choose a larger quota, or shrink the database first: ${coordinator()} compact, then ${coordinator()} defrag`,
    });
}
