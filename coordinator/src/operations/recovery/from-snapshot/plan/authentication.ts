/**
 * Decides which users the restored data gets. etcd stores them in its database, so an unedited snapshot would bring back
 * replaced passwords and withdrawn permissions, or disable authentication.
 */
import {
  type AuthSettings,
  type AuthTables,
  authFixedIn,
  divergesWithAuth,
  type EtcdVersion,
  findLostAccess,
  withAddedUsers,
  withAuthEnabled,
} from '@etcd-agent/etcd';
import { refusalAdvice } from '../../../../base/advice/refusals.js';
import { coordinator, rerunCommandWithFlag } from '../../../../base/advice/suggested-commands.js';
import { type Warning, warning } from '../../../../base/advice/warning.js';
import { Failure } from '../../../../base/failure.js';
import type { AuthRecord } from '../../../../cluster/auth/auth-drift.js';
import type { EtcdAuthState } from '../../../../cluster/auth/auth-state.js';
import {
  authChanges,
  authDivergenceWarning,
  type KnownAuthSettings,
} from '../../../../cluster/auth/plan/authentication.js';
import {
  type ClientApplication,
  describeLockedOutClient,
  findLockedOutClients,
  type LockedOutClient,
} from '../../../security/clients/plan/access.js';
import { loginUserMissingAdvice } from './advice.js';
import type { Risk } from './risks.js';

export interface AuthFacts {
  /** Undefined in an emergency: without a quorum, on new hosts, or during an unfinished operation. */
  readonly live: (EtcdAuthState & { readonly revision: string | undefined }) | undefined;
  readonly stored: AuthRecord | undefined;
  /** The user of the agents and the coordinator, if they log in with a password. */
  readonly login: string | undefined;
  readonly applications: readonly ClientApplication[];
}

/**
 * - `current`: the cluster's users replace those in the snapshot.
 * - `both`: the snapshot keeps its users, and gets those of the cluster whose names are free.
 * - `requested`: the snapshot's users, as the operator has asked.
 * - `fallback`: the snapshot's users, because the cluster's cannot be read or trusted.
 */
export type UserSource = 'current' | 'both' | 'requested' | 'fallback';

export interface AuthReview {
  readonly source: UserSource;
  readonly before: KnownAuthSettings | undefined;
  readonly after: AuthSettings;
  /** Whether the snapshot's own settings differ from `after`. */
  readonly isEdited: boolean;
  /** The known applications whose user or role is replaced by a different one of the same name. */
  readonly clashes: readonly string[];
  /** Why the snapshot could not get the intended users. */
  readonly problem?: string | undefined;
}

export function chooseUserSource(
  { live, stored }: AuthFacts,
  { isOwn, restoreUsers }: { readonly isOwn: boolean; readonly restoreUsers: boolean },
): UserSource {
  if (restoreUsers) return 'requested';
  if (live === undefined) return 'fallback';
  // An earlier restore has disabled authentication, so the cluster's users are not the current ones.
  if (stored?.unconfirmed && stored.enabled && !live.enabled) return 'fallback';
  return isOwn ? 'current' : 'both';
}

/** The settings from before the first restore whose changes the operator has not confirmed. */
export function expectedAuth({ live, stored }: AuthFacts): KnownAuthSettings | undefined {
  return stored?.unconfirmed ? stored : (live ?? stored);
}

export interface AuthSources {
  readonly source: UserSource;
  readonly restored: AuthTables;
  /** Undefined if they are not needed or not known. */
  readonly current: AuthTables | undefined;
  readonly staysEnabled: boolean;
  readonly login: string | undefined;
}

export function combineAuthTables({
  source,
  restored,
  current,
  staysEnabled,
  login,
}: AuthSources): AuthTables {
  if (source === 'current' && current !== undefined) return current;
  let tables = source === 'both' && current !== undefined ? withAddedUsers(restored, current) : restored;
  const loginUser = login === undefined ? undefined : current?.users.get(login);
  if (login !== undefined && loginUser !== undefined) {
    const roles = new Map([...(current?.roles ?? [])].filter(([name]) => name === 'root'));
    tables = withAddedUsers(
      { ...tables, users: new Map(tables.users).set(login, loginUser) },
      { revision: 0n, users: new Map(), roles },
    );
  }
  // Without their user, the agents could not finish the restore.
  const canLogIn = login === undefined || tables.users.has(login);
  return tables.enabled || (staysEnabled && canLogIn) ? withAuthEnabled(tables) : tables;
}

export function findClashes(
  applications: readonly ClientApplication[],
  current: AuthTables,
  after: AuthTables,
): string[] {
  if (!current.enabled) return [];
  return applications.flatMap(({ name, hasCN }) => {
    const lost = findLostAccess(name, current, after).filter((each) => each !== 'password' || !hasCN);
    if (lost.length === 0) return [];
    return [`${name}: the snapshot replaces its ${lost.join(' and ')}`];
  });
}

/** Whether the agents and the coordinator, who log in as `user`, would be locked out of the restored data. */
export function locksOutAgents({ enabled, users }: AuthSettings, user: string | undefined): boolean {
  if (user === undefined || !enabled) return false;
  return !users.some(({ name, roles }) => name === user && roles.includes('root'));
}

/**
 * Only the running cluster has that user's password hash, so this refuses only if its users cannot be read.
 *
 * @param hasForceOption false for a command that has no `--force` of its own
 */
