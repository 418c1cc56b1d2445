/** Resolves `etcd.install` to a file in the state directory, so that a release takes the same path as a local file. */
import type { Progress } from '../../base/progress.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import type { StateDir } from '../../store/state/state-dir.js';
import type { InstallSource } from '../../store/topology/schema/install-settings.js';
import { queryArchitectures } from './architecture.js';
import { storeEtcdFile } from './etcd-file.js';
import { expectedDigest, fetchRelease } from './fetch-release.js';
import { commonArchiveName, type HostArchitecture } from './plan/release-files.js';

/**
 * Returns the checksum of the file that these hosts should run, without the network. Returns undefined for a package,
 * and for a release that has never been downloaded.
 */
export async function knownEtcdDigest(
  state: StateDir,
  source: InstallSource | undefined,
  hosts: readonly HostArchitecture[],
): Promise<string | undefined> {
  if (source?.from !== 'release') return source?.from === 'file' ? source.sha256 : undefined;
  const name = commonArchiveName(source, hosts);
  return name && (await expectedDigest(state, source, name))?.sha256;
}

/**
 * Returns the checksum of the file to send to these nodes, or undefined for a package. Downloads a release first if the
 * state directory lacks it.
 */
export async function provideEtcdFile(
  progress: Progress,
  state: StateDir,
  source: InstallSource | undefined,
  links: readonly NodeLink[],
): Promise<string | undefined> {
  if (source?.from !== 'release' || links.length === 0) return knownEtcdDigest(state, source, []);
  const file = await fetchRelease(progress, state, source, await queryArchitectures(links));
  await storeEtcdFile(state, file);
  return file.sha256;
}
