/** Whether members can run with a quota. Pure. */
import { sizeText } from '@etcd-agent/protocol';
import type { MemberState } from '../../../cluster/core/plan/member-states.js';
import { fullRatio } from './disarm-rules.js';

/** Why etcd would take no writes with this quota, a reason for each member. */
export function quotaBlockers(members: readonly MemberState[], bytes: number): string[] {
  return members.flatMap(({ node, fileBytes = 0 }) =>
    fileBytes >= bytes * fullRatio
      ? [`${node} has a file of ${sizeText(fileBytes)}: it would take no writes at once`]
      : [],
  );
}
