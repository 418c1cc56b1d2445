/** Tests a snapshot directory with the operations that storing and pruning a backup need. It leaves nothing behind. */

import { randomBytes } from 'node:crypto';
import { dirname, join } from 'node:path';
import { FileError, type Files, gatedCall, ignoreErrors, nearestExistingPath } from '@etcd-agent/platform';
import { type AgentMethods, Fault, type RpcResult } from '@etcd-agent/protocol';
import { shellQuote } from '@etcd-agent/protocol/shell-quote';
import type { AgentHost } from '../../host/agent-host.js';
import { explainInaccessible } from '../../host/inaccessible-path.js';
import { isInPrivateDirectory } from '../snapshots/restore-input.js';
import type { SnapshotDirectoryWatch } from './directory-watch.js';

type TestResult = RpcResult<AgentMethods, 'snapshot.testDirectory'>;

const probeBytes = 64 * 1024;

/** Throws a Fault that names the operation that fails. */
export function testSnapshotDirectory(
  host: AgentHost,
  watch: Pick<SnapshotDirectoryWatch, 'including'>,
  directory: string,
): Promise<TestResult> {
  return watch.including(directory, async () => {
    const closed = await explainInaccessible(directory, 'snapshots.dir');
    if (closed !== undefined) throw new Fault('failed', closed.why, closed.next);
    // A dry run must not create the directory.
    const existing = await gatedCall(directory, () => nearestExistingPath(directory));
    const scratch = join(existing, `.etcd-agent-probe.${host.chance.uuid().slice(0, 8)}`);
    return watch.including(scratch, () =>
      exercise(host.files, directory, scratch).finally(() =>
        host.files.removeTree(scratch).catch(ignoreErrors(FileError)),
      ),
    );
  });
}

async function exercise(files: Files, directory: string, scratch: string): Promise<TestResult> {
  const attempt = <T>(operation: string, result: Promise<T>): Promise<T> =>
    result.catch((error: Error) => {
      throw new Fault(
        'failed',
        `cannot ${operation} in ${directory}: ${error.message}`,
        `correct the mount's options or permissions, or choose another snapshots.dir; on that host: findmnt -T ${shellQuote(dirname(scratch))}`,
        { cause: error },
      );
    });
  const draft = join(scratch, 'draft');
  const stored = join(scratch, 'stored');
  const content = randomBytes(probeBytes);
  await attempt('create a directory', files.makeDirectory(scratch, { mode: 0o700 }));
  await attempt('write and sync a file', files.writeAtomic(draft, 'probe', { mode: 0o600 }));
  await attempt('replace a file', files.writeAtomic(draft, content, { mode: 0o600 }));
  await attempt('create a hard link', files.move(draft, stored));
  await attempt('read a file back', requireContent(files, stored, content));
  const status = await files.stat(stored);
  const isReadableByOthers =
    status.kind === 'file' && (status.mode & 0o044) !== 0 && !(await isInPrivateDirectory(files, stored));
  await attempt('delete files', files.removeTree(scratch));
  return { isReadableByOthers };
}

async function requireContent(files: Files, path: string, content: Buffer): Promise<void> {
  if (!content.equals(await files.readHead(path, content.length + 1)))
    throw new Error('its contents have changed');
}
