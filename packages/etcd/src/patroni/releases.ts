/** The Patroni releases that do not work reliably with etcd's authentication. */
import {
  type EtcdVersion,
  isAtLeast,
  memberListAccess,
  minorOf,
  parseEtcdVersion,
} from '../versions/versions.js';
import type { PatroniMember } from './find-patroni.js';

/** These releases log in before they list members or renew a lease, and parse the errors of etcd 3.6. */
export const fixedPatroniReleases = '3.3.9, 4.0.8 or 4.1.1';

/** These releases also retry a renewal that etcd answers with "not a primary lessor" during a leader change. */
export const recommendedPatroniReleases = '3.3.10, 4.0.9, 4.1.3 or later';

/** Returns true if the version is unknown. */
export function predatesPatroniFixes({ version }: PatroniMember): boolean {
  const parsed = parseEtcdVersion(version ?? '');
  if (parsed === undefined) return true;
  if (parsed.major < 4) return !isAtLeast(parsed, '3.3.9');
  return !isAtLeast(parsed, minorOf(parsed) === '4.0' ? '4.0.8' : '4.1.1');
}

/** The etcd releases that require a login for the member list also require it for a lease renewal. */
export function renewalRequiresLogin(versions: readonly EtcdVersion[]): boolean {
  return versions.some((version) => memberListAccess(version) !== 'anyone');
}
