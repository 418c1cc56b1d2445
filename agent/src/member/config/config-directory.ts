/** Lets etcd reach its files in /etc/etcd, without removing the access of other programs that keep files there. */

import { join } from 'node:path';
import {
  FileError,
  type FileOwner,
  type Files,
  firstForbiddenDirectory,
  ignoreErrors,
} from '@etcd-agent/platform';
import { Fault } from '@etcd-agent/protocol';
import { shellQuote } from '@etcd-agent/protocol/shell-quote';
import { type AgentHost, etcdAccount } from '../../host/agent-host.js';
import { etcdFilePermissions } from './etcd-access.js';

const stickyBit = 0o1000;

/** Creates the directory, or adds etcd's access to an existing one. */
export async function prepareConfigDirectory(host: AgentHost): Promise<void> {
  const { files, paths } = host;
  const directory = paths.etcdConfigDir;
  await files.makeDirectory(directory, (await etcdFilePermissions(host)).directory);
  const [status, account] = await Promise.all([files.stat(directory), etcdAccount(host)]);
  if (status.kind !== 'directory' || account.kind !== 'account') return;
  const next = accessWithEtcd(status, account.owner);
  if ((next.mode & ~status.mode & 0o001) !== 0) {
    // A supplementary group or an ACL may already grant the access.
    const closed = await firstForbiddenDirectory({ ...account, by: host.services.kind }, [directory]);
    if (closed === undefined && next.uid === status.uid) return;
    const exposed = await firstExposedEntry(host);
    if (exposed !== undefined)
      throw new Fault(
        'refused',
        `user ${account.name} needs access to ${directory}, and opening it to all users would expose ${exposed}`,
        `on this node: chmod o-rwx ${shellQuote(exposed)}   # then run the same command again`,
      );
  }
  if (next.mode !== status.mode || next.uid !== status.uid || next.gid !== status.gid)
    await files.setAccess(directory, { mode: next.mode, owner: { uid: next.uid, gid: next.gid } });
}

type Access = FileOwner & { readonly mode: number };

/**
 * etcd must be able to enter the directory. It must not be able to replace etcd.conf, which is also the environment of
 * the commands that its unit runs as root.
 */
function accessWithEtcd({ mode, uid, gid }: Access, etcd: FileOwner): Access {
  if (etcd.uid === 0) return { mode, uid, gid };
  const isGroupFree = gid === etcd.gid || ((mode >> 3) & 0o7) === (mode & 0o7);
  if (uid === etcd.uid)
    return accessWithEtcd(
      isGroupFree ? { mode: mode | 0o070, uid: 0, gid: etcd.gid } : { mode, uid: 0, gid },
      etcd,
    );
  const granted = gid === etcd.gid ? mode >> 3 : mode;
  const safeMode = (granted & 0o2) === 0 ? mode : mode | stickyBit;
  if ((granted & 0o1) !== 0) return { mode: safeMode, uid, gid };
  return isGroupFree ? { mode: safeMode | 0o050, uid, gid: etcd.gid } : { mode: safeMode | 0o001, uid, gid };
}

/** Finds another program's entry that may be secret, and that only the directory's mode protects. */
async function firstExposedEntry({ files, paths }: AgentHost): Promise<string | undefined> {
  for (const name of await files.list(paths.etcdConfigDir)) {
    const path = join(paths.etcdConfigDir, name);
    if (Object.values<string>(paths).includes(path)) continue;
    const status = await files.stat(path);
    if (!('mode' in status) || (status.mode & 0o007) === 0) continue;
    if (status.kind !== 'file' || (status.mode & 0o002) !== 0 || !(await isCertificate(files, path)))
      return path;
  }
  return undefined;
}

async function isCertificate(files: Files, path: string): Promise<boolean> {
  const text = (await files.readText(path).catch(ignoreErrors(FileError))) ?? '';
  return text.includes('-----BEGIN CERTIFICATE-----') && !text.includes('PRIVATE KEY');
}
