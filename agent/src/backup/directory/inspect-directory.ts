/** Decides whether a snapshot directory may be used: its file system must respond, and must not be missing. */

import { join } from 'node:path';
import {
  type DirectoryProbe,
  DirectoryUnavailableError,
  FileError,
  fallBackTo,
  ignoreErrors,
  isWithinDirectory,
  unmountedInFstab,
} from '@etcd-agent/platform';
import { shellQuote } from '@etcd-agent/protocol/shell-quote';
import * as z from 'zod';
import type { AgentHost } from '../../host/agent-host.js';
import { StateFile } from '../../host/state/state-file.js';

type Host = Pick<AgentHost, 'files' | 'log' | 'paths'>;

const mountSchema = z.object({ directory: z.string(), mountPoint: z.string() });
const remountRemedy =
  'restore the connection to that storage, or detach it with umount -f -l, mount it again and restart etcd-agent';

/**
 * Rejects with a DirectoryUnavailableError if the directory is unusable. Unlike for the data directory, another file
 * system at the same mount point is accepted, because an empty backup disk endangers nothing.
 * @param use only the mount point of the `current` directory is recorded
 */
export async function inspectDirectory(
  host: Host,
  directory: string,
  found: DirectoryProbe,
  use: 'current' | 'other',
): Promise<void> {
  if (found.kind === 'hung') throw hungDirectory(directory);
  if (found.kind === 'failed') throw new DirectoryUnavailableError(directory, found.reason, remountRemedy);
  if (found.kind === 'notDirectory')
    throw new DirectoryUnavailableError(
      directory,
      'it is not a directory',
      'move that file, or correct snapshots.dir in the topology',
    );
  const { mountPoint } = found;

  const fstab = await host.files
    .readText('/etc/fstab')
    .catch(fallBackTo('', host.log, 'cannot read /etc/fstab'));
  const listed = unmountedInFstab(fstab, found.path, mountPoint);
  if (listed !== undefined) throw unmounted(directory, listed, 'remove it from /etc/fstab');

  // The file is not cached, because the operator deletes it to accept the disk below.
  const format = { schema: mountSchema, onDamage: 'absent', onReadError: 'absent' } as const;
  const file = new StateFile(host.files, join(host.paths.stateDir, 'snapshot-mount.json'), format);
  const record = await file.read();
  const recorded = record?.directory === directory ? record.mountPoint : undefined;
  if (recorded !== undefined && !isWithinDirectory(mountPoint, recorded))
    throw unmounted(directory, recorded, `rm ${shellQuote(file.path)}`);
  if (use === 'current' && recorded !== mountPoint)
    await file.save({ directory, mountPoint }).catch(ignoreErrors(FileError));
}

export function hungDirectory(directory: string): DirectoryUnavailableError {
  return new DirectoryUnavailableError(directory, 'its file system is not responding', remountRemedy);
}

function unmounted(directory: string, mountPoint: string, toAccept: string): DirectoryUnavailableError {
  return new DirectoryUnavailableError(
    directory,
    `${mountPoint} is not mounted`,
    `mount ${shellQuote(mountPoint)}   # or, to save snapshots without that mount: ${toAccept}`,
  );
}
