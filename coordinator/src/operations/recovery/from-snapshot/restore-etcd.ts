/** Selects the etcd binary for a restore and records the previous binary for `restore undo`. */

import { parseEtcdVersion } from '@etcd-agent/etcd';
import type { Progress } from '../../../base/progress.js';
import { requireAnswers } from '../../../cluster/agents/optional-query.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import type { ClusterRecord, EtcdBinaries } from '../../../store/state/records.js';
import { etcdBinariesSchema } from '../../../store/state/records.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import { architectureRefusals } from '../../install-etcd/architecture.js';
import { knownEtcdDigest } from '../../install-etcd/etcd-source.js';
import { stageEtcdOnNodes } from '../../install-etcd/install-on-nodes.js';
import { chooseRestoreEtcd, type EtcdBinary, type RestoreEtcdChoice } from './plan/choose-etcd.js';

/**
 * Determines which etcd version the restore will use. The topology may specify an etcd build that is not yet installed.
 * Such a build is first uploaded to the hosts, because its version can be determined only by running it.
 */
export async function observeRestoreEtcd(
  { state, topology }: Cluster,
  record: ClusterRecord,
  links: readonly NodeLink[],
  progress: Progress,
): Promise<RestoreEtcdChoice> {
  const responded = await requireAnswers(links, 'the installed etcd', (link) =>
    link.call('install.look', {}),
  );
  const installed = responded.flatMap(({ nodeAddress, value: { etcd, installed: file } }) => {
    const version = etcd.kind === 'found' ? parseEtcdVersion(etcd.version) : undefined;
    return version === undefined
      ? []
      : [{ node: nodeAddress.name, program: file?.sha256 ?? 'package', version }];
  });
  const choose = (named?: EtcdBinary) =>
    chooseRestoreEtcd(installed, named, parseEtcdVersion(record.etcdVersion)!);
  const hosts = responded.map(({ nodeAddress, value }) => ({ node: nodeAddress.name, ...value }));
  const sha256 = await knownEtcdDigest(state, topology.etcd.install, hosts);
  const isPinned = responded.some(({ value }) => value.directory === null);
  if (sha256 === undefined || isPinned || installed.every(({ program }) => program === sha256))
    return choose();
  // If the etcd archive is missing (for example, after `state import`), use the installed etcd rather than block the
  // restore.
  if (!(await state.names('etcd')).includes(sha256)) return choose();
  // Do the same if a host cannot run the archive's etcd.
  if ((await architectureRefusals(state.file('etcd', sha256), links)).length > 0) return choose();
  const version = await progress.phase('Upload etcd to the hosts', (report) =>
    stageEtcdOnNodes(state, links, sha256, report),
  );
  return choose({ program: sha256, version: parseEtcdVersion(version)! });
}

export function savePreviousEtcdBinaries(
  state: StateDir,
  operation: string,
  binaries: EtcdBinaries,
): Promise<void> {
  return state.writeJson(binaries, fileOf(operation));
}

/** Returns the etcd binaries that were in use before the given restore, or undefined if the restore did not change them. */
export function readPreviousEtcdBinaries(
  state: StateDir,
  operation: string,
): Promise<EtcdBinaries | undefined> {
  return state.json(etcdBinariesSchema, fileOf(operation));
}

function fileOf(operation: string): string {
  return `bootstrap.etcd-before-${operation}.json`;
}
