/** Determines the target of an upgrade whose binaries the package manager has installed. */
import { compareVersions, type EtcdVersion } from '@etcd-agent/etcd';
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import { Failure } from '../../../../base/failure.js';

/**
 * Returns the etcd version that all `nodes` have installed. Throws Failure if the versions differ, or if a node is
 * missing from `installed`.
 */
export function commonInstalledVersion(
  nodes: readonly string[],
  installed: ReadonlyMap<string, EtcdVersion>,
): EtcdVersion {
  const unknown = nodes.filter((node) => !installed.has(node));
  const [version, ...others] = installed.values();
  if (version === undefined || unknown.length > 0)
    throw new Failure({
      exit: 'refused',
      what: `cannot determine the installed etcd version on ${unknown.join(', ')}`,
      cause: 'the etcd binary is missing or does not run, or the agent did not respond',
      next: `${coordinator()} check`,
    });
  if (others.some((other) => compareVersions(other, version) !== 0))
    throw new Failure({
      exit: 'refused',
      what: 'the hosts have different versions of etcd',
      where: [...installed].map(([node, { text }]) => `${node} has ${text}`),
      ...refusalAdvice.etcdVersionsDiffer(),
    });
  return version;
}
