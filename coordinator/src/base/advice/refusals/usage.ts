/** Advice for invalid arguments and missing confirmations. */
import { coordinator, sameCommand } from '../coordinator.js';
import { shellWord } from '../shell-word.js';

export const usageRefusals = {
  needsYes: () => ({ next: sameCommand('--yes') }),
  needsName: ({ cluster }: { cluster: string }) => ({
    next: sameCommand('--yes', '--confirm', shellWord(cluster)),
  }),
  otherName: () => ({
    next: 'check that the state directory (--state DIR) belongs to the intended cluster, then run the command again',
  }),
  declined: () => ({ next: sameCommand() }),
  needsPassphrase: () => ({ next: 'pass --passphrase-file FILE' }),
  needsReason: () => ({ next: `${coordinator()} heal pause --for 1h --reason "maintenance"` }),
  fileExists: () => ({ next: 'choose a different file name' }),
  noDirectory: () => ({ next: 'create the directory, or choose a different path' }),
  noSuchOperation: () => ({ next: `${coordinator()} audit list` }),
};
