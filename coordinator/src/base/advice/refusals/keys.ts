/** Advice for errors in `coordinator data`. */
import { coordinator } from '../coordinator.js';

export const keyRefusals = {
  strayBackslash: () => ({
    cause: 'bytes must be escaped as \\xNN and a literal backslash as \\\\, as in the output of data list',
    next: `enter the key exactly as printed by ${coordinator()} data list --keys`,
  }),
  noSuchKey: () => ({ next: `${coordinator()} data list PREFIX --keys` }),
  notToBeDeleted: () => ({ next: `${coordinator()} data list; ${coordinator()} data delete PREFIX...` }),
  deletionCutShort: ({ command }: { command: string }) => ({
    next: `${command}   # deletes the remaining keys`,
  }),
  keysWrittenMeanwhile: ({ command }: { command: string }) => ({
    next: `stop the clients that write these keys, then: ${command}`,
  }),
};
