/** Selects the user that runs etcd and its tools on the coordinator's machine. */

import { stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import {
  type FileOwner,
  type LauncherConfig,
  linuxAccounts,
  linuxFiles,
  mayRunAsRoot,
  minimalEnvironment,
  nobodyUser,
  runTemporaryProgram,
} from '@etcd-agent/platform';
import { shellQuote } from '../../base/advice/shell-quote.js';
import { Failure } from '../../base/failure.js';
import { showNotice } from '../../base/notices.js';

const probeMsMax = 30_000;
/** Only the systemd launcher uses `runDir`. */
const asCaller: LauncherConfig = { serviceManager: 'process', runDir: '/run', priority: 'normal' };

/** Runs programs as the caller, unless that is root. */
export async function localLauncher(): Promise<LauncherConfig> {
  if (process.getuid?.() !== 0) return asCaller;
  const account = await linuxAccounts.lookupAccount('etcd');
  if (account.kind === 'missing') return { ...asCaller, user: nobodyUser };
  return { ...asCaller, user: { name: 'etcd', owner: { uid: account.uid, gid: account.gid } } };
}

/**
 * Like `localLauncher`, for programs that work in a scratch directory. A recovery must also succeed on a disk without file
 * owners, or in a container with a single user, so root then runs the binaries if it may. Otherwise, throws Failure.
 */
export async function scratchLauncher(scratch: string, binaries: readonly string[]): Promise<LauncherConfig> {
  const launcher = { ...(await localLauncher()), lendsOnlyFrom: scratch };
  const blocker = await findBlocker(launcher, scratch, binaries);
  if (blocker === undefined) return launcher;
  for (const binary of binaries)
    if (!(await mayRunAsRoot(binary))) throw untrustedBinaryFailure(binary, blocker);
  showNotice(`running etcd as root, because ${blocker}`);
  return asCaller;
}

export function untrustedBinaryFailure(binary: string, cause: string): Failure {
  return new Failure({
    exit: 'refused',
    what: `root does not run ${binary}, because another user can change it`,
    cause,
    next: `run the command as another user; or, if you trust the binaries, copy them and name /opt/etcd-copy/etcd in --etcd or ETCD_BIN:\ninstall -D -t /opt/etcd-copy ${shellQuote(dirname(binary))}/etcd*`,
  });
}

async function findBlocker(
  launcher: LauncherConfig,
  scratch: string,
  binaries: readonly string[],
): Promise<string | undefined> {
  const { user } = launcher;
  if (user === undefined) return undefined;
  for (const binary of binaries)
    if (!(await canExecute(user.owner, binary))) return `user ${user.name} cannot execute ${binary}`;
  const directory = join(scratch, 'probe');
  await linuxFiles.makeDirectory(directory, { mode: 0o700 });
  const result = await runTemporaryProgram(launcher, {
    binary: '/bin/sh',
    directory,
    args: (visible) => ['-c', 'test -w "$1"', 'sh', visible.directory],
    environment: minimalEnvironment,
    timeoutMs: probeMsMax,
  });
  if (result.kind === 'exited' && result.code === 0) return undefined;
  return `user ${user.name} cannot be given a directory in ${dirname(scratch)}`;
}

async function canExecute(user: FileOwner, binary: string): Promise<boolean> {
  const { uid, gid, mode } = await stat(binary);
  if (uid === user.uid) return (mode & 0o100) !== 0;
  return (mode & (gid === user.gid ? 0o010 : 0o001)) !== 0;
}
