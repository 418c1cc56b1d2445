/** Selects the etcd binary for a member that rejoins during a minor version upgrade. */
import { compareVersions, type EtcdVersion, isOlderMinor } from '@etcd-agent/etcd';

/**
 * Removing the last member of a minor version raises the cluster version, after which that minor version cannot join. Returns the binary
 * to switch to, or undefined if the installed one can join or the host has no better one. Only a version that a voter runs qualifies:
 * the host also keeps binaries that `upgrade` uploaded and then refused.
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
