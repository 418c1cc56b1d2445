/** Selects the etcd binary for a member that rejoins during a minor version upgrade. */
import { compareVersions, type EtcdVersion, isOlderMinor } from '@etcd-agent/etcd';

/**
 * Returns the etcd binary that this node must switch to before it joins the cluster. Returns undefined if the installed
 * binary is compatible or no suitable binary is available.
 *
 * etcd raises the cluster version once the last member on the older minor version is removed. After that, a member with
 * the older binary cannot join. Only versions already running on a voter are considered, because the host may also have
 * binaries that the `upgrade` command uploaded but then rejected.
 *
 * If a version was uploaded twice, the second file is preferred, because it usually replaces a build that failed. Its
 * directory `name` has a checksum suffix, so it sorts after the first.
 */
export function binaryToJoinWith<Binary extends { readonly version: EtcdVersion; readonly name: string }>(
  installed: EtcdVersion,
  voters: readonly EtcdVersion[],
  binaries: readonly Binary[],
): Binary | undefined {
  if (!voters.every((version) => isOlderMinor(installed, version))) return undefined;
  const preferred = [...binaries].sort((a, b) => b.name.localeCompare(a.name));
  return [...voters]
    .sort(compareVersions)
    .flatMap((running) => preferred.filter(({ version }) => compareVersions(version, running) === 0))[0];
}
