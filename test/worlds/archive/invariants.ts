/** Compares everything that the archive stores or advertises with the committed entries. Errors name the invariant. */
import type { IndexRange, LogSegment, RevisionSample } from '@etcd-agent/etcd';
import type { ReplayTarget } from '@etcd-agent/protocol';
import type { SimChance } from '../simulated/chance.js';
import { SimProcess } from '../simulated/sim-process.js';
import {
  type AdvertisedRange,
  decodeVerifiedSegment,
  logDir,
  recoverableRangesInBucket,
  recoverableRangesOnHost,
  replayRange,
} from './advertised-ranges.js';
import { type ArchiveWorld, type ArchivingHost, hostPaths } from './archiving-host.js';
import { agentModules, coordinatorModules } from './product.js';
import type { RaftHistory } from './raft-history.js';

export class ArchiveInvariants {
  readonly #verified = new WeakSet<LogSegment>();
  readonly #chance: SimChance;

  constructor(private readonly world: ArchiveWorld) {
    this.#chance = world.chance.stream('invariants');
  }

  /** These hold at every moment. */
  async check(): Promise<void> {
    const { world } = this;
    for (const where of [...world.hosts.map(({ name }) => name), 's3'])
      for (const history of world.histories)
        for (const segment of this.#stored(where, history)) this.#checkSegment(where, history, segment);
    const ranges = await recoverableRangesInBucket(world);
    for (const host of world.hosts) {
      const own = await recoverableRangesOnHost(world, host);
      this.#checkUploaded(host);
      checkRetention(host, own);
      await checkPresent(host, own);
      ranges.push(...own);
    }
    for (const range of ranges)
      await replayFor('rangeReplays', range, { revision: range.until.revision, index: 0 });
    await this.#checkWindows(ranges);
    for (const range of ranges) await this.#checkEnd(range);
  }

  /** These hold once the faults and the writes have stopped. */
  async checkCaughtUp(): Promise<void> {
    const { world } = this;
    const history = world.histories.at(-1)!;
    const isComplete = ({ snapshot, until }: AdvertisedRange) =>
      snapshot.history === history && until.revision === history.committed.at(-1)!.revision;
    ensure(
      'catchesUp',
      (await recoverableRangesInBucket(world)).some(isComplete),
      'the bucket lacks the last write',
    );
    for (const host of world.hosts) {
      const { lagMs, problem } = host.running!.archiver.status()!;
      const ranges = (await recoverableRangesOnHost(world, host)).filter(
        (range) => range.history === history.id,
      );
      ensure('catchesUp', lagMs === 0 && problem === null, `${host.name} lags ${lagMs} ms: ${problem?.text}`);
      ensure('catchesUp', ranges.some(isComplete), `${host.name} lacks the last write`);
      ensure('noNeedlessGap', host.member.mayHaveGap || ranges.every(isComplete), `${host.name} has a gap`);
      for (const { index, chain } of ranges)
        this.#ensureInBucket('uploadsEverything', host, history, {
          after: index,
          last: chain.at(-1)?.last ?? index,
        });
      const query = new SimProcess('query');
      const samples = await agentModules.readTimeline(
        hostPaths.timelineDir,
        history.id,
        host.disk.filesFor(query),
        world.clock.forProcess(query),
      );
      checkSamples(host.name, history, samples);
    }
  }

  #checkSegment(where: string, history: RaftHistory, segment: LogSegment): void {
    if (this.#verified.has(segment)) return;
    const { after, last, entries, samples } = segment;
    const expected = history.needed(after, last);
    const isExact =
      last < history.committed.length &&
      entries.length === expected.length &&
      expected.every(
        ({ index, data }, at) =>
          entries[at]!.index === index && Buffer.compare(entries[at]!.data, data) === 0,
      );
    ensure(
      'segmentIsExact',
      isExact,
      `entries ${after + 1} to ${last} on ${where} are not the committed ones`,
    );
    checkSamples(where, history, samples);
    this.#verified.add(segment);
  }

  #checkUploaded(host: ArchivingHost): void {
    const status = host.running?.archiver.status();
    const history = this.world.histories.find(({ id }) => id === status?.history);
    for (const range of status?.upload?.ranges ?? [])
      this.#ensureInBucket('uploadedIsInBucket', host, history!, range);
  }

  #ensureInBucket(
    invariant: string,
    host: ArchivingHost,
    history: RaftHistory,
    { after, last }: IndexRange,
  ): void {
    const segments = this.#stored('s3', history);
    const missing = history
      .needed(after, last)
      .find(({ index }) => !segments.some((each) => each.after < index && index <= each.last));
    ensure(
      invariant,
      missing === undefined,
      `the bucket lacks entry ${missing?.index} of ${after + 1} to ${last} on ${host.name}`,
    );
  }

  async #checkWindows(ranges: readonly AdvertisedRange[]): Promise<void> {
    for (const { where, history, from, until } of coordinatorModules.recoveryWindowsOf(ranges, undefined)) {
      const own = ranges.filter((range) => range.where === where && range.history === history);
      const target = { revision: this.#chance.int(from.revision, until.revision), index: 0 };
      const [range] = coordinatorModules.candidateReplayRanges(own, { target });
      ensure(
        'windowReplays',
        range !== undefined,
        `no snapshot on ${where} leads to revision ${target.revision}`,
      );
      await replayFor('windowReplays', range!, target);
    }
  }

  async #checkEnd(range: AdvertisedRange): Promise<void> {
    if (coordinatorModules.candidateReplayRanges([range], { target: 'end' }).length === 0) return;
    const replayedIndex = await replayFor('endIsNewest', range, 'end');
    const newer = this.#stored(range.where, range.snapshot.history).find(({ last }) => last > replayedIndex);
    ensure(
      'endIsNewest',
      newer === undefined,
      `${range.where}:${range.name} stops at entry ${replayedIndex}, before ${newer?.last}`,
    );
  }

  #stored(where: string, { id }: RaftHistory): LogSegment[] {
    const { bucket, hosts } = this.world;
    if (where === 's3')
      return [...bucket.objects]
        .map(([key, bytes]) => decodeVerifiedSegment(key, bytes))
        .filter(({ history }) => history === id);
    const { disk } = hosts.find(({ name }) => name === where)!;
    const directory = `${logDir}/${id}`;
    return (disk.entry(directory) ? disk.list(directory) : [])
      .filter((name) => name.endsWith('.log'))
      .map((name) => `${directory}/${name}`)
      .map((path) => decodeVerifiedSegment(path, disk.read(path)));
  }
}

