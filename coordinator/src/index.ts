/**
 * Exports for tests. Tests call the offline commands in-process to prepare a cluster, which avoids spawning a process
 * for every test cluster.
 */

/** Lazily loads the commands that need only the state directory. */
export const offlineCommands = () => import('./cli/commands/offline-commands.js');

/** Lazily loads the code that changes members one at a time, for use by the simulation tests. */
export const rolling = () => import('./operations/rolling/core.js');

export { silentContext } from './base/context.js';
export type * from './operations/rolling/core.js';
