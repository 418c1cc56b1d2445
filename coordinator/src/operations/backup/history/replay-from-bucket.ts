/** Replays the log in the bucket. Only the coordinator has the key, so it decrypts everything and sends it to an agent. */

import { isOffsiteError } from '@etcd-agent/offsite/formats';
import { sha256OfFile } from '@etcd-agent/platform';
import { describeDefect, formatBytes, historyLimits, snapshotBytesMax } from '@etcd-agent/protocol';
import { rerunAdvice } from '../../../base/advice/retry.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { localDisk } from '../../../base/local-disk.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { followTaskProgress } from '../../../cluster/link/follow-task.js';
import { openLocalFile, sendFile } from '../../../cluster/link/send-file.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { forgetOnHost } from '../salvage/salvage-on-hosts.js';
import { checkDatabaseInFile, formatFindings } from '../snapshots/snapshot-defects.js';
import { type BucketSnapshots, listBucketSnapshots } from '../snapshots/sources/bucket-snapshots.js';
import { type DecryptionKeys, readDecryptionKeys } from '../snapshots/sources/decryption-keys.js';
import { locateSnapshotInBucket } from '../snapshots/sources/locate-in-bucket.js';
import { type LocatedSnapshot, withPlaintextSnapshot } from '../snapshots/sources/located-snapshot.js';
import { BucketLogArchive } from './bucket-log.js';
import {
  type BucketSearch,
  findReplaySource,
  type LogSegmentReader,
  olderBaseSnapshotAdvice,
  type ReplaySource,
} from './bucket-source.js';
import { commandWithUntil, type PointInTimeRequest } from './failures.js';
import { continueBucketReplay, type ReplayedSnapshot, surveyBeyondBucket } from './replay-combined-log.js';
import { requestReplay, tryHostsInOrder } from './replay-on-hosts.js';

const limits = { idleMs: 15_000, attempts: 3 };
const concurrentReads = 8;

/** @param snapshotName a snapshot's name in the bucket, or `latest` for the best one of the newest history */
export async function replayFromBucket(
  context: CommandContext,
  cluster: Cluster,
  { links }: AgentConnections,
  request: PointInTimeRequest,
  snapshotName: string,
): Promise<ReplayedSnapshot> {
  const { progress } = context;
  const keys = await readDecryptionKeys(request.recoveryFile, 'the log in the bucket');
  const { source, read, ifDamaged } = await progress.phase('Find the log in the bucket', async () => {
    const search = await openBucketSearch(cluster, request, keys);
    const source = await findReplaySource(cluster, search, snapshotName);
    return { source, read: search.read, ifDamaged: await olderBaseSnapshotAdvice(search, source.base) };
  });
  const { base, point, warnings = [] } = source;
  const argument = `s3:${base.name}`;
  const snapshot = await locateSnapshotInBucket(
    context,
    cluster,
    { ...request, argument },
    base.name,
    keys,
    ifDamaged,
  );
  const lastIndex = source.chain.at(-1)?.last ?? base.index;
  const beyond =
    point.target === 'end' ? await surveyBeyondBucket(context, links, base.history, lastIndex) : undefined;
  // A replay that will be continued needs all keys, and a host that the survey has reached.
  const replayRequest = beyond === undefined ? request : { isTest: request.isTest ?? false };
  const candidates = new Set([...(beyond?.hosts ?? []).map(({ link }) => link), ...links]);
  const replayOn = async (link: NodeLink, basePath: string, logPath: string) => {
    const { sha256, history, index } = base;
    try {
      await send(link, basePath, sha256);
      await link.call('snapshot.verify', { sha256, trial: false }, historyLimits.replayMsMax);
      const uploaded = { history, index, sha256: await sha256OfFile(logPath) };
      await send(link, logPath, uploaded.sha256);
      const replayed = await requestReplay(link, { sha256, uploaded, target: point.target }, replayRequest);
      const end = { revision: replayed.revision, index: lastIndex };
      const target = point.target === 'end' ? end : point.target;
      return { ...replayed, link, base: argument, point: { ...point, target }, warnings };
    } finally {
      await forgetOnHost(link, sha256);
    }
  };
  const replayed = await withPlaintextSnapshot(context, concatLogSegments(source, read), (logPath) =>
    withPlaintextSnapshot(context, snapshot, async (basePath) => {
      const findings = await checkDatabaseInFile(basePath);
      // A named snapshot is accepted, because a rebuild has no other way to use the last copy.
      if (findings.defect !== undefined && snapshotName === 'latest')
        throw new Failure({
          exit: 'refused',
          what: `${argument} ${describeDefect(findings.defect)}`,
          ...ifDamaged,
        });
      for (const line of formatFindings(argument, findings)) context.terminal.show(line);
      return tryHostsInOrder(
        context,
        [...candidates].map((link) => ({ link })),
        ({ link }) =>
          progress.phase(`Replay the log on ${link.nodeAddress.name}`, (report) =>
            followTaskProgress(link, report, replayOn(link, basePath, logPath)),
          ),
      );
    }),
  );
  return beyond === undefined
    ? replayed
    : continueBucketReplay(context, beyond, replayed, lastIndex, request);
}