/** A range never shrinks while its snapshot exists. */
function checkRetention(
  { name: node, disk, promised }: ArchivingHost,
  ranges: readonly AdvertisedRange[],
): void {
  for (const [name, index] of promised) {
    const range = ranges.find((each) => each.name === name);
    const isKept = range !== undefined && lastIndexOf(range) >= index;
    ensure(
      'rangeIsKept',
      isKept || !disk.entry(`${hostPaths.snapshotDir}/${name}`),
      `${node}:${name} no longer reaches entry ${index}`,
    );
  }
  for (const range of ranges) promised.set(range.name, lastIndexOf(range));
}

function lastIndexOf({ chain, index }: AdvertisedRange): number {
  return chain.at(-1)?.last ?? index;
}

/** An agent extends a range to its newest sample. It does so only after a round. */
async function checkPresent({ running }: ArchivingHost, ranges: readonly AdvertisedRange[]): Promise<void> {
  if (running === undefined || running.isInRound) return;
  for (const range of ranges) {
    const sample = running.archiver.presentFrom({ ...range, ...range.from, file: '' });
    if (sample !== undefined && sample.revision >= range.until.revision)
      await replayFor('presentReplays', range, { revision: sample.revision, index: sample.minIndex });
  }
}

function checkSamples(where: string, { committed }: RaftHistory, samples: readonly RevisionSample[]): void {
  for (const { revision, minIndex, maxIndex } of samples) {
    const isTrue = committed.slice(minIndex, maxIndex + 1).some((entry) => entry.revision === revision);
    ensure(
      'sampleIsTrue',
      isTrue,
      `${where} recorded revision ${revision} for entries ${minIndex} to ${maxIndex}`,
    );
  }
}

function replayFor(invariant: string, range: AdvertisedRange, target: ReplayTarget): Promise<number> {
  return replayRange(range, target).catch((error: Error) => {
    throw new Error(
      `${invariant}: ${range.where}:${range.name} until ${JSON.stringify(target)}: ${error.message}`,
    );
  });
}

function ensure(invariant: string, condition: boolean, otherwise: string): void {
  if (!condition) throw new Error(`${invariant}: ${otherwise}`);
}
