/** Uses heartbeats to detect when one of the agent's background loops has stalled. */

/** The monotonic time at which a loop last started an iteration. */
export interface LoopHeartbeat {
  readonly loop: string;
  readonly atMs: number;
}

export type LoopStall =
  | { readonly kind: 'none' }
  /** A loop is blocked on disk I/O. Restarting the agent would not help, because the new process would block too. */
  | { readonly kind: 'waitsForDisk'; readonly why: string }
  /** Stalled with no known cause. */
  | { readonly kind: 'hangs'; readonly why: string };

/**
 * Reports a stall if any background loop's last heartbeat is older than `heartbeatMsMax`. Uses `waitingForDisk` to
 * distinguish blocked disk I/O from a hang in the agent itself.
 */
export function findLoopStall(
  heartbeats: readonly LoopHeartbeat[],
  nowMs: number,
  heartbeatMsMax: number,
  waitingForDisk: () => string | undefined,
): LoopStall {
  const late = heartbeats.filter(({ atMs }) => nowMs - atMs > heartbeatMsMax).map(({ loop }) => loop);
  if (late.length === 0) return { kind: 'none' };
  const why = `no heartbeat from the ${late.join(' loop or the ')} loop for ${heartbeatMsMax / 1000} s`;
  const thread = waitingForDisk();
  return thread === undefined
    ? { kind: 'hangs', why }
    : { kind: 'waitsForDisk', why: `${why}: ${thread} is blocked on disk I/O` };
}
