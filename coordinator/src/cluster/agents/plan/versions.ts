/** Compares the nodes' etcd versions, which can differ during an upgrade, and checks what they support. */
import { compareVersions, type EtcdVersion, featuresOf, isAtLeast, parseEtcdVersion } from '@etcd-agent/etcd';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import { Failure } from '../../../base/failure.js';
import type { NodeAddress } from '../../../store/topology/node-addresses.js';
import { servesHttpOnTlsPort } from '../../../store/topology/plaintext.js';

/** Returns the oldest of the given versions. A cluster can use only the features that its oldest member supports. */
export function oldestVersion(versions: readonly EtcdVersion[]): EtcdVersion | undefined {
  return [...versions].sort(compareVersions)[0];
}

export function newestVersion(versions: readonly EtcdVersion[]): EtcdVersion | undefined {
  return [...versions].sort(compareVersions).at(-1);
}

/**
 * Returns the etcd version to publish to the agents: the oldest that any member is running. If a member's version is
 * unknown, returns `recorded` unchanged, because that member might be running an even older version.
 */
export function versionToRecord(recorded: string, running: readonly (string | undefined)[]): string {
  const versions = running.map((text) => parseEtcdVersion(text ?? ''));
  if (versions.includes(undefined)) return recorded;
  const oldest = oldestVersion(versions as EtcdVersion[]);
  const before = parseEtcdVersion(recorded);
  if (oldest === undefined || (before !== undefined && compareVersions(oldest, before) === 0))
    return recorded;
  return oldest.text;
}

type Members = readonly { readonly version?: string | undefined }[];

/**
 * Returns the oldest etcd version among the members. That version determines which requests are safe to send.
 * Unreachable members are assumed to be running the `recorded` version.
 */
export function oldestRunningVersion(members: Members, recorded: string): EtcdVersion {
  const fallback = parseEtcdVersion(recorded)!;
  return oldestVersion(members.map(({ version = '' }) => parseEtcdVersion(version) ?? fallback)) ?? fallback;
}

/** Returns the distinct versions of the reachable members, oldest first. */
export function runningVersions(members: Members): EtcdVersion[] {
  return members
    .flatMap(({ version = '' }) => parseEtcdVersion(version) ?? [])
    .sort(compareVersions)
    .filter((version, at, all) => at === 0 || compareVersions(version, all[at - 1]!) !== 0);
}

/** Returns false if the version is unknown. */
export function supportsSharedClientPort(version = ''): boolean {
  const etcd = parseEtcdVersion(version);
  return etcd !== undefined && isAtLeast(etcd, '3.3.0') && featuresOf(etcd).sharesClientPort;
}

/** Throws Failure if a node shares its client port between http and https, and one of `versions` cannot do that. */
export function refuseSharedPort(nodes: readonly NodeAddress[], versions: readonly string[]): void {
  const where = nodes.filter(servesHttpOnTlsPort).map(({ name, clientPort }) => `${name} port ${clientPort}`);
  const version = versions.find((each) => !supportsSharedClientPort(each));
  if (where.length === 0 || version === undefined) return;
  throw new Failure({
    exit: 'refused',
    what: `etcd ${version} cannot reliably serve http and https on the same port`,
    where,
    ...refusalAdvice.sharedClientPort(),
  });
}
