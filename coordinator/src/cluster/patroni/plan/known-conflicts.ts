/** The known conflicts between Patroni and etcd. docs/guides/patroni.md lists them too. */
import {
  abortsRequestsOnShutdown,
  fixedPatroniReleases,
  isAtLeast,
  memberListAccess,
  type PatroniMember,
  parseEtcdVersion,
  predatesPatroniFixes,
  type RunningPatroni,
  recommendedPatroniReleases,
  renewalRequiresLogin,
} from '@etcd-agent/etcd';
import type { EtcdSetup } from './facts.js';
import { patronictlCommands, summarizeClusters } from './patronictl.js';

/** Without a change, `before` and `after` are equal. */
export interface EtcdChange {
  readonly before: EtcdSetup;
  readonly after: EtcdSetup;
  readonly stopsMembers?: boolean;
  /** Whether members are stopped with SIGTERM, as in an adoption or the restart of a single member. */
  readonly sendsSigterm?: boolean;
  /** An adoption can create an etcd user for the agents. */
  readonly mayAddUser?: boolean;
  /** Whether a client that works now may need another certificate, or its first one. */
  readonly changesClientTrust?: boolean;
  /** The key prefixes of a user whose password changes. */
  readonly changesPasswordOf?: readonly string[];
}

export interface KnownConflict {
  /** A `note` is advice on Patroni's settings. */
  readonly severity: 'warning' | 'note';
  /** Whether the change can demote a primary that is not paused, and is therefore refused until it is. */
  needsPause?(change: EtcdChange): boolean;
  /** Set if a change that creates this conflict is refused. */
  readonly blocksIfNew?: true;
  readonly source: string;
  /** Defined if the conflict affects only some Patroni releases. */
  affects?(member: PatroniMember): boolean;
  applies(change: EtcdChange, cluster: RunningPatroni): boolean;
  readonly text: string;
  /** The steps to take first. */
  before(clusters: readonly RunningPatroni[], change: EtcdChange): string[];
  /** The steps that follow the change. */
  after?(clusters: readonly RunningPatroni[], change: EtcdChange): string[];
}

/** Returns false if the version is unknown. */
function isOlderThan({ version }: PatroniMember, release: `${number}.${number}.${number}`): boolean {
  const parsed = parseEtcdVersion(version ?? '');
  return parsed !== undefined && !isAtLeast(parsed, release);
}

function lacksFailsafe(member: PatroniMember): boolean {
  return isOlderThan(member, '3.0.0');
}

const setCredentials = "set username and password in Patroni's etcd3 section";

