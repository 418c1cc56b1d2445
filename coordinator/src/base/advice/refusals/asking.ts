/** Refusals about what was typed, and before something that a person is to agree to. */
import { coordinator, sameCommand } from '../coordinator.js';
import { shellWord } from '../shell-word.js';

export const askingRefusals = {
  needsYes: () => ({ next: sameCommand('--yes') }),
  needsName: ({ cluster }: { cluster: string }) => ({
    next: sameCommand('--yes', '--confirm', shellWord(cluster)),
  }),
  otherName: () => ({
    next: 'look whether this is the state of the right cluster (--state DIR), then run the command again',
  }),
  declined: () => ({ next: sameCommand() }),
  needsPassphrase: () => ({ next: 'give --passphrase-file FILE' }),
  needsReason: () => ({ next: `${coordinator()} heal pause --for 1h --reason "what for"` }),
  fileExists: () => ({ next: 'name another file' }),
  noDirectory: () => ({ next: 'make it, or name a file elsewhere' }),
  noSuchOperation: () => ({ next: `${coordinator()} audit list` }),
};
