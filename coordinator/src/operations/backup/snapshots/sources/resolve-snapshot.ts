/** Resolves the snapshot argument of `snapshot verify`, `restore` and `data restore --from`. */

import { resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { formatBytes } from '@etcd-agent/protocol';
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { rerunAdvice } from '../../../../base/advice/retry.js';
import { shellQuote } from '../../../../base/advice/shell-quote.js';
import { pinRerunArgument, rerunCommandWithArgument } from '../../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../../base/context.js';
import { Failure } from '../../../../base/failure.js';
import { localDisk } from '../../../../base/local-disk.js';
import type { Cluster } from '../../../../cluster/record/open-cluster.js';
import { revokeVerification } from '../../../../store/state/saved-snapshots.js';
import { PackedFileFailure } from '../packed-file.js';
import { DamagedSnapshotFailure } from '../snapshot-file.js';
import { withAgentSnapshots } from './agent-snapshots.js';
import { readDecryptionKeys } from './decryption-keys.js';
import { locateSnapshotInBucket } from './locate-in-bucket.js';
import { locateSnapshotOnAgent } from './locate-on-agent.js';
import type { LocatedSnapshot } from './located-snapshot.js';
import { isLatestAlias, parseSnapshotArgument, type SnapshotRequest } from './plan/snapshot-argument.js';
import { backupReadFailure } from './read-failure.js';
import type { SnapshotSource } from './snapshot-source.js';
import { locatedSource } from './snapshot-source.js';

/**
 * Finds the snapshot and passes it to `use`. An existing file takes precedence over a name. There is no fallback to an older
 * snapshot, because the operator must choose which data to restore.
 */
export async function withSnapshotArgument<T>(
  context: CommandContext,
  cluster: Cluster,
  request: SnapshotRequest,
  use: (source: SnapshotSource) => Promise<T>,
): Promise<T> {
  const { argument } = request;
  const useLocated = (located: LocatedSnapshot) => {
    pinRerunArgument(argument, located.name);
    return use(locatedSource(context, located));
  };
  const nodes = cluster.nodeAddresses.map(({ name }) => name);
  const exists = await isLocalFile(argument);
  if (exists && isLatestAlias(argument))
    throw new Failure({
      exit: 'refused',
      what: `${argument} is ambiguous, because the current directory has a file with that name`,
      next: `for the newest backup, rename that file, then ${rerunAdvice}\nor: ${rerunCommandWithArgument(argument, `./${argument}`)}   # uses the file`,
    });
  const parsed = exists ? ({ kind: 'file' } as const) : parseSnapshotArgument(argument, nodes);
  if (parsed.kind === 'agent')
    return withAgentSnapshots(cluster, async (found) =>
      useLocated(await locateSnapshotOnAgent(context.terminal, cluster, found, { ...request, ...parsed })),
    );
  if (parsed.kind === 'bucket')
    return useLocated(await locateSnapshotInBucket(context, cluster, request, parsed.name));
  const path = resolve(argument);
  const encrypted = await locateEncryptedFile(path, request.recoveryFile);
  if (encrypted !== undefined)
    return useLocated(encrypted).catch((error) => explainPackedPlaintext(error, path));
  try {
    return await use({ name: path, sha256: undefined, withFile: (read) => read(path) });
  } catch (error) {
    if (error instanceof DamagedSnapshotFailure) await revokeVerification(cluster.state, path);
    throw error;
  }
}

/** The usual advice would name the temporary plaintext. */
function explainPackedPlaintext(error: unknown, path: string): never {
  if (!(error instanceof PackedFileFailure)) throw error;
  const next = `(umask 077; set -C; age -d -i KEY_FILE ${shellQuote(path)} > decrypted)   # then unpack that file`;
  throw new Failure({ ...error.parts, what: `the plaintext of ${error.parts.what}`, next }, { cause: error });
}

/** A directory does not hide the snapshot with its name. */
export async function isLocalFile(argument: string): Promise<boolean> {
  const { kind } = await localDisk.files.stat(argument);
  return kind !== 'missing' && kind !== 'directory';
}

const magic = 'age-encryption.org/';

/** Returns undefined unless `path` is a readable age file. */
async function locateEncryptedFile(
  path: string,
  recoveryFile: string | undefined,
): Promise<LocatedSnapshot | undefined> {
  // An unreadable file is treated as unencrypted, so that checkSnapshotFile reports the error.
  const status = await localDisk.stat(path).catch(() => undefined);
  if (status?.isFile() !== true) return undefined;
  if ((await text(localDisk.createReadStream(path, { end: magic.length - 1 })).catch(() => '')) !== magic)
    return undefined;
  const { identities } = await readDecryptionKeys(recoveryFile, path);
  const { decrypt } = await import('@etcd-agent/offsite');
  return {
    ...{ name: path, bytes: status.size, sha256: undefined },
    title: `Decrypt ${formatBytes(status.size)}`,
    async *read() {
      try {
        yield* decrypt(localDisk.createReadStream(path), identities, 'the file');
      } catch (error) {
        throw backupReadFailure(error, `cannot decrypt ${path}`);
      }
    },
    mismatch: () =>
      new Failure({
        exit: 'failed',
        what: `${path} changed while it was read`,
        ...refusalAdvice.snapshotDamaged(),
      }),
  };
}
