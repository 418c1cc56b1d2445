/**
 * Checks the preconditions for changing the etcd version. etcd itself enforces only a few of them. The checks are based
 * on etcd's upgrade guides and on tests of each version. A precondition that cannot be verified blocks the upgrade.
 */
import {
  authFixedIn,
  checkVersionSupport,
  compareVersions,
  divergesWithAuth,
  featuresOf,
  isAtLeast,
  isOlderMinor,
  minorOf,
  minVersionsForUpgrade,
  replayBlocker,
  skipsMinor,
} from '@etcd-agent/etcd';
import { formatBytes } from '@etcd-agent/protocol';
import { editTopologyAdvice, refusalAdvice } from '../../../../base/advice/refusals.js';
import {
  coordinator,
  rerunCommand,
  rerunCommandWithoutDryRun,
} from '../../../../base/advice/suggested-commands.js';
import { Failure } from '../../../../base/failure.js';
import { oldestVersion } from '../../../../cluster/agents/plan/versions.js';
import { authDivergenceWarning } from '../../../../cluster/auth/plan/authentication.js';
import {
  crossesVersion,
  type MemberUpgradeFacts,
  membersToUpgrade,
  type StoredMember,
  type UpgradeFacts,
} from './upgrade-facts.js';

interface Blocker {
  readonly why: string;
  /** Advice on how to fix the problem. Defaults to a link to the documentation. */
  readonly next?: string;
}

/**
 * Required free disk space as a multiple of the database size: one copy for a snapshot and one for the rewritten
 * database.
 */
const freeFactor = 2;

/** Checks all upgrade preconditions. If any checks fail, throws a single Failure that lists them. */
export function checkUpgradePreconditions(facts: UpgradeFacts): void {
  const { version } = facts.target;
  const support = checkVersionSupport(version);
  const blockers: Blocker[] =
    support.kind === 'refuse'
      ? [support]
      : [
          ...authGate(facts),
          ...archiveGate(facts),
          ...membersToUpgrade(facts).flatMap((member) =>
            [pathGate, floorGate, diskGate, memberListGate, v2Gate]
              .flatMap((gate) => gate(member, facts) ?? [])
              .map((blocker) => ({ ...blocker, why: `${member.node}: ${blocker.why}` })),
          ),
        ];
  if (blockers.length === 0) return;
  throw new Failure({
    exit: 'refused',
    what: `the cluster cannot be upgraded to etcd ${version.text}`,
    where: blockers.map(({ why }) => why),
    next: [...new Set(blockers.map(({ next = upgradePaths() }) => next))].join('\n'),
  });
}

/**
 * Blocks upgrades that are unsafe with authentication enabled. An upgrade that has already started is allowed to
 * finish.
 */
function authGate({ members, target, authEnabled }: UpgradeFacts): Blocker[] {
  const { version } = target;
  const hasStarted = members.some(({ running }) => compareVersions(running, version) === 0);
  if (authEnabled !== false && !hasStarted && divergesWithAuth(version))
    return [
      {
        why: authDivergenceWarning(version),
        ...refusalAdvice.upgradeForAuth({ version: authFixedIn(version)! }),
      },
    ];
  if (
    authEnabled === false ||
    !members.every(({ running }) => crossesVersion(running, target.version, '3.5.0'))
  )
    return [];
  const why = 'etcd does not support a rolling upgrade from 3.4 to 3.5 with authentication enabled';
  return [
    {
      why,
      next: [
        `${coordinator()} auth disable`,
        rerunCommandWithoutDryRun(),
        `${coordinator()} auth enable`,
      ].join('\n'),
    },
  ];
}

/** Blocks an upgrade that would stop the log archive, unless it has already started. */
function archiveGate(facts: UpgradeFacts): Blocker[] {
  const reason = replayBlocker(facts.target.version);
  const hasStarted = membersToUpgrade(facts).length < facts.members.length;
  if (!facts.archivesLog || reason === undefined || hasStarted) return [];
  return [
    {
      why: `the log archive would stop: ${reason}`,
      next: `upgrade to an etcd-agent release that supports this etcd, or ${editTopologyAdvice('remove snapshots.continuous')}`,
    },
  ];
}

