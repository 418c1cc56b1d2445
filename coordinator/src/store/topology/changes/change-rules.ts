/**
 * Determines which topology changes `apply` accepts before and after bootstrap, and what is needed to apply each
 * change. This module has no side effects.
 */

import { etcdSettings } from '../schema/etcd-settings.js';
import type { TopologyDifference } from './differences.js';

/**
 * The cluster's lifecycle stage. `made` means that bootstrap has not completed, so members can still be discarded.
 * `running` means that the cluster has data and clients.
 */
export type ClusterStage = 'made' | 'running';

/** Settings that etcd reads only at startup. */
const settings = new RegExp(`^etcd\\.(${Object.keys(etcdSettings).join('|')})\\b`);

/** Matches the topology keys for node addresses, ports, plaintext URLs, certificate SANs and WAL directories. */
const addressPaths =
  /^(nodes\[\d*\]\.(address|peerAddress|dns|ips|listenClient|agentPort|clientPort|peerPort|walDir|plaintext)|agent\.port|etcd\.(walDir|clientPort|peerPort|listenClient|plaintext))\b/;

/** Returns the changes that `apply` rejects. */
export function unsupportedChanges(
  changes: readonly TopologyDifference[],
  stage: ClusterStage,
): TopologyDifference[] {
  // Before bootstrap, everything can change except the cluster name and PKI settings, which `init` has already used to
  // create the CAs.
  if (stage === 'made')
    return changes.filter(({ path }) => /^(name$|pki\b(?!\.defaultHosts|\.adopted))/.test(path));
  return changes.filter(
    (change) =>
      !isPolicy(change) &&
      !needsRestart(change) &&
      !isAddressChange(change) &&
      !change.path.startsWith('nodes.'),
  );
}

/** Returns true if the change is to `etcd.install`, which does not affect running members. */
export function isInstallSourceChange({ path }: TopologyDifference): boolean {
  return path === 'etcd.install' || path.startsWith('etcd.install.');
}

export function isOwnCaChange({ path }: TopologyDifference): boolean {
  return /^pki\.(etcdCa|peerCa|own)\b/.test(path);
}

/** Returns true if the change affects a node's addresses or ports. Such changes are applied one node at a time. */
export function isAddressChange({ path }: Pick<TopologyDifference, 'path'>): boolean {
  return addressPaths.test(path);
}

export function needsRestart({ path }: Pick<TopologyDifference, 'path'>): boolean {
  return settings.test(path);
}

/** Returns true if these changes require resetting any members that an unfinished bootstrap has already created. */
export function changesMembers(changes: readonly TopologyDifference[]): boolean {
  return changes.some((change) => !isPolicy(change));
}

/**
 * Returns true for a policy change, which `apply` can make without restarting etcd. Depending on the setting, the
 * change takes effect when the agents receive it or when certificates are next issued. A change to `etcd.install` takes
 * effect at the next installation or upgrade.
 */
function isPolicy(change: TopologyDifference): boolean {
  return (
    /^(authentication$|healing\.|maintenance\b|webhook\b|snapshots$|snapshots\.|pki\.((ca|leaf)\.expiry|expiry|caExpiry)$|pki\.(etcdCa|peerCa|own|defaultHosts|adopted)\b)/.test(
      change.path,
    ) || isInstallSourceChange(change)
  );
}
