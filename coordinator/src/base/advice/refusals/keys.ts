/** Refusals about keys: what `coordinator data` reads and deletes. */
import { coordinator } from '../coordinator.js';

export const keyRefusals = {
  strayBackslash: () => ({
    cause: 'a byte is written \\xNN, and a backslash of the key itself \\\\, as data list prints them',
    next: `write the key as ${coordinator()} data list --keys prints it`,
  }),
  noSuchKey: () => ({ next: `${coordinator()} data list PREFIX --keys` }),
  notToBeDeleted: () => ({ next: `${coordinator()} data list; ${coordinator()} data delete PREFIX...` }),
  deletionCutShort: ({ command }: { command: string }) => ({
    next: `${command}   # goes on with what is left`,
  }),
  keysWrittenMeanwhile: ({ command }: { command: string }) => ({
    next: `stop whoever writes them, then: ${command}`,
  }),
};
