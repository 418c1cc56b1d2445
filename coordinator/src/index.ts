/**
 * What tests use of the coordinator besides its program: commands that prepare a cluster and talk to nobody. Whoever sets up many
 * clusters saves the start of a process for each.
 */
import type { Progress } from './base/progress.js';

/** Loaded when asked for. */
export const offlineCommands = () => import('./cli/commands/offline-commands.js');

/** The code that changes a running cluster, for the simulation. Loaded when asked for. */
export const rolling = () => import('./operations/rolling/core.js');
export type * from './operations/rolling/core.js';

/** Says nothing. */
export const silentProgress: Progress = {
  phase: (_title, run) => run({ note: () => {} }),
};
