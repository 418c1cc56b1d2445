/** Which keys of an edited topology `apply` takes, by how far the cluster has come, and what each needs. Pure. */
import type { Difference } from './differences.js';

/** `made`: no bootstrap has ended yet, and its members may still be given up. `running`: data and clients depend on the rest. */
export type Stage = 'made' | 'running';

/** Settings that etcd reads at its start only. */
const settings =
  /^etcd\.(heartbeatInterval|electionTimeout|quotaBackendBytes|autoCompactionMode|autoCompactionRetention|snapshotCount|maxRequestBytes|options)\b/;

/** Where nodes are, and the names in their certificates. */
const places =
  /^(nodes\[\d*\]\.(address|dns|ips|listenClient|agentPort|clientPort|peerPort)|agent\.port|etcd\.(clientPort|peerPort|listenClient))\b/;

/** Those that `apply` refuses. */
export function notApplicable(changes: readonly Difference[], stage: Stage): Difference[] {
  // `init` has made the CAs for this name and these settings.
  if (stage === 'made') return changes.filter(({ path }) => /^(name$|pki\b(?!\.defaultHosts))/.test(path));
  return changes.filter(
    (change) =>
      !isPolicy(change) && !needsRestart(change) && !isPlace(change) && !change.path.startsWith('nodes.'),
  );
}

/** Where the etcd of hosts comes from that have none yet: nothing of what runs. */
export function isInstall({ path }: Difference): boolean {
  return path === 'etcd.install' || path.startsWith('etcd.install.');
}

/** A change to a company CA. */
export function isOwnCaChange({ path }: Difference): boolean {
  return /^pki\.(etcdCa|peerCa|own)\b/.test(path);
}

/** A node moves, one after the other. */
export function isPlace({ path }: Pick<Difference, 'path'>): boolean {
  return places.test(path);
}

/** Members run without it until they are restarted. */
export function needsRestart({ path }: Pick<Difference, 'path'>): boolean {
  return settings.test(path);
}

/** Whether members that a bootstrap has begun with would have to begin anew. */
export function changesMembers(changes: readonly Difference[]): boolean {
  return changes.some((change) => !isPolicy(change));
}

/** Agents go by it as soon as they are told, and the next certificates are made by it. */
function isPolicy(change: Difference): boolean {
  return (
    /^(healing\.|snapshots$|snapshots\.|pki\.((ca|leaf)\.expiry|expiry|caExpiry)$|pki\.(etcdCa|peerCa|own|defaultHosts)\b)/.test(
      change.path,
    ) || isInstall(change)
  );
}
