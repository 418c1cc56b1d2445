/** Determines which topology changes `apply` accepts at each stage, and what each change requires. Pure. */
import type { Difference } from './differences.js';

/**
 * In stage `made`, bootstrap has not completed and members can still be discarded. In stage `running`, the cluster has
 * data and clients.
 */
export type Stage = 'made' | 'running';

/** Settings that etcd reads only at startup. */
const settings =
  /^etcd\.(heartbeatInterval|electionTimeout|quotaBackendBytes|autoCompactionMode|autoCompactionRetention|snapshotCount|maxRequestBytes|options)\b/;

/** Node addresses, ports and certificate names. */
const places =
  /^(nodes\[\d*\]\.(address|dns|ips|listenClient|agentPort|clientPort|peerPort)|agent\.port|etcd\.(clientPort|peerPort|listenClient))\b/;

/** Returns the changes that `apply` rejects. */
export function notApplicable(changes: readonly Difference[], stage: Stage): Difference[] {
  // `init` has already created the CAs from the cluster name and PKI settings.
  if (stage === 'made') return changes.filter(({ path }) => /^(name$|pki\b(?!\.defaultHosts))/.test(path));
  return changes.filter(
    (change) =>
      !isPolicy(change) &&
      !needsRestart(change) &&
      !isAddressChange(change) &&
      !change.path.startsWith('nodes.'),
  );
}

/** The install source applies only to hosts without etcd and does not affect running members. */
export function isInstall({ path }: Difference): boolean {
  return path === 'etcd.install' || path.startsWith('etcd.install.');
}

/** Whether the change affects a user-provided CA. */
export function isOwnCaChange({ path }: Difference): boolean {
  return /^pki\.(etcdCa|peerCa|own)\b/.test(path);
}

/** Address changes are applied one node at a time. */
export function isAddressChange({ path }: Pick<Difference, 'path'>): boolean {
  return places.test(path);
}

export function needsRestart({ path }: Pick<Difference, 'path'>): boolean {
  return settings.test(path);
}

/** Whether the changes require resetting the members of an unfinished bootstrap. */
export function changesMembers(changes: readonly Difference[]): boolean {
  return changes.some((change) => !isPolicy(change));
}

/** Policy changes need no restart. They apply as soon as agents receive them, or when certificates are next issued. */
function isPolicy(change: Difference): boolean {
  return (
    /^(healing\.|snapshots$|snapshots\.|pki\.((ca|leaf)\.expiry|expiry|caExpiry)$|pki\.(etcdCa|peerCa|own|defaultHosts)\b)/.test(
      change.path,
    ) || isInstall(change)
  );
}
