/** Finds the users that `auth enable` can create without a guess, and refuses if an application would still lose access. */
import type { RunningPatroni } from '@etcd-agent/etcd';
import { coordinator, rerunCommand } from '../../../../base/advice/suggested-commands.js';
import type { Warning } from '../../../../base/advice/warning.js';
import { Failure } from '../../../../base/failure.js';
import type { EtcdAuthState } from '../../../../cluster/auth/auth-state.js';
import { ownerOf, prefixesOf } from '../../../../cluster/auth/plan/users.js';
import {
  parsePatroniPrefix,
  patroniClientCommands,
  scopePrefixOf,
} from '../../../../cluster/patroni/plan/patronictl.js';
import type { Grant } from '../../../../store/state/records.js';
import {
  type ClientApplication,
  describeLockedOutClient,
  findLockedOutClients,
  grantAccessSteps,
  prefixOptions,
} from './access.js';
import { reissueCommand } from './deployment.js';
import { checkSharedPrefixes, defaultGrant, isCovered, reservedNameProblem } from './grants.js';

export interface AccessFacts {
  readonly access: EtcdAuthState;
  readonly applications: readonly ClientApplication[];
  readonly memberNames?: readonly string[];
}

export type GrantedApplication = ClientApplication & { readonly grant: Grant };

/** Returns the applications whose users the coordinator manages, or can create. */
export function findGrantedApplications(
  { access, applications, memberNames = [] }: AccessFacts,
  running: readonly RunningPatroni[],
): GrantedApplication[] {
  return applications.flatMap((application) => {
    const { name } = application;
    if (ownerOf(name, access) === 'operator' || reservedNameProblem(name, memberNames)) return [];
    const grant = application.grant ?? evidentGrant(application, running);
    return grant === undefined ? [] : [{ ...application, grant }];
  });
}

function evidentGrant(
  { name, program }: ClientApplication,
  running: readonly RunningPatroni[],
): Grant | undefined {
  if (program === 'kube-apiserver' || program === 'prometheus') return defaultGrant(name, program);
  const own = running.filter(({ prefix }) => parsePatroniPrefix(prefix).scope === name);
  const prefixes = [...new Set(own.map(({ prefix }) => scopePrefixOf(prefix)))];
  // Two namespaces can have a scope of this name.
  return prefixes.length === 1 ? prefixes : undefined;
}

/** `certs client` does not check the prefixes that it only records. */
export function checkRecordedPrefixes(granted: readonly GrantedApplication[]): Warning[] {
  const claims = granted.flatMap(({ name, grant }) =>
    prefixesOf(grant).map((prefix) => ({ owner: name, prefix })),
  );
  return granted.flatMap((application) => {
    const own = prefixesOf(application.grant);
    const withSlash = (open: string): string =>
      `${reissueCommand(application)}${prefixOptions(own.map((prefix) => (prefix === open ? `${prefix}/` : prefix)))}`;
    return checkSharedPrefixes(
      own,
      claims.filter(({ owner }) => owner !== application.name),
      withSlash,
    );
  });
}

/** Throws Failure if an application or a running Patroni has no access, even with the users of `granted`. */
export function requireAccess(
  facts: AccessFacts,
  granted: readonly GrantedApplication[],
  running: readonly RunningPatroni[],
): void {
  const { access, applications, memberNames = [] } = facts;
  const locked = findLockedOutClients(applications, access).filter(
    ({ user, lacks }) => lacks === 'certificate' || !granted.some(({ name }) => name === user),
  );
  const unserved = findUnservedPatroni(facts, granted, running);
  if (locked.length + unserved.length === 0) return;
  const misnamed = locked.filter(({ user }) => reservedNameProblem(user, memberNames) !== undefined);
  const others = locked.filter((each) => !misnamed.includes(each));
  // One certificate that no scope is named after must be the one that those clusters share.
  const [shared, ...more] = others.filter(({ program, lacks }) => program === 'patroni' && lacks === 'user');
  const suggested = new Map(shared !== undefined && more.length === 0 ? [[shared.user, unserved]] : []);
  const [cause] = gatewayWarnings(
    applications.filter(({ name }) => others.some(({ user }) => user === name)),
  );
  throw new Failure({
    exit: 'refused',
    what: `authentication ${access.enabled ? 'locks' : 'would lock'} out applications`,
    where: [
      ...others.map(describeLockedOutClient),
      ...misnamed.map(({ user }) => reservedNameProblem(user, memberNames) ?? user),
      ...unserved.map((prefix) => `Patroni cluster ${prefix}: no user may use its keys`),
    ],
    ...(cause !== undefined && { cause }),
    next: [
      ...grantAccessSteps(others, facts, suggested),
      ...misnamed.map(
        ({ user }) =>
          `give ${user} a certificate with another name, then: ${coordinator()} certs revoke ${user}`,
      ),
      ...(shared === undefined ? unserved.map((prefix) => servePatroniStep(prefix, applications)) : []),
      rerunCommand(),
    ].join('\n'),
  });
}

/** The permissions of a user that an operator created are not read, so any such user may be Patroni's. */
function findUnservedPatroni(
  { access, applications }: AccessFacts,
  granted: readonly GrantedApplication[],
  running: readonly RunningPatroni[],
): string[] {
  const mayServe = access.users.some(({ name, roles }) => {
    const usesCertificate = applications.some((each) => each.name === name && each.hasCN);
    const isInternal = name === 'root' || name.startsWith('etcd-agent-');
    return !isInternal && !usesCertificate && roles.length > 0 && ownerOf(name, access) === 'operator';
  });
  if (mayServe) return [];
  const prefixes = granted
    .filter(({ hasCN, program }) => !hasCN || program === 'patroni')
    .flatMap(({ grant }) => prefixesOf(grant));
  const scopes = new Set(running.map(({ prefix }) => scopePrefixOf(prefix)));
  return [...scopes].filter((prefix) => !isCovered(prefix, prefixes));
}

function servePatroniStep(prefix: string, applications: readonly ClientApplication[]): string {
  const named = applications.find(({ name }) => name === parsePatroniPrefix(prefix).scope);
  const command =
    named === undefined
      ? patroniClientCommands([prefix]).join()
      : `${reissueCommand(named)} --for patroni${prefixOptions([prefix])}`;
  return `${command}   # deploy it before you continue`;
}

/** Only the operator knows whether these applications use gRPC. */
export function gatewayWarnings(applications: readonly ClientApplication[]): string[] {
  const names = applications
    .filter(({ hasCN, program }) => hasCN && program === undefined)
    .map(({ name }) => name);
  if (names.length === 0) return [];
  return [
    `the certificates of ${names.join(', ')} have a common name, so etcd's JSON gateway will answer them with HTTP 400; if one belongs to a gateway client such as Patroni or APISIX, first give it a certificate from: ${coordinator()} certs client NAME --no-cn`,
  ];
}