export function requireLoginUser(
  settings: AuthSettings,
  user: string | undefined,
  hasForceOption = true,
): void {
  if (!locksOutAgents(settings, user)) return;
  const command = hasForceOption
    ? rerunCommandWithFlag('--force')
    : `${coordinator()} restore SNAPSHOT --force`;
  throw new Failure({
    exit: 'refused',
    what: `the snapshot has authentication enabled but no user ${user} with the root role`,
    ...loginUserMissingAdvice(),
    next: `choose a newer snapshot: ${coordinator()} snapshot list\nor: ${command}   # restores with authentication disabled, until you run auth enable`,
  });
}

export function authRisks(facts: AuthFacts, review: AuthReview, etcd: EtcdVersion): Risk[] {
  const { live } = facts;
  if (live === undefined) return [];
  const { source, after, problem, clashes } = review;
  const risks: Risk[] = [];
  if (problem !== undefined && live.enabled)
    risks.push({
      what: `${after.enabled ? "the snapshot's passwords and permissions would return" : 'authentication would be disabled'}: ${problem}`,
      next: 'correct that error',
    });
  if (after.enabled && !live.enabled && divergesWithAuth(etcd))
    risks.push({
      what: authDivergenceWarning(etcd),
      ...refusalAdvice.upgradeForAuth({ version: authFixedIn(etcd)! }),
    });
  const lockedOut = findNewlyLockedOut(facts, after);
  const canGrantNow = source === 'both' && lockedOut.every(({ lacks }) => lacks === 'user');
  const withoutUsers =
    source === 'requested'
      ? 'to keep the current users, omit --restore-users'
      : `to restore only an application's keys instead, and no users: ${coordinator()} data restore PREFIX --from SNAPSHOT`;
  const next = canGrantNow ? `${coordinator()} auth enable   # creates their users` : withoutUsers;
  for (const client of lockedOut)
    risks.push({ what: `an application would lose access: ${describeLockedOutClient(client)}`, next });
  for (const clash of clashes)
    risks.push({
      what: `an application may lose access: ${clash}`,
      next: 'give that application a user and roles with names that the snapshot does not use',
    });
  return risks;
}

/** The line of the plan that says where the users come from. There is none if the snapshot needs no edit. */
export function describeUsers({ source, isEdited, after }: AuthReview): string[] {
  if (!isEdited) return [];
  const state = `authentication ${after.enabled ? 'is enabled' : 'is disabled'}`;
  if (source === 'current')
    return [
      `${state}, and users, passwords and permissions keep their current values`,
      `to restore those too: ${rerunCommandWithFlag('--restore-users')}`,
    ];
  return [source === 'both' ? `${state}, and this cluster's users are added to the snapshot's` : state];
}

export function authWarnings(facts: AuthFacts, review: AuthReview, etcd: EtcdVersion): Warning[] {
  const { source, before, after, problem } = review;
  const changes =
    before === undefined
      ? [
          `authentication is ${after.enabled ? 'enabled' : 'disabled'}; the cluster's current setting could not be read for comparison`,
        ]
      : source === 'current'
        ? []
        : authChanges(before, after);
  if (after.enabled && (source === 'requested' || source === 'fallback'))
    changes.push(
      `users, passwords and permissions revert to those in the snapshot${source === 'fallback' ? ', except those that certs client created' : ''}`,
    );
  // With a quorum, these are risks.
  if (facts.live === undefined)
    // The restore recreates the users that the coordinator manages.
    for (const client of findNewlyLockedOut(
      {
        ...facts,
        applications: facts.applications.filter(({ isManaged }) => !isManaged || source !== 'fallback'),
      },
      after,
    ))
      changes.push(`an application has no access: ${describeLockedOutClient(client)}`);
  const reason = source === 'fallback' ? 'emergency' : 'requested';
  return [
    ...(problem === undefined ? [] : [warning('unknown', `cannot keep the current users: ${problem}`)]),
    ...changes.map((change) => warning(reason, `after the restore, ${change}`)),
    ...(after.enabled && divergesWithAuth(etcd) ? [warning('existing', authDivergenceWarning(etcd))] : []),
  ];
}

/** The record with which `status` reports what the restore has changed without being asked. Undefined keeps the stored one. */
export function authRecordAfter(
  { stored }: AuthFacts,
  { source, before, after }: AuthReview,
): AuthRecord | undefined {
  if (source === 'fallback') {
    const known = before ?? (after.enabled ? { enabled: true } : undefined);
    return known && unconfirmedAuth(known);
  }
  return stored?.unconfirmed && source !== 'requested' ? undefined : { enabled: after.enabled };
}

export function unconfirmedAuth({ enabled, users }: KnownAuthSettings): AuthRecord {
  return {
    enabled,
    users: users?.map(({ name, roles }) => ({ name, roles: [...roles] })),
    unconfirmed: true,
  };
}

function findNewlyLockedOut({ live, applications }: AuthFacts, after: AuthSettings): LockedOutClient[] {
  if (!after.enabled) return [];
  const already = live?.enabled ? findLockedOutClients(applications, live) : [];
  return findLockedOutClients(applications, {
    ...after,
    needsPasswords: live?.needsPasswords ?? false,
  }).filter(({ application }) => !already.some((each) => each.application === application));
}
