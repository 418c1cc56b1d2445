/**
 * Tracks how long this agent's claim to stop its member has been visible to peers (see plan/precedence.ts). Like the
 * peer view, it is kept only in memory.
 */
import { type Claim, claimMsMin, type OwnClaim } from './plan/precedence.js';

export class ReportedClaim {
  private claim: Claim = 'none';
  private claimedMs = 0;
  private silentMs = 0;

  /** Records the claim that was just published to peers. */
  report(claim: Claim, nowMs: number): void {
    if (this.claim === 'none') this.claimedMs = nowMs;
    // Restart the timer when the claim is raised to `ofSilent`, because a higher precedence counts as a new claim.
    if (this.claim !== 'ofSilent') this.silentMs = nowMs;
    this.claim = claim;
  }

  reported(nowMs: number): OwnClaim {
    const sinceMs = this.claim === 'ofSilent' ? this.silentMs : this.claimedMs;
    return { claim: this.claim, forMs: this.claim === 'none' ? 0 : nowMs - sinceMs };
  }
}

/**
 * Tracks when the lock was unavailable. Alarms can be raised and cleared during repairs, so one agent may hold the lock
 * while another is still acting without it.
 */
export class LockRefusals {
  private firstMs = Number.NEGATIVE_INFINITY;
  private lastMs = Number.NEGATIVE_INFINITY;

  /** Records that etcd is currently rejecting writes. */
  note(nowMs: number): void {
    if (this.lastMs + claimMsMin < nowMs) this.firstMs = nowMs;
    this.lastMs = nowMs;
  }

  /** Returns how long the lock has been unavailable, or undefined if no write was rejected recently. */
  forMs(nowMs: number): number | undefined {
    return this.lastMs + claimMsMin < nowMs ? undefined : nowMs - this.firstMs;
  }
}