export async function openBucketSearch(
  cluster: Cluster,
  request: PointInTimeRequest,
  keys: DecryptionKeys,
): Promise<BucketSearch> {
  const { name, snapshots: policy } = cluster.topology;
  const list = (credentialsFile: string | undefined) =>
    listBucketSnapshots(cluster, { credentialsFile, recorded: keys.destination, limits });
  const listed = await list(request.credentialsFile);
  // The agents' credentials may read snapshots but not the log, in which case the coordinator's own are tried.
  const fallbackFile = request.credentialsFile ? undefined : policy?.s3?.stateCredentialsFile;
  let fallback: Promise<BucketSnapshots> | undefined;
  // The segments share a client, and with it its connections.
  let reader: { access: BucketSnapshots; signal: AbortSignal | undefined; log: BucketLogArchive } | undefined;
  const read: LogSegmentReader = async ({ base, chain }, segment, signal) => {
    const intact = Math.max(base.from.revision, chain[chain.indexOf(segment) - 1]?.revision ?? 0);
    const advice = { next: commandWithUntil(intact, 'stops before that segment') };
    const readWith = (access: BucketSnapshots) => {
      if (reader?.access !== access || reader.signal !== signal) {
        const bucket = access.open({ ...limits, ...(signal && { signal }) });
        reader = { access, signal, log: new BucketLogArchive(bucket, name) };
      }
      return reader.log.read(segment, keys.identities, advice);
    };
    if (fallback !== undefined) return readWith(await fallback);
    return readWith(listed).catch(async (error: Error) => {
      if (!fallbackFile || !isOffsiteError(error.cause) || error.cause.kind !== 'accessDenied') throw error;
      fallback ??= list(fallbackFile);
      return readWith(await fallback);
    });
  };
  return { log: new BucketLogArchive(listed.open(limits), name), read, snapshots: listed.snapshots, request };
}

/** The format is that of the agent's `readUploadedSegments`. Encryption adds more bytes than the lengths do. */
export function concatLogSegments(source: ReplaySource, read: LogSegmentReader): LocatedSnapshot {
  const { chain } = source;
  let bytes = 4;
  for (const [at, { sizeBytes }] of chain.entries()) {
    bytes += sizeBytes;
    if (bytes > snapshotBytesMax)
      throw new Failure({
        exit: 'refused',
        what: `the log after s3:${source.base.name} exceeds the limit of ${formatBytes(snapshotBytesMax)} for one replay`,
        next: `start from a newer snapshot, or: ${commandWithUntil((chain[at - 1] ?? source.base.from).revision, 'is within the limit')}`,
      });
  }
  return {
    ...{ name: 'the archived log', bytes, sha256: undefined },
    title: `Download and decrypt ${formatBytes(bytes)} of log`,
    async *read(signal) {
      for (let at = 0; at < chain.length; at += concurrentReads)
        for (const result of await Promise.allSettled(
          chain.slice(at, at + concurrentReads).map((each) => read(source, each, signal)),
        )) {
          if (result.status === 'rejected') throw result.reason;
          const length = Buffer.alloc(4);
          length.writeUInt32BE(result.value.bytes.length);
          yield* [length, result.value.bytes];
        }
      yield Buffer.alloc(4);
    },
    mismatch: () =>
      new Failure({
        exit: 'failed',
        what: 'the log in the bucket changed during the download',
        next: rerunAdvice,
      }),
  };
}

async function send(link: NodeLink, path: string, sha256: string): Promise<void> {
  const file = await openLocalFile(path, { sha256, bytes: (await localDisk.stat(path)).size });
  await sendFile(link, 'snapshot', file, () => {}).finally(() => file.close());
}
