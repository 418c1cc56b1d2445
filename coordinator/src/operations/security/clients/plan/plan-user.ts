/** Plans what `certs client` does about the application's etcd user. */
import { suggestedApplyCommand } from '../../../../base/advice/apply-commands.js';
import {
  coordinator,
  rerunCommand,
  rerunCommandWithArgument,
} from '../../../../base/advice/suggested-commands.js';
import { refuseHarm, type Warning, warning } from '../../../../base/advice/warning.js';
import { Failure } from '../../../../base/failure.js';
import type { EtcdAuthState } from '../../../../cluster/auth/auth-state.js';
import type { UserUpdate } from '../../../../cluster/auth/managed-users.js';
import { ownerOf, prefixesOf } from '../../../../cluster/auth/plan/users.js';
import {
  disconnectOverride,
  findConflictsOfChange,
  guardPatroniConflicts,
  stepsAfterChange,
} from '../../../../cluster/patroni/plan/conflicts.js';
import type { PatroniObservation } from '../../../../cluster/patroni/plan/facts.js';
import { defaultPatroniPrefix, scopePrefixOf } from '../../../../cluster/patroni/plan/patronictl.js';
import type { ApplicationUser } from '../../../../store/ca/application-users.js';
import type { Grant } from '../../../../store/state/records.js';
import { type ClientApplication, logsInWithPassword, prefixOptions, redirectionOf } from './access.js';
import {
  checkSharedPrefixes,
  defaultGrant,
  isCovered,
  refuseSharedDefault,
  reservedNameProblem,
  validatePrefixes,
} from './grants.js';

export interface UserRequest {
  readonly prefixes?: readonly string[];
  readonly newPassword?: boolean;
  readonly disconnectClients?: boolean;
}

export interface UserFacts {
  /** Undefined if etcd cannot be read. */
  readonly access: EtcdAuthState | undefined;
  /** What etcd grants the application now, if the coordinator has completed its user. */
  readonly granted?: Grant | undefined;
  /** Whether the state directory says that authentication is enabled. */
  readonly isExpected: boolean;
  readonly isBootstrapped: boolean;
  readonly users: readonly ApplicationUser[];
  /** Whether the application has a certificate that is not revoked. */
  readonly isRenewal: boolean;
  readonly memberNames: readonly string[];
  /** Collected only if authentication is enabled. */
  readonly patroni: PatroniObservation | undefined;
}

export type UserPlan =
  /** `grant` is to be recorded. */
  | {
      readonly kind: 'disabled' | 'unreachable';
      readonly grant: Grant | undefined;
      readonly isDefault?: true;
    }
  /** `roles` is undefined if no user has the application's name. */
  | { readonly kind: 'manual'; readonly roles: readonly string[] | undefined }
  | ManagedUserPlan;

export interface ManagedUserPlan {
  readonly kind: 'managed';
  readonly grant: Grant;
  readonly isDefault: true | undefined;
  readonly update: Required<UserUpdate>;
  readonly warnings: readonly Warning[];
  readonly patroniSteps: readonly string[];
}

