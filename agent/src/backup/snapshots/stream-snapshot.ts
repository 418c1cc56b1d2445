/** Streams a snapshot from etcd to a local file. */
import { connectSnapshotClient, type EtcdConnection } from '@etcd-agent/etcd';
import { collectGarbage, grpcStream, PartialFile } from '@etcd-agent/platform';

const stallMsMax = 30_000;
const callMsMax = 10_000;
const collectEveryBytes = 32 * 1024 * 1024;

/**
 * Downloads a snapshot from etcd to the path given by `part`. The file is synced to disk on success and deleted on
 * failure.
 */
export async function streamSnapshot(
  connection: Omit<EtcdConnection, 'deadlineMs'>,
  part: string,
): Promise<void> {
  const client = await connectSnapshotClient({ ...connection, deadlineMs: callMsMax }, grpcStream);
  let file: PartialFile | undefined;
  let uncollectedBytes = 0;
  try {
    file = await PartialFile.begin(part);
    for await (const { pieces } of client.snapshot(stallMsMax)) {
      for (const piece of pieces) {
        await file.append(piece);
        uncollectedBytes += piece.length;
      }
      if (uncollectedBytes < collectEveryBytes) continue;
      collectGarbage();
      uncollectedBytes = 0;
    }
    await file.sync();
    await file.close();
  } catch (error) {
    await file?.discard();
    throw error;
  } finally {
    client.close();
  }
}
