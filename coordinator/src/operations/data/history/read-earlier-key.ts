/** Reads one key from an earlier revision, time or snapshot, for `data get`. */
import { EtcdError, type KeyMetadata, type KeyRange, keyAfter, type StoredKey } from '@etcd-agent/etcd';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { formatPointInTime } from '../../backup/history/point-in-time.js';
import { openKeyClient } from '../keys/failover-key-client.js';
import { parseApplicationKey, valueBytesMax } from '../keys/list-keys.js';
import { keyAccessFailure } from '../keys/restore-failures.js';
import { describeRestoreSource } from '../keys/restore-request.js';
import { SnapshotKeyReader } from '../keys/snapshot-key-reader.js';
import { type SourceOptions, withKeyRestoreSource } from './key-source.js';

/** Only etcd's own history provides the metadata. `revision` is that of the state that was read. */
type EarlierKey = StoredKey & Partial<KeyMetadata> & { readonly revision: string };

export async function readEarlierKey(
  context: CommandContext,
  text: string,
  options: Omit<SourceOptions, 'deleted'>,
): Promise<EarlierKey> {
  if (options.revision !== undefined && (options.from ?? options.until) !== undefined)
    throw new Failure({ exit: 'usage', what: '--revision cannot be combined with --until or --from' });
  const key = parseApplicationKey(text);
  const range = { from: key, end: keyAfter(key) };
  const argument = shellQuote(text.replace(/^-/, '\\x2d'));
  return withKeyRestoreSource(
    context,
    { ...options, deleted: undefined },
    { prefix: key },
    async (resolved) => {
      const { source, until } = resolved;
      if (until?.at || until?.warnings?.length) context.terminal.show(formatPointInTime(until));
      const found =
        'file' in source
          ? await readFromSnapshot(source.path, range)
          : await readAtRevision(context, range, source.revision, argument);
      if (found !== undefined) return found;
      throw new Failure({
        exit: 'failed',
        what: `key ${text} does not exist in ${describeRestoreSource(resolved)}`,
        next: listChangesAdvice(argument),
      });
    },
  );
}

async function readFromSnapshot(path: string, range: KeyRange): Promise<EarlierKey | undefined> {
  const snapshot = await SnapshotKeyReader.open(path);
  try {
    const first = await snapshot.keys(range).next();
    snapshot.requireUnchanged();
    return first.done ? undefined : { ...first.value, revision: snapshot.file.backend.revision };
  } finally {
    snapshot.close();
  }
}

async function readAtRevision(
  context: CommandContext,
  range: KeyRange,
  revision: string,
  argument: string,
): Promise<EarlierKey | undefined> {
  const keyClient = await openKeyClient(context, valueBytesMax);
  try {
    const current = await keyClient.call((client) => client.count(range, '0'));
    if (BigInt(revision) > BigInt(current.revision))
      throw new Failure({
        exit: 'usage',
        what: `revision ${revision} does not exist yet; the cluster is at revision ${current.revision}`,
        next: listChangesAdvice(argument),
      });
    const { keys } = await keyClient.call((client) => client.pageWithValues(range, 1, revision));
    return keys[0] && { ...keys[0], revision };
  } catch (error) {
    if (!(error instanceof EtcdError)) throw error;
    if (error.kind !== 'compacted') throw keyAccessFailure(error, `cannot read ${argument}`);
    const next = [
      `${coordinator()} data get ${argument} --from FILE`,
      `if snapshots.continuous is enabled: ${coordinator()} data get ${argument} --until ${revision}`,
    ].join('\n');
    throw new Failure(
      { exit: 'failed', what: `revision ${revision} has been compacted`, next },
      { cause: error },
    );
  } finally {
    keyClient.close();
  }
}

function listChangesAdvice(argument: string): string {
  return `${coordinator()} data log ${argument}   # lists the changes and their revisions`;
}
