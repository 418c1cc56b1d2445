/** Feeds archived entries to a follower, stops exactly at the target and checks the result against the samples. */
import { firstConflict, type LogPart, type LogSegment, type RevisionSample } from '@etcd-agent/etcd';
import type { ReplayTarget } from '@etcd-agent/protocol';
import { Batches, type Sink } from './batches.js';

type Position = Exclude<ReplayTarget, 'end'>;

/** A divergence persists, so only the last samples before the target are worth waiting for. */
const checkedSamples = 2;

/**
 * Returns the revision that was reached. Throws at a gap or a fork, or if the revisions differ from the source's.
 * @param baseIndex the last entry that the follower's snapshot contains
 */
export async function feedLogEntries(
  sink: Sink,
  baseIndex: number,
  segments: AsyncIterable<LogSegment>,
  target: ReplayTarget,
): Promise<number> {
  const position = target === 'end' ? { revision: Number.POSITIVE_INFINITY, index: 0 } : target;
  const batches = new Batches(sink, await sink.revision());
  const feeder = new Feeder(batches, position, baseIndex);
  for await (const segment of segments) {
    const isAtTarget = await feeder.feedSegment(segment);
    if (isAtTarget) break;
  }
  const revision = await feeder.finish();
  if (target !== 'end' && revision !== target.revision)
    throw new TargetMissedError(revision, target.revision);
  return revision;
}

export class TargetMissedError extends Error {
  constructor(
    readonly revision: number,
    target: number,
  ) {
    super(`the replay stopped at revision ${revision} instead of ${target}`);
  }
}

class Feeder {
  /** The samples of the current segment. */
  private samples: readonly RevisionSample[] = [];
  /** The previous segment's last entry. Two logs that agree on it agree on all earlier entries. */
  private tail: LogPart | undefined;

  /** @param fedIndex the raft index up to which the log has been consumed */
  constructor(
    private readonly batches: Batches,
    private readonly target: Position,
    private fedIndex: number,
  ) {}

  /** Feeds the segment's new entries, up to the target. Returns true if the target is reached. */
  async feedSegment(segment: LogSegment): Promise<boolean> {
    if (segment.after > this.fedIndex)
      throw new Error(`the log has a gap: raft entries ${this.fedIndex + 1} to ${segment.after} are missing`);
    this.refuseFork(segment);
    this.samples = segment.samples;
    const safeIndex = lastSafeIndex(segment, this.target);
    const checkpoints = checkpointIndexes(segment, this.target);

    for (const { index, data } of segment.entries) {
      if (index <= this.fedIndex) continue;
      const passesCheckpoint = checkpoints.some((each) => this.fedIndex <= each && each < index);
      if (passesCheckpoint) await this.flushAndVerify(index);
      if (index > safeIndex && (await this.hasTargetRevision(index))) return true;
      this.fedIndex = index;
      this.batches.add(data);
      if (this.batches.isFull) await this.batches.send();
    }

    this.fedIndex = Math.max(this.fedIndex, segment.last);
    // Every sample in a segment precedes the next segment's first entry.
    this.samples = this.samples.map((each) => ({
      ...each,
      maxIndex: Math.min(each.maxIndex, this.fedIndex),
    }));
    if (this.fedIndex < this.target.index) return false;
    return this.hasTargetRevision(this.fedIndex + 1);
  }

  /** Applies the pending entries and returns the final revision. */
  finish(): Promise<number> {
    return this.flushAndVerify(this.fedIndex + 1);
  }

  private refuseFork(segment: LogSegment): void {
    const conflict = this.tail && firstConflict(this.tail, segment);
    if (conflict !== undefined)
      throw new Error(`the log has forked: two segments differ at raft index ${conflict}`);
    const entry = segment.entries.at(-1);
    if (entry === undefined) return;
    // The copy lets the segment's buffer be freed.
    const entries = [{ index: entry.index, data: new Uint8Array(entry.data) }];
    this.tail = { after: entry.index - 1, last: entry.index, entries };
  }

  /** Waits for the follower only if the pending entries could reach the target. */
  private async hasTargetRevision(nextIndex: number): Promise<boolean> {
    if (this.batches.revisionMax < this.target.revision) return false;
    const revision = await this.flushAndVerify(nextIndex);
    return revision >= this.target.revision;
  }

  /**
   * Applies the pending entries and returns the revision. Throws if a sample contradicts it.
   * @param nextIndex the next entry that can change data
   */
  private async flushAndVerify(nextIndex: number): Promise<number> {
    const revision = await this.batches.flush();
    for (const sample of this.samples) {
      const isBehind = sample.maxIndex < nextIndex && revision < sample.revision;
      const isAhead = sample.minIndex >= this.fedIndex && revision > sample.revision;
      if (isBehind || isAhead)
        throw new Error(
          `the replay diverged: it has revision ${revision} at raft index ${this.fedIndex}, but the cluster had ${sample.revision}`,
        );
    }
    return revision;
  }
}

/** Entries up to this index cannot pass the target. Without it, rejected writes would be fed one at a time. */
function lastSafeIndex({ samples }: LogSegment, target: Position): number {
  const lastEarlier = samples.findLast(({ revision }) => revision < target.revision);
  return Math.max(target.index, lastEarlier?.minIndex ?? 0);
}

/** Returns the raft indexes at which to verify the revision. Only a segment that reaches the target has any. */
function checkpointIndexes({ samples }: LogSegment, target: Position): number[] {
  const earlier = samples.filter(({ revision }) => revision < target.revision);
  if (earlier.length === samples.length) return [];
  return earlier.slice(-checkedSamples).flatMap(({ minIndex, maxIndex }) => [minIndex, maxIndex]);
}
