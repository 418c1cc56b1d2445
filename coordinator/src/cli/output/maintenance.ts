/** How room is shown: sizes against quotas, and alarms with what to do about them, in order. */
import { sizeText } from '@etcd-agent/protocol';
import { coordinator } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import type { AlarmLine, ClusterState, MemberState } from '../../cluster/core/plan/member-states.js';
import { fullRatio } from '../../operations/rolling/plan/disarm-rules.js';
import { table } from './table.js';

/** etcd's authors advise no more. */
const warnRatio = 0.8;
/** Of the file; what is above it are gaps worth a defragmentation. */
const gapRatio = 0.5;
const gapBytesMin = 100 * 1024 * 1024;

export function memberSizeTable(members: readonly MemberState[]): string {
  return table(
    ['NODE', 'DB SIZE', 'IN USE', 'QUOTA', 'USED', 'LEADER'],
    members.map(({ node, fileBytes, usedBytes, quotaBytes, isLeader }) => [
      node,
      size(fileBytes),
      size(usedBytes),
      size(quotaBytes),
      fileBytes === undefined || quotaBytes === undefined
        ? ''
        : `${Math.round((fileBytes / quotaBytes) * 100)} %`,
      isLeader === true ? 'yes' : '',
    ]),
  );
}

/** What there is to do about the room, the first thing first. */
export function sizeNotes({ members, alarms }: ClusterState): string[] {
  const silent = members.filter(({ answers }) => !answers);
  const full = members.some((member) => ratioOf(member) >= fullRatio);
  const nearly = members.some((member) => ratioOf(member) >= warnRatio);
  const hasGaps = members.some(
    ({ fileBytes = 0, usedBytes = fileBytes }) =>
      fileBytes - usedBytes > Math.max(gapBytesMin, fileBytes * (1 - gapRatio)),
  );
  return [
    ...silent.map(({ node, why }) => `${node} does not answer: ${why}`),
    ...(alarms.length > 0 ? [`an alarm is active: ${refusals.alarmActive().next}`] : []),
    ...(full || nearly ? [`next: ${refusals.databaseFull().next}`] : []),
    ...(hasGaps && !full && !nearly
      ? [`next: ${coordinator()} defrag   # gives the gaps back to the disk`]
      : []),
  ];
}

export function alarmLineTable(lines: readonly AlarmLine[]): string {
  return table(
    ['ALARM', 'MEMBER', 'NODE'],
    lines.map(({ type, memberId, node }) => [type, memberId, node ?? '']),
  );
}

/** The way out of NOSPACE, each command once the one before it is done. */
export function noSpaceSteps(): readonly string[] {
  const steps: readonly (readonly [string, string])[] = [
    [`${coordinator()} data list`, `what fills it; ${coordinator()} data delete PREFIX where that may go`],
    [`${coordinator()} compact`, 'the history of all keys goes'],
    [`${coordinator()} defrag`, 'each file becomes as small as what is in it, one member at a time'],
    [
      `${coordinator()} alarm disarm NOSPACE`,
      'refused while a file is as large as its quota; ends with a write',
    ],
  ];
  const width = Math.max(...steps.map(([command]) => command.length));
  return [
    'etcd takes no writes but deletions. The way out, in this order:',
    ...steps.map(([command, what], index) => `  ${index + 1}. ${command.padEnd(width)}   ${what}`),
    `Where all of it is needed: ${coordinator()} quota set SIZE, then 4.`,
  ];
}

export function corruptSteps(): readonly string[] {
  return [
    'Members may hold different data, and etcd takes no writes. The agents compare the keys, replace a member that differs alone,',
    `and disarm it: ${coordinator()} heal status; ${coordinator()} events --follow`,
  ];
}

export function size(bytes: number | undefined): string {
  return bytes === undefined ? '' : sizeText(bytes);
}

function ratioOf({ fileBytes, quotaBytes }: MemberState): number {
  return fileBytes === undefined || quotaBytes === undefined ? 0 : fileBytes / quotaBytes;
}
