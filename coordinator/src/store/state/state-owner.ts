/**
 * Handles the two accounts that `sudo` gives an operator. Each has its own default state directory, and the owner of a
 * state directory cannot read the files that root writes to it.
 */
import { spawnSync } from 'node:child_process';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { type FileOwner, linuxAccounts } from '@etcd-agent/platform';
import { rerunCommand } from '../../base/advice/suggested-commands.js';
import { localDisk } from '../../base/local-disk.js';
import { sudoUser } from '../../base/sudo.js';

export const rootStateDir = '/var/lib/etcd-coordinator';

/** Without `home`, the current user's is looked up only if necessary, because not every user has one. */
export function userStateDir(xdgStateHome: string | undefined, home?: string): string {
  return join(xdgStateHome ?? join(home ?? homedir(), '.local', 'state'), 'etcd-coordinator');
}

export interface OtherAccountState {
  readonly cause: string;
  readonly next: string;
}

/** Looks for root's default state directory or, under sudo, for that of the user who ran sudo. */
export async function findOtherAccountState(): Promise<OtherAccountState | undefined> {
  if (process.getuid?.() !== 0) {
    const { kind } = await localDisk.files.stat(join(rootStateDir, 'cluster.yaml'));
    if (kind === 'missing') return undefined;
    return { cause: `root has a state directory, ${rootStateDir}`, next: `sudo ${rerunCommand()}` };
  }
  const user = sudoUser();
  if (user === undefined) return undefined;
  const account = await linuxAccounts.lookupAccount(user);
  if (account.kind === 'missing') return undefined;
  const path = userStateDir(undefined, account.home);
  if ((await localDisk.files.stat(join(path, 'cluster.yaml'))).kind !== 'file') return undefined;
  return {
    cause: `${user} has a state directory, ${path}`,
    next: `${rerunCommand().replace(/^sudo /, '')}   # as ${user}, without sudo`,
  };
}

const otherUsersDirs = new Map<string, FileOwner>();

/** Remembers a state directory that root uses but another user owns. */
export function noteStateOwner(path: string, owner: FileOwner): void {
  if (process.getuid?.() === 0 && owner.uid !== 0) otherUsersDirs.set(path, owner);
}

/**
 * Gives root's files in those directories to their owners, and returns the directories for which that failed. It is
 * synchronous, so that it can run when the process exits. `chown` follows no symbolic link that appears meanwhile.
 */
export function returnStateToOwners(): string[] {
  return [...otherUsersDirs].flatMap(([path, { uid, gid }]) => {
    const args = ['-hR', '--from=0', `+${uid}:+${gid}`, '--', `${path}/`];
    return spawnSync('chown', args, { stdio: 'ignore' }).status === 0 ? [] : [path];
  });
}
