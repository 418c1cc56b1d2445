/** Collects a systemd unit's log for inclusion in a bug report. */
import { callJournalctl } from './systemctl.js';
import { UnitJournal } from './unit-journal.js';

/** Returns the log of the unit's most recent runs. Throws if the journal cannot be read. */
export function unitLog(unit: string, bytesMax: number): Promise<string> {
  return new UnitJournal(unit, callJournalctl).lastRuns(bytesMax);
}
