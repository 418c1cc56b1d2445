/** Checks that a proposed data or WAL directory is accessible, and measures its free space and fsync latency. */
import { isWalSegment } from '@etcd-agent/etcd';
import { fallBackTo, firstForbiddenDirectory, unmountedInFstab } from '@etcd-agent/platform';
import type { AgentMethods, PreflightFacts, RpcParams, RpcResult } from '@etcd-agent/protocol';
import { type AgentHost, etcdAccount } from '../../host/agent-host.js';
import { explainInaccessible } from '../../host/inaccessible-path.js';
import { explainInodeShortage } from '../../host/inode-shortage.js';
import { unmountedWalDisk } from '../../member/data/file-systems.js';

type Host = { readonly files: AgentHost['files']; readonly paths: Pick<AgentHost['paths'], 'stateDir'> };

/** Writes a temporary file to measure fsync latency. */
export async function diskFacts(
  { files, paths }: Host,
  dataDir: string,
  setting = 'dataDir',
): Promise<PreflightFacts['disk']> {
  const own = [paths.stateDir, '/etc/etcd-agent'].find((directory) =>
    `${dataDir}/`.startsWith(`${directory}/`),
  );
  if (own !== undefined) {
    return {
      kind: 'failed',
      why: `${dataDir} is in ${own}, which is deleted when the etcd-agent package is purged`,
      next: `set a different ${setting} for the node`,
    };
  }
  try {
    const closed = await explainInaccessible(dataDir, setting);
    if (closed !== undefined) return { kind: 'failed', ...closed };
    const shortage = await explainInodeShortage(files, dataDir);
    if (shortage !== undefined) return { kind: 'failed', ...shortage };
    const [freeBytes, fsync] = await Promise.all([files.freeBytes(dataDir), files.measureFsync(dataDir)]);
    return { kind: 'measured', freeBytes, fsyncMsMedian: fsync.medianMs, fsyncMsMax: fsync.maxMs };
  } catch (error) {
    return { kind: 'failed', why: (error as Error).message };
  }
}

type WalFacts = RpcResult<AgentMethods, 'preflight.wal'>;

/** Checks whether a proposed `walDir` is mounted, unused by other etcd instances, accessible and fast enough. */
export async function walFacts(
  host: AgentHost,
  directories: RpcParams<AgentMethods, 'preflight.wal'>,
): Promise<WalFacts> {
  const { files, machine } = host;
  const { walDir } = directories;
  const hidden = await explainInaccessible(walDir, 'walDir');
  if (hidden !== undefined) return { kind: 'usable', disk: { kind: 'failed', ...hidden } };
  const status = await files.stat(walDir);
  if (status.kind !== 'missing' && status.kind !== 'directory')
    return { kind: 'foreign', why: `${walDir} is not an accessible directory` };
  const { mountPoint } = await machine.fileSystemOf(walDir);
  const expected = unmountedInFstab(
    await files.readText('/etc/fstab').catch(fallBackTo('', host.log, 'cannot read /etc/fstab')),
    walDir,
    mountPoint,
  );
  if (expected !== undefined && (await machine.fileSystemOf(expected)).mountPoint === mountPoint)
    return {
      kind: 'unmounted',
      why: `the WAL disk is not mounted: /etc/fstab lists ${expected}, but ${walDir} is on ${mountPoint}`,
    };
  const why = await unmountedWalDisk(host, directories);
  if (why !== undefined) return { kind: 'unmounted', why };
  const names = status.kind === 'missing' ? [] : await files.list(walDir);
  const foreign = names.find((name) => isWalSegment(name) || name === 'member');
  if (foreign !== undefined)
    return { kind: 'foreign', why: `${walDir} contains ${foreign}, which belongs to another etcd` };
  const account = await etcdAccount(host);
  const closed =
    account.kind === 'account'
      ? await firstForbiddenDirectory({ ...account, by: host.services.kind }, [walDir])
      : undefined;
  if (closed !== undefined) return { kind: 'closed', path: closed };
  return { kind: 'usable', disk: await diskFacts(host, walDir, 'walDir') };
}
