/** Injects faults into a running command, either when it reports a phase or after a seeded random delay. */

import type { ProgramOutcome, RunOptions } from './programs.js';
import type { TestCluster } from './test-cluster.js';

/** Prefixes of the progress lines that a first bootstrap writes to stderr, in order. */
export const bootstrapPhases = [
  'Inspect the nodes',
  'Enrol',
  'Check ',
  'Issue certificates for ',
  'Configure ',
  'Start etcd on ',
  'Wait until all members are healthy',
] as const;

export interface InjectedFault {
  /** True if the line appeared and `act` ran. */
  readonly injected: boolean;
  readonly outcome: ProgramOutcome;
}

/**
 * Runs `bootstrap --yes` and calls `act` once, when it writes the line `<phase...> ...` (`at: 'begin'`) or
 * `<phase...>: done` (`at: 'end'`).
 */
export async function injectFaultAt(
  cluster: TestCluster,
  phase: string,
  at: 'begin' | 'end',
  act: (coordinator: { kill(signal: NodeJS.Signals): void; pid: number }) => void | Promise<void>,
  more: readonly string[] = [],
): Promise<InjectedFault> {
  const running = cluster.startCoordinator(['bootstrap', '--yes', ...more]);
  let acted: Promise<void> | undefined;
  running.onLine((line) => {
    const matches =
      line.startsWith(phase) && (at === 'begin' ? line.endsWith(' ...') : line.includes(': done ('));
    if (matches && acted === undefined) acted = Promise.resolve(act(running));
  });
  const outcome = await running.ended;
  await acted;
  return { injected: acted !== undefined, outcome };
}

/** Runs a command, and sends it a signal when it begins a phase. */
export function interruptAt(
  cluster: TestCluster,
  args: readonly string[],
  phase: string,
  signal: NodeJS.Signals,
  options?: RunOptions,
): Promise<ProgramOutcome> {
  const running = cluster.startCoordinator(args, options);
  running.onLine((line) => {
    if (line.trimStart().startsWith(phase)) running.kill(signal);
  });
  return running.ended;
}

/** A seeded generator (mulberry32) of numbers in [0, 1), so that the timing of a failure can be reproduced. */
export function seededRandom(seed: number): () => number {
  let state = seed >>> 0;
  return () => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}
