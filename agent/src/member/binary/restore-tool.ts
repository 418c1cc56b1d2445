/**
 * Finds the etcdutl or etcdctl binary used to restore snapshots. It must have the same minor version as this host's
 * etcd, because the data layout differs between versions.
 */
import { dirname, join } from 'node:path';
import { type EtcdVersion, featuresOf, minorOf, parseEtcdVersion } from '@etcd-agent/etcd';
import { describeProgramResult, minimalEnvironment, type ProgramResult } from '@etcd-agent/platform';
import { Fault } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { inspectActiveBinary, queryVersion } from './etcd-binary.js';

/** Environment for the restore tool. etcdctl 3.3 needs ETCDCTL_API=3 for its `snapshot` command. */
export const restoreEnvironment = { ...minimalEnvironment, ETCDCTL_API: '3' };

export interface RestoreTool {
  readonly path: string;
  readonly version: EtcdVersion;
  readonly etcd: { readonly path: string; readonly version: EtcdVersion };
}

type Host = Pick<AgentHost, 'config' | 'paths' | 'services' | 'accounts' | 'files'>;

/**
 * Finds an etcdutl or etcdctl binary that matches the etcd version. Searches the directory that contains etcd and the
 * default PATH. Throws a Fault with a suggested fix if there is no match.
 */
export async function findRestoreTool(host: Host): Promise<RestoreTool> {
  const etcd = await inspectActiveBinary(host);
  const version = etcd.kind === 'found' ? parseEtcdVersion(etcd.version) : undefined;
  if (version === undefined) {
    const why = etcd.kind === 'broken' ? etcd.why : `${etcd.path} does not exist`;
    throw new Fault('failed', why, 'coordinator etcd install');
  }
  const { tool, others } = await searchRestoreTool({ path: etcd.path, version }, host.files, (path) =>
    queryVersion(host, path, 'version', restoreEnvironment),
  );
  if (tool !== undefined) return tool;
  throw missingRestoreToolFault(version, others);
}

/**
 * The message names the package, because `status` and the events omit the hint. `coordinator etcd install` is no
 * remedy, because it leaves an existing etcd alone.
 */
function missingRestoreToolFault(version: EtcdVersion, others: readonly string[]): Fault {
  const program = featuresOf(version).restorePrograms[0];
  const found = others.length === 0 ? '' : ` (${others.join(', ')})`;
  return new Fault(
    'failed',
    `this host has no snapshot restore tool for etcd ${version.text}${found}; ${program} is in Debian's etcd-client package and in etcd's release archive`,
    `if etcd is from a Debian or Ubuntu package, run on that host: apt-get install etcd-client; otherwise, as on EL, copy ${program} from the etcd ${version.text} release archive to /usr/local/bin`,
  );
}

/** `others` describes the programs that were found but do not match. */
export async function searchRestoreTool(
  etcd: RestoreTool['etcd'],
  files: Host['files'],
  runVersion: (path: string) => Promise<ProgramResult>,
): Promise<{ readonly tool: RestoreTool | undefined; readonly others: readonly string[] }> {
  const directories = [dirname(etcd.path), ...minimalEnvironment.PATH!.split(':')];
  const others: string[] = [];
  for (const directory of new Set(directories)) {
    for (const name of featuresOf(etcd.version).restorePrograms) {
      const path = join(directory, name);
      if (!(await files.exists(path))) continue;
      const result = await runVersion(path);
      if (result.kind !== 'exited') {
        others.push(describeProgramResult(path, result));
        continue;
      }
      const version = versionIn(result);
      if (version !== undefined && minorOf(version) === minorOf(etcd.version))
        return { tool: { path, version, etcd }, others };
      others.push(`${path} is ${version === undefined ? 'not an etcd tool' : version.text}`);
    }
  }
  return { tool: undefined, others };
}

function versionIn(result: ProgramResult): EtcdVersion | undefined {
  if (result.kind !== 'exited' || result.code !== 0) return undefined;
  return parseEtcdVersion(/^etcd(?:ctl|utl) version:[ \t]*(\S+)/m.exec(result.stdout)?.[1] ?? '');
}
