/** Formats the active alarms as a table. */
import type { AlarmRow } from '../../cluster/status/alarms.js';
import { renderTable } from './table.js';

export function alarmTable(alarms: readonly AlarmRow[]): string {
  return renderTable(
    ['ALARM', 'MEMBER', 'NAME'],
    alarms.map(({ type, memberId, node }) => [type, memberId ?? '', node ?? '']),
  );
}
