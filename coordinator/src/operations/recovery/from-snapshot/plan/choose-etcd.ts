/** Decides which etcd version a restored cluster runs. */
import { checkVersionSupport, compareVersions, type EtcdVersion, isOlderMinor } from '@etcd-agent/etcd';
import { oldestVersion } from '../../../../cluster/agents/plan/versions.js';
import type { EtcdBinaries } from '../../../../store/state/records.js';

export interface EtcdBinary {
  /** The SHA-256 of the etcd archive or binary, or `package` if etcd was installed from a package. */
  readonly program: string;
  readonly version: EtcdVersion;
}

export interface RestoreEtcdChoice {
  /** The oldest etcd version that any member will run after the restore. */
  readonly version: EtcdVersion;
  /** The etcd version change to make during the restore. Omitted if the nodes keep their installed version. */
  readonly change?: { readonly program: string; readonly from: EtcdBinaries; readonly to: EtcdBinaries };
}

/**
 * Chooses the etcd version for a restore. The installed version is kept unless the topology specifies an older,
 * supported minor version. Any other version change must go through `upgrade`.
 */
export function chooseRestoreEtcd(
  installed: readonly (EtcdBinary & { readonly node: string })[],
  named: EtcdBinary | undefined,
  recorded: EtcdVersion,
): RestoreEtcdChoice {
  const oldest = oldestVersion(installed.map(({ version }) => version)) ?? recorded;
  if (named === undefined || compareVersions(named.version, oldest) > 0) return { version: oldest };
  const { program, version } = named;
  const isReturn = installed.some((each) => isOlderMinor(version, each.version));
  if (!isReturn || checkVersionSupport(version).kind === 'refuse') return { version: oldest };
  return {
    version,
    change: {
      program,
      from: {
        version: oldest.text,
        nodes: installed.map((each) => ({ node: each.node, program: each.program })),
      },
      to: { version: version.text, nodes: installed.map(({ node }) => ({ node, program })) },
    },
  };
}
