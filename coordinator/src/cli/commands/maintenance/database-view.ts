/** Formats database sizes, quotas and alarms, including the steps to clear an alarm. */

import { effectiveQuota, quotaFullRatio } from '@etcd-agent/etcd';
import { formatBytes, thresholds } from '@etcd-agent/protocol';
import { doubleQuotaCommand } from '../../../base/advice/double-quota.js';
import { nextStep, type OutputNote } from '../../../base/advice/next-step.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { ClusterState, MemberAlarm, MemberState } from '../../../cluster/members/plan/member-states.js';
import type { Topology } from '../../../store/topology/read.js';
import { renderTable } from '../../output/table.js';

/** Suggest defragmentation if less than this fraction of the database file is in use. */
const gapRatio = 0.5;
const gapBytesMin = 100 * 1024 * 1024;

export function memberSizeTable(members: readonly MemberState[]): string {
  return renderTable(
    ['NODE', 'DB SIZE', 'IN USE', 'QUOTA', 'USED', 'LEADER'],
    members.map(({ node, fileBytes, usedBytes, quotaBytes, isLeader }) => [
      node,
      optionalSizeText(fileBytes),
      optionalSizeText(usedBytes),
      optionalSizeText(quotaBytes),
      fileBytes === undefined || quotaBytes === undefined
        ? ''
        : `${Math.round((fileBytes / quotaBytes) * 100)} %`,
      isLeader === true ? 'yes' : '',
    ]),
  );
}

/** Returns recommendations about database size, starting with the most urgent. */
export function databaseSizeNotes({ members, alarms }: ClusterState): OutputNote[] {
  const unreachable = members.filter(({ responds }) => !responds);
  const full = members.some((member) => ratioOf(member) >= quotaFullRatio);
  const nearly = members.some((member) => ratioOf(member) >= thresholds.quota.nearRatio);
  const bytes = Math.max(...members.map(({ quotaBytes = 0 }) => quotaBytes));
  const hasGaps = members.some(
    ({ fileBytes = 0, usedBytes = fileBytes }) =>
      fileBytes - usedBytes > Math.max(gapBytesMin, fileBytes * (1 - gapRatio)),
  );
  return [
    ...unreachable.map(({ node, why }) => `${node} is not responding: ${why}`),
    ...(alarms.length > 0 ? [`an alarm is active: ${refusalAdvice.alarmActive().next}`] : []),
    ...(full || nearly ? [nextStep(refusalAdvice.databaseFull({ bytes }).next)] : []),
    ...(hasGaps && !full && !nearly
      ? [nextStep(`${coordinator()} defrag   # reclaims unused disk space`)]
      : []),
  ];
}

export function memberAlarmTable(lines: readonly MemberAlarm[]): string {
  return renderTable(
    ['ALARM', 'MEMBER', 'NODE'],
    lines.map(({ type, memberId, node }) => [type, memberId, node ?? '']),
  );
}

/** Returns the steps for clearing a NOSPACE alarm, in the order in which they must be run. */
export function noSpaceAlarmSteps({ etcd, maintenance }: Topology): readonly string[] {
  const steps: readonly (readonly [string, string])[] = [
    [
      `${coordinator()} data list`,
      `see what is using space; remove unneeded keys with ${coordinator()} data delete PREFIX`,
    ],
    [`${coordinator()} compact`, 'discard the history of all keys'],
    [`${coordinator()} defrag`, 'shrink the database files, one member at a time'],
    [
      `${coordinator()} alarm disarm NOSPACE`,
      'clear the alarm and test a write; every member that responds must be below its quota',
    ],
  ];
  const width = Math.max(...steps.map(([command]) => command.length));
  return [
    'etcd is rejecting all writes except deletions. To recover, run these commands in order:',
    ...steps.map(([command, what], index) => `  ${index + 1}. ${command.padEnd(width)}   ${what}`),
    `To find the keys whose history fills the database, and who writes them: ${coordinator()} data top`,
    `If you need all the data: ${doubleQuotaCommand(effectiveQuota(etcd))}, then step 4.`,
    maintenance?.emergencyRetention === undefined
      ? 'To let the agents run steps 2 to 4, add "maintenance: { emergencyRetention: auto }" to the topology.'
      : `The agents normally run steps 2 to 4 themselves. To see what they are waiting for: ${coordinator()} heal status`,
  ];
}

export function corruptAlarmSteps(): readonly string[] {
  return [
    'Members may have inconsistent data, and etcd is rejecting writes. The agents compare keys and, if one member is outvoted,',
    `replace it and disarm the alarm. To watch progress: ${coordinator()} heal status; ${coordinator()} events --follow`,
  ];
}

export function optionalSizeText(bytes: number | undefined): string {
  return bytes === undefined ? '' : formatBytes(bytes);
}

function ratioOf({ fileBytes, quotaBytes }: MemberState): number {
  return fileBytes === undefined || quotaBytes === undefined ? 0 : fileBytes / quotaBytes;
}
