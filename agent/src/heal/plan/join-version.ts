/** Selects the etcd binary for a member that rejoins during a minor version upgrade. */
import { compareVersions, type EtcdVersion, isOlderMinor } from '@etcd-agent/etcd';

/**
 * Returns the etcd binary that this node must switch to before joining, or undefined if no switch is needed or
 * possible.
 *
 * When the last member running the older minor version is removed, etcd raises the cluster version. From then on, a
 * member with the older binary cannot join. Only versions that a voter already runs are considered, because the host
 * may also have binaries that `upgrade` uploaded but then rejected.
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
