/**
 * Handles the two accounts that `sudo` gives an operator. Each has its own default state directory, and the owner of a
 * state directory cannot read the files that root writes to it.
 */
import { homedir } from 'node:os';
import { join } from 'node:path';
import { linuxAccounts } from '@etcd-agent/platform';
import { shellQuote } from '../../base/advice/shell-quote.js';
import { rerunCommand } from '../../base/advice/suggested-commands.js';
import { Failure } from '../../base/failure.js';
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
    next: `${rerunCommand()}   # as ${user}, without sudo`,
  };
}

/** NFS gives root's own files to this user. */
const nobodyUid = 65_534;

/** Refuses root the state of another user. Root's default directory is exempt, because the renewal timer uses it. */
export function foreignStateFailure(
  path: string,
  ownerUid: number,
  callerUid: number | undefined,
): Failure | undefined {
  if (callerUid !== 0 || [0, nobodyUid].includes(ownerUid) || path === rootStateDir) return undefined;
  return new Failure({
    exit: 'refused',
    what: `${path} belongs to the user with ID ${ownerUid}, not to root`,
    cause: 'that user could not read the files that root would write there',
    next: `run the command as that user: without sudo, or with sudo -u '#${ownerUid}'\nor give the state to root: sudo chown -R root: ${shellQuote(`${path}/`)}`,
  });
}
