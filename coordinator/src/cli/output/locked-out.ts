/** Lists the applications that cannot use etcd with authentication enabled, and the commands that grant them access. */
import { refusals } from '../../base/advice/refusals.js';
import { type LockedOut, lockedOutText } from '../../operations/clients/plan/access.js';

export function lockedOutNotes(locked: readonly LockedOut[]): string[] {
  if (locked.length === 0) return [];
  const commands = refusals.lockedOut({ locked }).next.split('\n');
  return [...locked.map(lockedOutText), ...commands.map((command) => `next: ${command}`)];
}
