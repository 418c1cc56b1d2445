/** Selects the etcd binary for a member that rejoins during a minor version upgrade. */
import { compareVersions, type EtcdVersion, isOlderMinor } from '@etcd-agent/etcd';

/**
 * Returns the etcd binary that this node must switch to before joining, or undefined if no switch is needed or
 * possible.
 *
 * Removing the last member of an older minor version raises the cluster version, after which the older version cannot
 * join. Only versions that a voter already runs are considered, because the host also keeps binaries that `upgrade`
 * uploaded and then rejected.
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
