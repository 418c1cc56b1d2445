/** Collects the ranges that the hosts and the bucket offer, and replays them into a model of etcd. */
import { decodeSegment, logExtent, type Segment, unbrokenAfter } from '@etcd-agent/etcd';
import type { Recoverable, ReplayTarget } from '@etcd-agent/protocol';
import { SimProcess } from '../simulated/sim-process.js';
import { type ArchivingHost, paths, type Snapshot, type World } from './archiving-host.js';
import { agent, coordinator } from './product.js';

export interface Advertised extends Recoverable {
  readonly where: string;
  readonly snapshot: Snapshot;
  readonly index: number;
  /** The segments that a replay would read. */
  readonly chain: readonly Segment[];
}

export const logDir = `${paths.snapshotDir}/log`;

export async function hostRanges({ snapshots }: World, host: ArchivingHost): Promise<Advertised[]> {
  const files = host.disk.filesFor(new SimProcess('query'));
  const bases = await agent.listBases(new agent.SnapshotStore(files, paths.snapshotDir), files);
  return Promise.all(
    bases.map(async (base) => {
      const { history, index, revision, at } = base;
      const names = await agent.listSegments(logDir, history, files);
      const chain = unbrokenAfter(names, index).map((name) => {
        const path = agent.segmentPath(logDir, history, name);
        return decoded(path, host.disk.read(path));
      });
      const snapshot = snapshots.find(({ name }) => name === base.name)!;
      const from = { revision, at };
      return { ...base, where: host.name, snapshot, chain, from, ...logExtent(names, index, from) };
    }),
  );
}

export function bucketRanges({ snapshots, bucket }: World): Promise<Advertised[]> {
  const log = new coordinator.BucketLog(bucket.forCoordinator(), 'sim');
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
        chain: chain.map(({ key }) => decoded(key, bucket.objects.get(key)!)),
      };
    }),
  );
}

/** Returns the last index that was applied. Rejects if etcd would receive anything but the next committed entry. */
export async function replay({ snapshot, index, chain }: Advertised, target: ReplayTarget): Promise<number> {
  let applied = snapshot.last;
  const expected = snapshot.history.needed(applied.index, Number.POSITIVE_INFINITY);
  const etcd: Parameters<typeof agent.feed>[0] = {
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
  async function* segments(): AsyncGenerator<Segment> {
    yield* chain;
  }
  await agent.feed(etcd, index, segments(), target);
  if (target !== 'end' && applied.revision !== target.revision)
    throw new Error(`it stopped at revision ${applied.revision}`);
  return applied.index;
}

const known = new WeakMap<Uint8Array, Segment>();

/** Throws unless the segment has the history and the range in its path. */
export function decoded(path: string, bytes: Uint8Array): Segment {
  if (!known.has(bytes)) {
    const [, history, last, first] = /([^/]+)\/(\d+)-(\d+)-rev[^/]+$/.exec(path)!;
    known.set(
      bytes,
      decodeSegment(bytes, path, { history: history!, after: Number(first) - 1, last: Number(last) }),
    );
  }
  return known.get(bytes)!;
}
