/** Adds a log to a lost cluster's bucket. Revision N has raft index 10 × N, and revisions are 10 s apart. */
import { buffer } from 'node:stream/consumers';
import { encodeSegment, segmentName } from '@etcd-agent/etcd';
import { encrypt } from '@etcd-agent/offsite';
import { logPrefix, type SnapshotDescription } from '@etcd-agent/offsite/formats';
import { historyIdOf } from '@etcd-agent/protocol';
import { onTestFinished } from 'vitest';
import { setCommandArgs } from '../../../base/advice/suggested-commands.js';
import { logPositionToPointInTime } from '../../../base/log-position.js';
import type { PointInTime } from '../../../base/point-in-time.js';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import type { FakeNode } from '../../recovery/testing/fake-node.js';
import { type LostCluster, lostCluster } from './lost-cluster.js';

export type ArchivedLog = Awaited<ReturnType<typeof archivedLog>>;

export const untilEnd: PointInTime = { kind: 'end', typed: 'end' };

export function timeOf(revision: number): number {
  return Date.UTC(2020, 0, 1) + (revision - 1) * 10_000;
}

export function untilRevision(revision: number, index = 0): PointInTime {
  return logPositionToPointInTime({ revision, index });
}

export function untilTimeOf(revision: number): PointInTime {
  return { kind: 'time', atMs: timeOf(revision), typed: '1h' };
}

export function sampleOf(revision: number) {
  return { revision, atMs: timeOf(revision), minIndex: 10 * revision, maxIndex: 10 * revision };
}

/** `base` names a snapshot at revision 1. */
export async function archivedLog(existing?: LostCluster) {
  const lost = existing ?? (await lostCluster());
  const { fake, bucket, objects, uploadedMs } = lost;
  const history = historyIdOf(await fake.record());
  onTestFinished(() => setCommandArgs([]));
  const snapshot = async (revision: number, more: Partial<SnapshotDescription> = {}, bytes?: Buffer) => {
    const takenAt = new Date(timeOf(revision)).toISOString();
    const { name } = await lost.upload(1, { revision, takenAt, logIndex: 10 * revision, ...more }, bytes);
    for (const key of objects.keys()) if (key.includes(name)) uploadedMs.set(key, timeOf(revision));
    return name;
  };
  const segment = async (from: number, to: number, { value = 'value', delayMs = 0 } = {}) => {
    const samples = Array.from({ length: to - from + 1 }, (_, at) => sampleOf(from + at));
    const entries = samples.slice(1).map(({ minIndex }) => ({ index: minIndex, data: Buffer.from(value) }));
    const content = { ...sampleOf(to), history, after: 10 * from, last: 10 * to, samples, entries };
    const key = `${logPrefix(bucket.destination, 'c1')}${history}/${segmentName(content)}.age`;
    objects.set(key, await buffer(encrypt([encodeSegment(content)], [lost.recipient])));
    uploadedMs.set(key, timeOf(to) + delayMs);
    return key;
  };
  const cluster = await openCluster(fake.context.stateDir);
  return { ...lost, cluster, history, snapshot, segment, base: await snapshot(1) };
}

/** Starts the node's agent, which accepts uploads and replays a log that ends at `lastRevision`. */
export function addReplay(node: FakeNode, lastRevision: number): void {
  node.isAgentUp = true;
  node.handlers['snapshot.beginBinary'] = () => ({ received: 0 });
  node.handlers['snapshot.binaryPiece'] = ({ attachment }) => ({
    received: node.store(Buffer.from(attachment)).bytes,
  });
  node.handlers['history.replayAndKeep'] = ({ target }) => {
    const revision = target === 'end' ? lastRevision : target.revision;
    return { revision, snapshot: node.store(`replay to ${revision}`) };
  };
}
