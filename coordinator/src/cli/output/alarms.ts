/** Formats the active alarms as a table. */
import type { AlarmRow } from '../../cluster/status/alarms.js';
import { table } from './table.js';

export function alarmTable(alarms: readonly AlarmRow[]): string {
  return table(
    ['ALARM', 'MEMBER', 'NAME'],
    alarms.map(({ type, memberId, node }) => [type, memberId ?? '', node ?? '']),
  );
}
