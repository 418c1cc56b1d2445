/**
 * What must hold before the first member of a cluster gets another version of etcd: etcd itself checks hardly any of it. Pure. Sources:
 * etcd's upgrade guides, and what was seen with real members of each version.
 */
import { compareVersions, type EtcdVersion, isAtLeast, minorOf, skipsMinor } from '@etcd-agent/etcd';
import { sizeText } from '@etcd-agent/protocol';

export interface UpgradeFacts {
  readonly node: string;
  /** What its etcd runs as now. */
  readonly running: EtcdVersion;
  readonly fileBytes: number;
  readonly freeBytes: number;
  /** Its database lists other members than the cluster has. */
  readonly rowsAreWrong: boolean;
  /** Keys by the API of etcd 2. Where it is not served they are those in etcd's last snapshot of its log. */
  readonly v2Keys: number;
  /** Requests by that API in the log since; null where it cannot be read. */
  readonly v2Requests: number | null;
}

export interface Blocker {
  readonly node: string;
  readonly why: string;
}

/** The oldest patch release of a minor from which etcd's authors let one go on. */
const floors: Readonly<Record<string, `${number}.${number}.${number}`>> = {
  '3.5': '3.5.32',
  '3.6': '3.6.11',
};

/** The oldest patch release of a minor that starts on all that the one before may have written. */
const firstSound: Readonly<Record<string, `${number}.${number}.${number}`>> = {
  '3.5': '3.5.3',
  '3.7': '3.7.4',
};

/** Room for etcd's snapshot, and for the database as the new version writes it. */
const freeFactor = 2;

/** Reasons against an upgrade to `to`, of each member that does not run it yet; none: it may begin. */
export function upgradeBlockers(members: readonly UpgradeFacts[], to: EtcdVersion): Blocker[] {
  const running = [...members].sort((a, b) => compareVersions(a.running, b.running));
  const oldest = running[0]?.running;
  return members
    .filter(({ running: from }) => compareVersions(from, to) !== 0)
    .flatMap((member) => reasonsOf(member, to, oldest ?? to).map((why) => ({ node: member.node, why })));
}

function reasonsOf(member: UpgradeFacts, to: EtcdVersion, oldest: EtcdVersion): string[] {
  const { running: from, fileBytes, freeBytes, rowsAreWrong, v2Keys, v2Requests } = member;
  const reasons: string[] = [];
  const isBack = isOlderMinor(to, from);
  // While one member has the older minor version, the cluster has it too, and so has what the others write.
  const isGivenUp = minorOf(oldest) === minorOf(to);
  if (isBack && !isGivenUp && !(isAtLeast(from, '3.6.0') && from.minor === to.minor + 1))
    reasons.push(
      `it runs etcd ${from.text}: a running cluster does not go back to ${minorOf(to)}, only from 3.6 on, and by one minor version`,
    );
  else if (skipsMinor(oldest, to))
    reasons.push(
      `from ${oldest.text} etcd goes to ${oldest.major}.${oldest.minor + 1} first: no minor version may be skipped`,
    );
  if (freeBytes < freeFactor * fileBytes)
    reasons.push(
      `its disk has ${sizeText(freeBytes)} free; ${sizeText(freeFactor * fileBytes)} are needed, twice the database`,
    );
  if (minorOf(from) === minorOf(to) || isBack) return reasons;
  const floor = floors[minorOf(from)];
  if (floor !== undefined && !isAtLeast(from, floor))
    reasons.push(`it runs etcd ${from.text}: upgrade to ${floor} or later of ${minorOf(from)} first`);
  const sound = firstSound[minorOf(to)];
  if (sound !== undefined && !isAtLeast(to, sound))
    reasons.push(`etcd ${to.text} may not start on its data, or lose some: take ${sound} or later`);
  if (rowsAreWrong)
    reasons.push('the member list in its database is wrong, and etcd 3.6 and later go by that list');
  const keys = `${v2Keys} ${v2Keys === 1 ? 'key' : 'keys'} by the API of etcd 2`;
  if (v2Keys > 0 && minorOf(from) === '3.3')
    reasons.push(`clients keep ${keys}, which ${minorOf(to)} does not serve`);
  // With requests in the log they may be deleted already.
  else if (v2Keys > 0 && isAtLeast(to, '3.6.0') && v2Requests === 0)
    reasons.push(
      `it has ${keys}, with which ${minorOf(to)} does not start: delete them by that API, which etcd.options: { ETCD_ENABLE_V2: true } serves`,
    );
  return reasons;
}

/** Whether members of `from` go back for it; a patch release is taken back like any other. */
export function isOlderMinor(to: EtcdVersion, from: EtcdVersion): boolean {
  return compareVersions(from, to) > 0 && minorOf(from) !== minorOf(to);
}

/** Requests by the API of etcd 2 have to leave the log first, with which etcd 3.6 and later do not start, long after the last of them. */
export function needsShorterLogs(
  members: readonly Pick<UpgradeFacts, 'running' | 'v2Requests'>[],
  to: EtcdVersion,
): boolean {
  return (
    isAtLeast(to, '3.6.0') &&
    members.some(({ running, v2Requests }) => !isAtLeast(running, '3.6.0') && v2Requests !== 0)
  );
}
