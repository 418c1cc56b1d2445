/** Decides when all voters are compared instead of two: to restore the vote of a copy, and to recheck a dispute. */
import type { HashComparisonInput } from '../../plan/hash-comparison-pair.js';

/** Members that have served reads for this long have reached every revision that a new copy contains. */
const settledMs = 3_000;
const recheckMsMin = 60_000;
/** Hashing delays writes, so pauses last this many times as long as the last comparison. */
const pauseFactor = { afterChange: 10, otherwise: 200 };

export class FullComparisonSchedule {
  private situation = { key: '', sinceMs: 0 };
  private last = { key: '', endedMs: 0, tookMs: 0 };

  /**
   * Call this with every observation.
   * @param copy identifies the local database if it may be a copy
   */
  isDue(
    { cluster, peers, own, journal, localNode, access }: HashComparisonInput,
    { copy, isDisputed }: { readonly copy: string | undefined; readonly isDisputed: boolean },
    nowMs: number,
  ): boolean {
    if (cluster.kind === 'unknown') return false;
    const voters = cluster.members.filter(({ role }) => role === 'voter').map(({ id }) => id);
    const healthy = voters.filter((id) => cluster.healthy.includes(id)).sort();
    const key = `${copy} ${voters.length} ${healthy} ${peers.map(({ kind }) => kind)}`;
    if (key !== this.situation.key) this.situation = { key, sinceMs: nowMs };
    if (nowMs - this.situation.sinceMs < settledMs) return false;
    if (journal !== undefined || localNode.underOperation !== undefined || access.kind === 'refused')
      return false;
    if (own.kind !== 'answers' || !healthy.includes(own.memberId) || healthy.length < 2) return false;
    if (!isDisputed && (copy === undefined || healthy.length < voters.length)) return false;
    const { endedMs, tookMs } = this.last;
    return key === this.last.key
      ? nowMs - endedMs >= Math.max(recheckMsMin, tookMs * pauseFactor.otherwise)
      : nowMs - endedMs >= tookMs * pauseFactor.afterChange;
  }

  /** Runs and times one reading of all voters. */
  async measure<T>(nowMs: () => number, read: () => Promise<T>): Promise<T> {
    const { key } = this.situation;
    const startedMs = nowMs();
    const result = await read();
    this.last = { key, endedMs: nowMs(), tookMs: nowMs() - startedMs };
    return result;
  }
}
