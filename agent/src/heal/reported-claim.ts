/**
 * Tracks the time since this agent told its peers that it was about to stop the local member (see precedence.ts).
 * Like the announcement itself, this state is kept only in memory.
 */
import { type LocalStopClaim, type StopClaim, stopClaimMsMin } from './plan/guards/precedence.js';

export class ReportedStopClaim {
  private claim: StopClaim = 'none';
  private claimedMs = 0;
  private unresponsiveMs = 0;

  /** Records what this agent has just told its peers about whether it intends to stop its member. */
  report(claim: StopClaim, nowMs: number): void {
    if (this.claim === 'none') this.claimedMs = nowMs;
    // Restart the timer when the announced intent to stop the member rises to the highest priority (`ofSilent`),
    // because the other agents need time to see the new priority.
    if (this.claim !== 'ofSilent') this.unresponsiveMs = nowMs;
    this.claim = claim;
  }

  reported(nowMs: number): LocalStopClaim {
    const sinceMs = this.claim === 'ofSilent' ? this.unresponsiveMs : this.claimedMs;
    return { claim: this.claim, forMs: this.claim === 'none' ? 0 : nowMs - sinceMs };
  }
}

/**
 * Tracks periods when the cluster lock was unavailable because etcd rejected writes. For a short time after such a
 * period, holding the lock does not guarantee mutual exclusion, because another agent may still be running a repair
 * that it started without the lock.
 */
export class LockRefusals {
  private firstMs = Number.NEGATIVE_INFINITY;
  private lastMs = Number.NEGATIVE_INFINITY;

  /** Records that etcd is currently rejecting writes. */
  note(nowMs: number): void {
    if (this.lastMs + stopClaimMsMin < nowMs) this.firstMs = nowMs;
    this.lastMs = nowMs;
  }

  /**
   * Returns how long etcd has been rejecting attempts to acquire the cluster lock, or undefined if there has been no
   * recent rejection.
   */
  forMs(nowMs: number): number | undefined {
    return this.lastMs + stopClaimMsMin < nowMs ? undefined : nowMs - this.firstMs;
  }
}