function pathGate(
  { running: from }: MemberUpgradeFacts,
  { members, target: { version: to } }: UpgradeFacts,
): Blocker | undefined {
  const oldest = oldestVersion(members.map(({ running }) => running))!;
  if (skipsMinor(oldest, to))
    return {
      why: `cannot skip a minor version: upgrade from etcd ${oldest.text} to ${oldest.major}.${oldest.minor + 1} first`,
    };
  // Rolling back is safe while any member still runs the older minor version, because the cluster version is unchanged.
  if (!isOlderMinor(to, oldest) || (isAtLeast(from, '3.6.0') && !skipsMinor(to, from))) return undefined;
  return {
    why: `cannot downgrade from etcd ${from.text} to ${minorOf(to)}: online downgrades require 3.6 or later and are limited to one minor version`,
  };
}

function floorGate(
  { running: from }: MemberUpgradeFacts,
  { members, target: { version: to } }: UpgradeFacts,
): Blocker | undefined {
  const isDowngrade = compareVersions(to, from) < 0;
  // An unfinished upgrade can always be rolled back to a version that some members are still running.
  if (isDowngrade && members.some(({ running }) => compareVersions(running, to) === 0)) return undefined;
  const fromFloor = minVersionsForUpgrade[minorOf(from)];
  if (isOlderMinor(from, to) && fromFloor !== undefined && !isAtLeast(from, fromFloor))
    return {
      why: `etcd ${from.text} is too old: upgrade to ${fromFloor} or a later ${minorOf(from)} release first`,
    };
  const { minUpgradeSource, minUpgradeTarget } = featuresOf(to);
  const floor = isOlderMinor(to, from) ? minUpgradeSource : minUpgradeTarget;
  const isNewerPatch = !isDowngrade && !isOlderMinor(from, to);
  if (isNewerPatch || floor === undefined || isAtLeast(to, floor)) return undefined;
  return {
    why: `etcd ${to.text} may fail to start with the existing data or lose some of it: use ${floor} or later`,
  };
}

function diskGate({ freeBytes, fileBytes }: MemberUpgradeFacts): Blocker | undefined {
  const needed = freeFactor * fileBytes;
  if (freeBytes >= needed) return undefined;
  return {
    why: `not enough disk space: ${formatBytes(freeBytes)} free, ${formatBytes(needed)} required (twice the database size)`,
  };
}

function memberListGate(
  { node, running, storedMembers }: MemberUpgradeFacts,
  { state, target }: UpgradeFacts,
): Blocker | undefined {
  if (!crossesVersion(running, target.version, '3.6.0')) return undefined;
  if (storedMembers.kind === 'unknown')
    return {
      why: `cannot read the member list in the node's etcd database: ${storedMembers.why}`,
      ...refusalAdvice.memberUnhealthy({ node }),
    };
  if (fingerprint(storedMembers.rows) === fingerprint(state.listed)) return undefined;
  return {
    why: "the member list in the node's etcd database is wrong, and etcd 3.6 relies on that list at startup",
    // Suggest a fix only if the running etcd release can correct the stored member list. For older releases,
    // `floorGate` tells the operator to install a newer patch release first.
    ...(isAtLeast(running, minVersionsForUpgrade['3.5']!)
      ? {
          next: [
            `wait a minute for the agents to correct the stored member list, then: ${rerunCommand()}`,
            `if the stored member list is still wrong and etcd 3.5 is installed: ${coordinator()} restart`,
          ].join('\n'),
        }
      : {}),
  };
}

function fingerprint(rows: readonly StoredMember[]): string {
  return rows
    .map(({ id, role, peerURLs }) => `${id} ${role} ${[...peerURLs].sort()}`)
    .sort()
    .join();
}

function v2Gate(
  { running: from, v2Keys, v2Requests }: MemberUpgradeFacts,
  { target: { version: to } }: UpgradeFacts,
): Blocker | undefined {
  // The v2 key count is unreliable while the raft log contains v2 requests. For an upgrade to 3.6, check the count only
  // after those requests have been cleared from the log.
  const reaches36 = crossesVersion(from, to, '3.6.0') && v2Requests === 0;
  if (v2Keys === 0 || !(reaches36 || crossesVersion(from, to, '3.4.0'))) return undefined;
  if (v2Keys === null) return { why: 'cannot count the keys in the etcd v2 API' };
  const keys = `${v2Keys} ${v2Keys === 1 ? 'key' : 'keys'} in the etcd v2 API`;
  return {
    why: reaches36
      ? `found ${keys}, which would prevent ${minorOf(to)} from starting: enable the API with etcd.options: { ETCD_ENABLE_V2: true } and delete all v2 keys`
      : `found ${keys}, which ${minorOf(to)} does not serve`,
  };
}

function upgradePaths(): string {
  return `see docs/guides/upgrade.md for upgrade paths; to list the installed versions: ${coordinator()} check`;
}
