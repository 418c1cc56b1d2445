/** Selects the etcd binary for a member that rejoins during a minor version upgrade. */
import { compareVersions, type EtcdVersion, isOlderMinor } from '@etcd-agent/etcd';

/**
 * Returns the etcd binary that this node must switch to before it joins the cluster. Returns undefined if the installed
 * binary is compatible or no suitable binary is available.
 *
 * etcd raises the cluster version once the last member on the older minor version is removed. After that, a member with
 * the older binary cannot join. Only versions already running on a voter are considered, because the host may also have
 * binaries that the `upgrade` command uploaded but then rejected.
 */
export function binaryToJoinWith<Binary extends { readonly version: EtcdVersion }>(
  installed: EtcdVersion,
  voters: readonly EtcdVersion[],
  binaries: readonly Binary[],
): Binary | undefined {
  if (!voters.every((version) => isOlderMinor(installed, version))) return undefined;
  return [...voters]
    .sort(compareVersions)
    .flatMap((running) => binaries.filter(({ version }) => compareVersions(version, running) === 0))[0];
}
