/** Advice for options that `restore undo` cannot honor. */
import { coordinator, storedCommand } from '../coordinator.js';

export const undoRefusals = {
  notAnUndoOption: () => ({
    cause:
      'an undo uses the data that the restore moved aside, and raises the revision if etcd supports that',
    next: `${coordinator()} restore undo --dry-run`,
  }),
  noUndoToResume: ({ command }: { command: string }) => ({
    next: `${storedCommand(command)}   # finishes that operation`,
  }),
};
