import { cpus } from 'node:os';

/** Shorter samples mistake a pause between two commands for spare capacity. */
export const idleSampleMs = 5_000;

/** Measures the idle CPU time of the machine. */
export class CpuIdleMeter {
  private sinceMs = performance.now();
  private idleMs = readIdleMs();

  /** Returns the average number of idle cores since the previous sample, or 0 if that was less than `idleSampleMs` ago. */
  sample(): number {
    const elapsedMs = performance.now() - this.sinceMs;
    if (elapsedMs < idleSampleMs) return 0;
    const previousMs = this.idleMs;
    this.sinceMs += elapsedMs;
    this.idleMs = readIdleMs();
    return (this.idleMs - previousMs) / elapsedMs;
  }
}

function readIdleMs(): number {
  return cpus().reduce((sum, { times }) => sum + times.idle, 0);
}
