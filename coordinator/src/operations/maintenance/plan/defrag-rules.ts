/** Safety checks for defragmentation, in addition to the general checks for taking a member out of service. */
import { defragBytesNeeded, defragDefect } from '@etcd-agent/etcd';
import { sizeText } from '@etcd-agent/protocol';
import type { MemberState } from '../../../cluster/core/plan/member-states.js';

/** Blocks defragmentation on etcd versions with a known defect, unless `force` is set. */
export function versionBlockers(members: readonly MemberState[], force: boolean): string[] {
  if (force) return [];
  return members.flatMap(({ node, version }) => {
    const defect = version === undefined ? undefined : defragDefect(node, version);
    return defect === undefined ? [] : [`${defect}; use --force to continue anyway`];
  });
}

/** Returns a message if there is not enough disk space to copy the in-use part of the database. */
export function freeSpaceBlocker(member: MemberState, freeBytes: number): string | undefined {
  const needed = defragBytesNeeded(member);
  if (freeBytes >= needed) return undefined;
  return `${member.node} has ${sizeText(freeBytes)} of free disk space, but defragmentation needs up to ${sizeText(needed)} for a copy of the database`;
}