export function planUser(application: ClientApplication, request: UserRequest, facts: UserFacts): UserPlan {
  const { name } = application;
  const { access, isExpected, isRenewal } = facts;
  const { prefixes = [], newPassword = false } = request;
  validatePrefixes(prefixes);
  const given = prefixes.length === 0 ? undefined : [...new Set(prefixes)];
  if (!(access?.enabled ?? isExpected)) {
    if (newPassword) throw refusal('--new-password requires authentication', `${coordinator()} auth enable`);
    return { kind: 'disabled', grant: given };
  }
  // Otherwise, the certificate would work between the start of etcd and the enabling of authentication.
  if (!facts.isBootstrapped)
    throw refusal(
      'the topology sets authentication: true, so the cluster must exist before its applications',
      `${suggestedApplyCommand()}\n${rerunCommand()}`,
    );
  const owner = access && ownerOf(name, access);
  const reserved = reservedNameProblem(name, facts.memberNames);
  // A certificate that has this access already must stay renewable.
  if (reserved !== undefined && (!isRenewal || owner === 'none'))
    throw refusal(
      `cannot issue a certificate for this name: ${reserved}`,
      rerunCommandWithArgument(name, `${name}-app`),
    );
  if (newPassword && !logsInWithPassword(application))
    throw refusal(
      `${name} logs in with its certificate, and uses no password`,
      `to replace its key: ${coordinator()} certs revoke ${name}`,
    );
  if (access === undefined) return planUnreachable(application, given, facts);
  if (given === undefined && owner === 'none' && mayUseOtherLogin(application, facts))
    return { kind: 'manual', roles: undefined };
  if (owner !== 'operator')
    return planManagedUser(application, { ...request, given }, facts, owner === 'none');
  if (given !== undefined || newPassword)
    throw refusal(
      `the etcd user ${name} was created by hand, so the coordinator does not change it`,
      `use another application name, or change that user with etcdctl: eval "$(${coordinator()} env)"`,
    );
  return { kind: 'manual', roles: access.users.find((user) => user.name === name)?.roles ?? [] };
}

/** A new application's grant is recorded, so that `auth enable` and `auth status` know it too. */
function planUnreachable(
  application: ClientApplication,
  given: readonly string[] | undefined,
  facts: UserFacts,
): UserPlan {
  const { name, program } = application;
  if (given !== undefined || facts.isRenewal || facts.users.some(({ username }) => username === name))
    return { kind: 'unreachable', grant: given };
  const grant = defaultGrant(name, program);
  refuseSharedDefault(name, prefixesOf(grant), claimsOfOthers(application, facts));
  return { kind: 'unreachable', grant, isDefault: true };
}

/** An adopted Patroni can log in under another name than its certificate has. A guessed login would lock it out. */
function mayUseOtherLogin(
  { name, program }: ClientApplication,
  { isRenewal, users, patroni }: UserFacts,
): boolean {
  if (program !== 'patroni' || !isRenewal || users.some(({ username }) => username === name)) return false;
  const managed = users.flatMap(({ grant }) => prefixesOf(grant));
  const others = (patroni?.search.clusters ?? []).filter(({ prefix }) => !isCovered(prefix, managed));
  return (
    others.length > 0 && !others.some(({ prefix }) => scopePrefixOf(prefix) === defaultPatroniPrefix(name))
  );
}

