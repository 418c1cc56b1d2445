/**
 * Exports for tests, including the offline commands that prepare a cluster. Calling them in-process avoids spawning a
 * process for every test cluster.
 */

/** Loaded on demand. */
export const offlineCommands = () => import('./cli/commands/offline-commands.js');

/** Exposes the rolling-change code to the simulation. Loaded on demand. */
export const rolling = () => import('./operations/rolling/core.js');

export { silentContext } from './base/context.js';
export type * from './operations/rolling/core.js';
