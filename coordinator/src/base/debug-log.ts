/** Reports errors that a command tolerates, if `COORDINATOR_DEBUG` is set. */
import { showNotice } from './notices.js';

export const debugLog = {
  debug({ err }: { err: unknown }, message: string): void {
    if (process.env.COORDINATOR_DEBUG !== undefined) showNotice(`debug: ${message}: ${String(err)}`);
  },
};
