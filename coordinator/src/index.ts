/**
 * What tests use of the coordinator besides its program: commands that prepare a cluster and talk to nobody. Whoever sets up many
 * clusters saves the start of a process for each.
 */

/** Loaded when asked for. */
export const offlineCommands = () => import('./cli/commands/offline-commands.js');

/** The code that changes a running cluster, for the simulation. Loaded when asked for. */
export const rolling = () => import('./operations/rolling/core.js');

export { silentContext } from './base/context.js';
export type * from './operations/rolling/core.js';