export const knownConflicts = {
  renewalWithoutLogin: {
    severity: 'warning',
    needsPause: () => true,
    source: 'https://github.com/patroni/patroni/pull/3580',
    affects: predatesPatroniFixes,
    applies: (change) => enablesAuthentication(change) && renewalRequiresLogin(change.after.versions),
    text: `Patroni before ${fixedPatroniReleases} logs in only after a restart, and until then demotes its primary unless it is paused`,
    before: (clusters) => [...pause(clusters), onHosts(clusters, setCredentials)],
    after: (clusters) => [
      onHosts(
        clusters,
        'systemctl restart patroni   # without delay: its health checks fail until then, but PostgreSQL keeps running',
      ),
      ...resume(clusters),
    ],
  },
  missingCredentials: {
    severity: 'warning',
    needsPause: () => true,
    source: 'https://github.com/patroni/patroni/issues/2686',
    applies: (change, { members }) =>
      enablesAuthentication(change) &&
      (!renewalRequiresLogin(change.after.versions) || !members.some(predatesPatroniFixes)),
    text: 'Patroni demotes its primary unless it is paused or has the password of a user that may write its keys, which cannot be checked from here',
    before: (clusters) => [
      ...pause(clusters),
      onHosts(clusters, `${setCredentials}, then: systemctl reload patroni`),
    ],
    after: (clusters) => resume(clusters),
  },
  missingCertificate: {
    severity: 'warning',
    needsPause: () => true,
    source: 'docs/guides/harden.md',
    applies: ({ changesClientTrust = false }) => changesClientTrust,
    text: 'Patroni demotes its primary unless it is paused or has a certificate that etcd still accepts, which cannot be checked from here',
    before: (clusters) => [
      ...pause(clusters),
      onHosts(clusters, 'deploy the files and the etcd3 section from "certs client SCOPE --for patroni"'),
    ],
    after: (clusters) => [onHosts(clusters, 'systemctl restart patroni'), ...resume(clusters)],
  },
  changedPassword: {
    severity: 'warning',
    needsPause: () => true,
    source: 'docs/guides/authentication.md',
    applies: ({ changesPasswordOf = [] }, { prefix }) =>
      changesPasswordOf.some((granted) => prefix.startsWith(granted)),
    text: 'its current password stops working, so Patroni demotes its primary unless it is paused',
    before: (clusters) => pause(clusters),
    after: (clusters) => [
      onHosts(clusters, `${setCredentials}, then: systemctl restart patroni`),
      ...resume(clusters),
    ],
  },
  memberListWithoutLogin: {
    severity: 'warning',
    blocksIfNew: true,
    source: 'https://github.com/patroni/patroni/issues/3573',
    affects: predatesPatroniFixes,
    applies: ({ after }) =>
      after.authentication === 'enabled' && renewalRequiresLogin(after.versions) && !after.gatewayHasIdentity,
    text: `Patroni before ${fixedPatroniReleases} cannot list etcd's members without use_proxies, so it cannot start again and may demote its primary when a member restarts`,
    before: (clusters) => [
      ...pause(clusters),
      onHosts(
        clusters,
        'upgrade Patroni or set use_proxies: true in its etcd3 section, then: systemctl restart patroni',
      ),
      ...resume(clusters),
    ],
  },
  renewalWithStaleToken: {
    severity: 'warning',
    needsPause: ({ stopsMembers = false }) => stopsMembers,
    source: 'https://github.com/patroni/patroni/pull/3580',
    affects: predatesPatroniFixes,
    // Another member does not know a token that predates its restart, or that was last used there five minutes ago.
    applies: ({ after }) => after.authentication === 'enabled' && renewalRequiresLogin(after.versions),
    text: `with authentication on this etcd release, an unpaused Patroni can demote its primary whenever its etcd member stops or fails; upgrade it to ${recommendedPatroniReleases}`,
    before: (clusters, { stopsMembers }) => (stopsMembers ? pause(clusters) : []),
    after: (clusters, { stopsMembers }) =>
      stopsMembers ? patronictlCommands('resume --wait', prefixesOf(clusters)) : [],
  },
  memberListForRootOnly: {
    severity: 'warning',
    blocksIfNew: true,
    source: 'https://github.com/etcd-io/etcd/pull/21538',
    applies: ({ after }) =>
      after.authentication === 'enabled' && after.versions.some((each) => memberListAccess(each) === 'root'),
    text: 'this etcd release lists its members only to the root role, so Patroni cannot start again without that role or use_proxies',
    before: () => ['use a later patch release of etcd'],
  },
  loginWhileDisabled: {
    severity: 'warning',
    source: 'https://github.com/patroni/patroni/issues/3525',
    affects: predatesPatroniFixes,
    // Without users, Patroni rarely has a password. That is worth a warning only when the conflict is new.
    applies: ({ before, after }) =>
      hasNewErrorFormat(after) &&
      (after.authentication === 'disabled' ||
        (after.authentication === 'unused' && !hasNewErrorFormat(before))),
    text: `if Patroni before ${fixedPatroniReleases} has an etcd password, which cannot be checked from here, it cannot start again without authentication on etcd 3.6 or later, or on Debian's 3.5`,
    before: () => [],
    after: (clusters) => [
      onHosts(
        clusters,
        "remove any username and password from Patroni's etcd3 section; no restart is needed",
      ),
    ],
  },
  staleJwt: {
    severity: 'warning',
    needsPause: ({ mayAddUser = false }) => mayAddUser,
    source: 'https://github.com/patroni/patroni/pull/2911',
    affects: (member) => isOlderThan(member, '3.2.0'),
    applies: ({ after }) => after.authentication === 'enabled' && after.usesJwt,
    text: `with JWT tokens, an unpaused Patroni before 3.2.0 demotes its primary when any etcd user or role changes; upgrade it to ${recommendedPatroniReleases}`,
    before: (clusters, { mayAddUser }) => (mayAddUser ? pause(clusters) : []),
    after: (clusters, { mayAddUser }) =>
      mayAddUser ? [onHosts(clusters, 'systemctl restart patroni'), ...resume(clusters)] : [],
  },
  abortedRenewal: {
    severity: 'warning',
    needsPause: () => true,
    source: 'docs/dev/services.md#stopping-etcd',
    applies: ({ before, sendsSigterm = false }) =>
      sendsSigterm && before.versions.some(abortsRequestsOnShutdown),
    text: 'etcd before 3.5.18 aborts requests when it is restarted, and an unpaused Patroni demotes its primary if that hits a lease renewal',
    before: (clusters) => pause(clusters),
    after: (clusters) => patronictlCommands('resume --wait', prefixesOf(clusters)),
  },
  shortTimeouts: {
    severity: 'note',
    blocksIfNew: true,
    source: 'https://patroni.readthedocs.io/en/latest/dynamic_configuration.html',
    // A follower starts an election after one to two timeouts. Patroni limits its retries to half of the TTL.
    applies: ({ after: { electionTimeoutMs = 0 } }, { retryTimeoutSeconds, ttlSeconds }) =>
      1_000 * Math.min(retryTimeoutSeconds, ttlSeconds / 2) <= 2 * electionTimeoutMs,
    text: "Patroni's retry_timeout or ttl is too short for an etcd election, which can take twice the election timeout, so the loss of etcd's leader can demote the primary",
    before(clusters, { after: { electionTimeoutMs = 0 } }) {
      // This also covers one split vote.
      const retry = Math.ceil((4 * electionTimeoutMs) / 1_000);
      const ttl = Math.max(
        ...clusters.map((each) => Math.max(each.ttlSeconds, each.loopWaitSeconds + 2 * retry)),
      );
      return editConfig(clusters, `--set ttl=${ttl} --set retry_timeout=${retry}`);
    },
  },
  failsafeBypassed: {
    severity: 'note',
    blocksIfNew: true,
    source: 'https://github.com/patroni/patroni/issues/3572',
    affects: (member) => predatesPatroniFixes(member) && !lacksFailsafe(member),
    applies: ({ after }, { hasFailsafeMode, retryTimeoutSeconds }) =>
      hasFailsafeMode && hasNewErrorFormat(after) && retryTimeoutSeconds > retrySecondsMax(after),
    text: `with this long a retry_timeout, Patroni before ${fixedPatroniReleases} demotes its primary despite failsafe_mode when etcd loses its quorum; upgrade it to ${recommendedPatroniReleases}, or lower the timeout`,
    before: (clusters, { after }) => editConfig(clusters, `--set retry_timeout=${retrySecondsMax(after)}`),
  },
  paused: {
    severity: 'note',
    source: 'https://patroni.readthedocs.io/en/latest/pause.html',
    applies: (_, { isPaused }) => isPaused,
    // No command is given, because the change or restore that needed the pause says when it is safe to resume.
    text: 'it is paused, so no replica replaces a failed primary until you resume it',
    before: () => [],
  },
  noFailsafeMode: {
    severity: 'note',
    source: 'https://patroni.readthedocs.io/en/latest/dcs_failsafe_mode.html',
    applies: (_, { hasFailsafeMode, members }) => !hasFailsafeMode || members.some(lacksFailsafe),
    text: 'without failsafe_mode, which needs Patroni 3.0 or later, an etcd outage demotes the primary',
    before(clusters) {
      const outdated = clusters.filter(({ members }) => members.some(lacksFailsafe));
      const disabled = clusters.filter(({ hasFailsafeMode }) => !hasFailsafeMode);
      return [
        ...(outdated.length > 0
          ? [onHosts(outdated, `upgrade Patroni to ${recommendedPatroniReleases}`)]
          : []),
        ...editConfig(disabled, '--set failsafe_mode=true'),
      ];
    },
  },
} as const satisfies Record<string, KnownConflict>;

