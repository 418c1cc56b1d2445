/** Collects the ranges that the hosts and the bucket offer, and replays them into a model of etcd. */
import { contiguousSegmentsAfter, decodeSegment, type LogSegment, logExtent } from '@etcd-agent/etcd';
import type { RecoverableRange, ReplayTarget } from '@etcd-agent/protocol';
import { SimProcess } from '../simulated/sim-process.js';
import { type ArchiveWorld, type ArchivingHost, type BaseSnapshot, hostPaths } from './archiving-host.js';
import { agentModules, coordinatorModules } from './product.js';

export interface AdvertisedRange extends RecoverableRange {
  readonly where: string;
  readonly snapshot: BaseSnapshot;
  readonly index: number;
  /** The segments that a replay would read. */
  readonly chain: readonly LogSegment[];
}

export const logDir = `${hostPaths.snapshotDir}/log`;

export async function recoverableRangesOnHost(
  { snapshots }: ArchiveWorld,
  host: ArchivingHost,
): Promise<AdvertisedRange[]> {
  const files = host.disk.filesFor(new SimProcess('query'));
  const bases = await agentModules.listBaseSnapshots(
    new agentModules.SnapshotStore(files, hostPaths.snapshotDir),
    files,
  );
  return Promise.all(
    bases.map(async (base) => {
      const { history, index, revision, at } = base;
      const names = await agentModules.listSegments(logDir, history, files);
      const chain = contiguousSegmentsAfter(names, index).map((name) => {
        const path = agentModules.segmentPath(logDir, history, name);
        return decodeVerifiedSegment(path, host.disk.read(path));
      });
      const snapshot = snapshots.find(({ name }) => name === base.name)!;
      const from = { revision, at };
      return { ...base, where: host.name, snapshot, chain, from, ...logExtent(names, index, from) };
    }),
  );
}

export function recoverableRangesInBucket({ snapshots, bucket }: ArchiveWorld): Promise<AdvertisedRange[]> {
  const log = new coordinatorModules.BucketLogArchive(bucket.forCoordinator(), 'sim');
  return Promise.all(
    snapshots.map(async (snapshot) => {
      const { name, sha256, at, history } = snapshot;
      const { index, revision } = snapshot.last;
      const base = { where: 's3', history: history.id, name, sha256, index, from: { revision, at } };
      const { chain, range } = await log.after(base, () => false);
      return {
        ...range,
        snapshot,
        index,
        chain: chain.map(({ key }) => decodeVerifiedSegment(key, bucket.objects.get(key)!)),
      };
    }),
  );
}

/** Returns the last index that was applied. Rejects if etcd would receive anything but the next committed entry. */
export async function replayRange(
  { snapshot, index, chain }: AdvertisedRange,
  target: ReplayTarget,
): Promise<number> {
  let applied = snapshot.last;
  const expected = snapshot.history.needed(applied.index, Number.POSITIVE_INFINITY);
  const etcd: Parameters<typeof agentModules.feedLogEntries>[0] = {
    async append(entries) {
      for (const { data } of entries) {
        const next = expected.shift();
        if (next === undefined || Buffer.compare(next.data, data) !== 0)
          throw new Error(`a wrong entry follows index ${applied.index}`);
        applied = next;
      }
      return applied.index;
    },
    waitUntilApplied: async () => {},
    revision: async () => applied.revision,
  };
  async function* segments(): AsyncGenerator<LogSegment> {
    yield* chain;
  }
  await agentModules.feedLogEntries(etcd, index, segments(), target);
  if (target !== 'end' && applied.revision !== target.revision)
    throw new Error(`it stopped at revision ${applied.revision}`);
  return applied.index;
}

const known = new WeakMap<Uint8Array, LogSegment>();

/** Throws unless the segment has the history and the range in its path. */
export function decodeVerifiedSegment(path: string, bytes: Uint8Array): LogSegment {
  if (!known.has(bytes)) {
    const [, history, last, first] = /([^/]+)\/(\d+)-(\d+)-rev[^/]+$/.exec(path)!;
    known.set(
      bytes,
      decodeSegment(bytes, path, { history: history!, after: Number(first) - 1, last: Number(last) }),
    );
  }
  return known.get(bytes)!;
}
