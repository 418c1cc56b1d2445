/** Reads the progress of the latest compaction from a database file. etcd compacts in the background. */
import { BoltFile, type ReadAt } from '../disk/bolt.js';

/** Returns the revisions of the last requested and the last completed compaction, or 0 if there was none. */
export async function readCompaction(readAt: ReadAt): Promise<{ scheduled: number; finished: number }> {
  const file = await BoltFile.open(readAt);
  const meta = await file.bucket('meta');
  const revision = async (key: string) => {
    const value = meta && (await file.get(meta, key));
    return value === undefined ? 0 : Number(Buffer.from(value).readBigInt64BE());
  };
  return { scheduled: await revision('scheduledCompactRev'), finished: await revision('finishedCompactRev') };
}
