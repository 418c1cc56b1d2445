/** Finds an etcd on this machine that can open given data, together with its restore tool. */

import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import { loadOfflineCore, type RestoreTool } from '@etcd-agent/agent';
import {
  type EtcdVersion,
  featuresOf,
  isAtLeast,
  isOlderMinor,
  minorOf,
  parseEtcdVersion,
  skipsMinor,
} from '@etcd-agent/etcd';
import {
  describeProgramResult,
  linuxFiles,
  runVersionQuery,
  selinuxBinariesDirectory,
  sharedBinariesDirectory,
} from '@etcd-agent/platform';
import { rerunCommandWithOption } from '../../base/advice/suggested-commands.js';
import { findOnPath, findUnpackedBinary, isExecutable } from '../../base/advice/user-shell.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { readCluster } from '../../cluster/record/open-cluster.js';
import { localLauncher } from '../../operations/install-etcd/local-launcher.js';
import { MissingStateFailure, StateDir } from '../../store/state/state-dir.js';
import { findEtcdBinary } from '../playground/etcd-binary.js';
import { type ArchiveTools, findArchiveTools } from './archive-tools.js';

const versionMsMax = 30_000;

/**
 * Returns an etcd of the data's minor version. `--etcd` may also name the next one, as during an upgrade. Throws a Failure
 * that names the release to get.
 * @param context its state directory is read only if no other binary fits
 */
export async function findLocalEtcd(
  flag: string | undefined,
  clusterVersion: string | undefined,
  context?: Pick<CommandContext, 'stateDir'>,
): Promise<RestoreTool> {
  const data = parseEtcdVersion(clusterVersion ?? '');
  const fits = (version: EtcdVersion): boolean => {
    if (data === undefined) return true;
    if (flag === undefined) return minorOf(version) === minorOf(data);
    return !isOlderMinor(version, data) && !skipsMinor(data, version);
  };
  const where: string[] = [];
  for (const path of candidates(flag)) {
    const found = await inspectEtcd(path, fits);
    if (typeof found !== 'string') return found;
    where.push(found);
  }
  if (context !== undefined && !flag && !process.env.ETCD_BIN) {
    const tools = await findStoredTools(context);
    if (tools.kind === 'unusable') where.push(tools.why);
    if (tools.kind === 'found') {
      const found = await inspectEtcd(realpathSync(join(tools.directory, 'etcd')), fits);
      if (typeof found !== 'string') return found;
      where.push(found);
    }
  }
  const release =
    data === undefined ? 'the release that the cluster ran' : `the newest v${minorOf(data)} release`;
  throw new Failure({
    exit: 'usage',
    what: `this data requires ${data === undefined ? 'etcd' : `etcd ${minorOf(data)}`} and its restore tool, which were not found`,
    where,
    next: `unpack ${release} from https://github.com/etcd-io/etcd/releases into DIR, then run:\n${rerunCommandWithOption('--etcd', 'DIR/etcd')}`,
  });
}

/** The offline commands must also work with a missing or damaged state directory. */
async function findStoredTools(context: Pick<CommandContext, 'stateDir'>): Promise<ArchiveTools> {
  try {
    const { state, topology } = await readCluster(await StateDir.openWithoutLock(context.stateDir));
    return await findArchiveTools(state, topology.etcd.install, []);
  } catch (error) {
    if (error instanceof MissingStateFailure) return { kind: 'noArchive' };
    return { kind: 'unusable', why: `cannot read the state directory: ${(error as Error).message}` };
  }
}

function candidates(flag: string | undefined): Iterable<string> {
  if (flag && isExecutable(join(flag, 'etcd'))) return [realpathSync(join(flag, 'etcd'))];
  if (flag || process.env.ETCD_BIN) return [realpathSync(findEtcdBinary(flag))];
  const installed = [sharedBinariesDirectory, selinuxBinariesDirectory].map((each) =>
    join(each, 'current', 'etcd'),
  );
  const found = [findOnPath('etcd'), findUnpackedBinary('etcd'), ...installed.filter(isExecutable)];
  return new Set(found.filter((path) => path !== undefined).map((path) => realpathSync(path)));
}

/** Returns the reason if the binary is unsuitable. */
async function inspectEtcd(
  path: string,
  fits: (version: EtcdVersion) => boolean,
): Promise<RestoreTool | string> {
  const { etcdEnvironment, restoreEnvironment, searchRestoreTool } = await loadOfflineCore();
  const launcher = await localLauncher();
  const result = await runVersionQuery(launcher, {
    binary: path,
    argument: '--version',
    environment: etcdEnvironment,
    timeoutMs: versionMsMax,
  });
  if (result.kind !== 'exited' || result.code !== 0) return describeProgramResult(path, result);
  const version = parseEtcdVersion(result.stdout);
  if (version === undefined) return `${path} is not etcd`;
  if (!isAtLeast(version, '3.3.0') || !fits(version)) return `${path} is etcd ${version.text}`;
  const { tool } = await searchRestoreTool({ path, version }, linuxFiles, (binary) =>
    runVersionQuery(launcher, {
      binary,
      argument: 'version',
      environment: restoreEnvironment,
      timeoutMs: versionMsMax,
    }),
  );
  return tool ?? `${path} has no ${featuresOf(version).restorePrograms[0]} ${minorOf(version)} next to it`;
}
