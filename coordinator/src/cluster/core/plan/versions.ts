/** What follows from the etcd versions of several nodes, as in the middle of an upgrade. Pure. */
import { compareVersions, type EtcdVersion, parseEtcdVersion } from '@etcd-agent/etcd';

/** What all of them can do, the oldest can. */
export function oldestOf(versions: readonly EtcdVersion[]): EtcdVersion | undefined {
  return [...versions].sort(compareVersions)[0];
}

export function newestOf(versions: readonly EtcdVersion[]): EtcdVersion | undefined {
  return [...versions].sort(compareVersions).at(-1);
}

/**
 * The version that agents are told: the oldest that any member runs. It stays where a member does not tell its own, which may be
 * older than all others.
 */
export function versionToRecord(recorded: string, running: readonly (string | undefined)[]): string {
  const versions = running.map((text) => parseEtcdVersion(text ?? ''));
  if (versions.includes(undefined)) return recorded;
  const oldest = oldestOf(versions as EtcdVersion[]);
  const before = parseEtcdVersion(recorded);
  if (oldest === undefined || (before !== undefined && compareVersions(oldest, before) === 0))
    return recorded;
  return oldest.text;
}

type Members = readonly { readonly version?: string | undefined }[];

/** The version that limits which requests are safe. A member that does not answer is assumed to run the recorded version. */
export function oldestRunning(members: Members, recorded: string): EtcdVersion {
  const fallback = parseEtcdVersion(recorded)!;
  return oldestOf(members.map(({ version = '' }) => parseEtcdVersion(version) ?? fallback)) ?? fallback;
}

/** The distinct versions of the members that answer, oldest first. */
export function runningVersions(members: Members): EtcdVersion[] {
  return members
    .flatMap(({ version = '' }) => parseEtcdVersion(version) ?? [])
    .sort(compareVersions)
    .filter((version, at, all) => at === 0 || compareVersions(version, all[at - 1]!) !== 0);
}
