/** Runs the coordinator on a system without /proc, such as macOS. */
import { type ProgramOutcome, programPaths, runProgram } from './programs.js';
import type { TestCluster } from './test-cluster.js';

/** Requires root. An empty file system covers /proc in a mount namespace that only this command uses. */
export function runWithoutProc({ stateDir }: TestCluster, args: readonly string[]): Promise<ProgramOutcome> {
  const hideProc = [
    '--mount',
    '--propagation=private',
    'sh',
    '-c',
    'mount -t tmpfs none /proc && exec "$@"',
    'sh',
  ];
  return runProgram('unshare', [...hideProc, process.execPath, programPaths.coordinator, ...args], {
    env: { COORDINATOR_STATE: stateDir },
  });
}