function planManagedUser(
  application: ClientApplication,
  request: UserRequest & { readonly given: readonly string[] | undefined },
  facts: UserFacts,
  isNew: boolean,
): ManagedUserPlan {
  const { name } = application;
  const { given, newPassword = false, disconnectClients = false } = request;
  const recorded = facts.users.find(({ username }) => username === name);
  const chosen = given ?? (recorded?.isDefault ? undefined : (recorded?.grant ?? facts.granted));
  const grant = chosen ?? defaultGrant(name, application.program);
  const isChanged = JSON.stringify(grant) !== JSON.stringify(recorded?.grant);
  const claims = claimsOfOthers(application, facts);
  const isAssumed =
    chosen === undefined ? isChanged || isNew : given === undefined && recorded?.isRevoked === true;
  if (isAssumed) refuseSharedDefault(name, prefixesOf(grant), claims);
  const usesPassword = logsInWithPassword(application);
  const isPasswordInUse = usesPassword && facts.granted !== undefined && !recorded?.isRevoked;
  const update = {
    setsPassword: newPassword || (recorded?.password === undefined && !isPasswordInUse),
    revokesOtherPrefixes: given !== undefined || (recorded !== undefined && isChanged),
    revokesRoot:
      grant !== 'root' &&
      ((recorded?.grant ?? facts.granted) === 'root' || application.program === 'kube-apiserver'),
  };
  const inUse = prefixesOf(facts.granted ?? []);
  const withdrawn =
    grant === 'root' || !update.revokesOtherPrefixes
      ? []
      : inUse.filter((prefix) => !isCovered(prefix, grant));
  const conflicts = patroniConflicts(facts, {
    mayAddUser: isNew || isChanged || update.setsPassword,
    changesPasswordOf: usesPassword && update.setsPassword ? inUse : [],
  });
  const warnings = [
    ...checkSharedPrefixes(given ?? [], claims),
    ...checkWithdrawal(
      application,
      { withdrawn, grant, isGiven: given !== undefined },
      facts,
      disconnectClients,
    ),
    ...guardPatroniConflicts(conflicts, disconnectClients, { redirection: redirectionOf(application) }),
  ];
  const extra = update.revokesOtherPrefixes
    ? []
    : inUse.filter((prefix) => !isCovered(prefix, prefixesOf(grant)));
  if (extra.length > 0 && grant !== 'root')
    warnings.push(
      warning(
        'existing',
        `its role in etcd also grants ${extra.join(', ')}; --prefix replaces all its prefixes`,
      ),
    );
  if (application.program === 'kube-apiserver' && given !== undefined)
    warnings.push(
      warning(
        'requested',
        'without the root role, kube-apiserver cannot compact; set etcd.autoCompactionRetention',
      ),
    );
  return {
    kind: 'managed',
    grant,
    isDefault: chosen === undefined || undefined,
    update,
    warnings,
    patroniSteps: stepsAfterChange(conflicts),
  };
}

function claimsOfOthers({ name, program }: ClientApplication, { users, patroni }: UserFacts) {
  const granted = users
    .filter(({ username, isRevoked }) => username !== name && !isRevoked)
    .flatMap(({ username, grant }) => prefixesOf(grant).map((prefix) => ({ owner: username, prefix })));
  const running = program === 'patroni' ? [] : (patroni?.search.clusters ?? []);
  return [...granted, ...running.map(({ prefix }) => ({ owner: 'a running Patroni', prefix }))];
}

function checkWithdrawal(
  application: ClientApplication,
  {
    withdrawn,
    grant,
    isGiven,
  }: { readonly withdrawn: readonly string[]; readonly grant: Grant; readonly isGiven: boolean },
  { patroni }: UserFacts,
  disconnectClients: boolean,
): Warning[] {
  if (withdrawn.length === 0) return [];
  const keep = (prefixes: readonly string[]): string =>
    `${rerunCommand()}${prefixOptions([...(isGiven ? [] : prefixesOf(grant)), ...prefixes])}${redirectionOf(application)}`;
  const lost = (logsInWithPassword(application) ? (patroni?.search.clusters ?? []) : [])
    .map(({ prefix }) => scopePrefixOf(prefix))
    .filter((prefix) => isCovered(prefix, withdrawn) && !isCovered(prefix, prefixesOf(grant)));
  if (lost.length === 0)
    return [
      warning(
        'requested',
        `${application.name} loses access to ${withdrawn.join(', ')}; to keep it: ${keep(withdrawn)}`,
      ),
    ];
  const harm = {
    what: `a running Patroni would lose access to ${lost.join(', ')}, and demote its primary`,
    next: keep(lost),
  };
  return [refuseHarm(harm, disconnectOverride(disconnectClients, 'withdraws the access anyway'))];
}

/** Only these conflicts concern a change of users. `status` and `check` report the others. */
function patroniConflicts(
  { patroni }: UserFacts,
  change: { readonly mayAddUser: boolean; readonly changesPasswordOf: readonly string[] },
) {
  if (patroni === undefined || !change.mayAddUser) return [];
  return findConflictsOfChange(patroni.search, {
    before: patroni.etcd,
    after: patroni.etcd,
    ...change,
  }).filter(({ id }) => id === 'changedPassword' || id === 'staleJwt');
}

function refusal(what: string, next: string): Failure {
  return new Failure({ exit: 'refused', what, next });
}
