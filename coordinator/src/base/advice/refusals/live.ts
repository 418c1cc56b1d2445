/** Advice for `status --watch` and `ui`. */
import { coordinator } from '../coordinator.js';

export const liveRefusals = {
  commitIncomplete: () => ({
    cause: 'a command was interrupted while it was writing the state directory',
    next: `${coordinator()} status   # completes the write`,
  }),
  uiPortUnavailable: () => ({
    cause: 'another program uses the port, or the port requires root',
    next: `${coordinator()} ui   # selects a free port`,
  }),
};