function enablesAuthentication({ before, after }: EtcdChange): boolean {
  return after.authentication === 'enabled' && before.authentication !== 'enabled';
}

/** Debian builds etcd 3.5 with the JSON gateway of 3.6. */
function hasNewErrorFormat({ versions, mayBePackaged }: EtcdSetup): boolean {
  return versions.some((version) => isAtLeast(version, mayBePackaged ? '3.5.0' : '3.6.0'));
}

/**
 * Patroni divides retry_timeout among at least three members. If one request outlasts etcd's own timeout of 5 s plus two
 * election timeouts, etcd answers with an error that older releases cannot parse.
 */
function retrySecondsMax({ memberCount, electionTimeoutMs = 1_000 }: EtcdSetup): number {
  return Math.ceil((Math.max(3, memberCount) * (5_000 + 2 * electionTimeoutMs)) / 1_000) - 1;
}

export function onHosts(clusters: readonly RunningPatroni[], task: string): string {
  return `on every host of ${summarizeClusters(prefixesOf(clusters))}: ${task}`;
}

export function pause(clusters: readonly RunningPatroni[]): string[] {
  return patronictlCommands('pause --wait', prefixesOf(clusters.filter(({ isPaused }) => !isPaused)));
}

/** Waits for members that were restarted or reconfigured. One that has failed stays listed until its lease expires. */
export function resume(clusters: readonly RunningPatroni[]): string[] {
  const prefixes = prefixesOf(clusters);
  const ttl = Math.max(...clusters.map(({ ttlSeconds }) => ttlSeconds));
  return [
    `sleep ${ttl}`,
    ...patronictlCommands('list', prefixes).map(
      (command) => `${command}   # continue only if it shows every member and a leader`,
    ),
    ...patronictlCommands('resume --wait', prefixes),
  ];
}

function editConfig(clusters: readonly RunningPatroni[], settings: string): string[] {
  return patronictlCommands('edit-config', prefixesOf(clusters), `--force ${settings}`);
}

function prefixesOf(clusters: readonly RunningPatroni[]): string[] {
  return clusters.map(({ prefix }) => prefix);
}
