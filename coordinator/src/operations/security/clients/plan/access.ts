/** Determines which applications can use etcd while authentication is enabled. Performs no I/O. */
import { readCertificate } from '@etcd-agent/pki';
import { shellQuote } from '../../../../base/advice/shell-quote.js';
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import type { EtcdAuthState } from '../../../../cluster/auth/auth-state.js';
import { ownerOf } from '../../../../cluster/auth/plan/users.js';
import type { ApplicationUser } from '../../../../store/ca/application-users.js';
import type { IssuedCertificate } from '../../../../store/ca/ledger/issued-certificates.js';
import type { Grant } from '../../../../store/state/records.js';
import { reissueCommand } from './deployment.js';
import { prefixPlaceholder } from './grants.js';
import { type ClientProgram, clientPrograms } from './settings.js';

export interface ClientApplication {
  /** The application name, which is also its etcd user name. */
  readonly name: string;
  /** Whether etcd gets a common name from the certificate. If not, the application must log in with a password. */
  readonly hasCN: boolean;
  readonly program: ClientProgram | undefined;
  readonly keyElsewhere?: true | undefined;
  /** The recorded grant, if there is one. */
  readonly grant?: Grant | undefined;
  /** Whether the state directory has its user's password. */
  readonly isManaged?: boolean;
}

export interface LockedOutClient {
  readonly application: string;
  readonly user: string;
  readonly program: ClientProgram | undefined;
  readonly lacks: 'user' | 'role' | 'certificate';
  readonly needsPassword: boolean;
}

export function applicationsOf(
  issued: readonly IssuedCertificate[],
  users: readonly ApplicationUser[],
  clientCertificates?: 'require' | 'ignore',
): ClientApplication[] {
  return issued.map(({ name, certificate, program, keyElsewhere }) => {
    const user = users.find(({ username }) => username === name);
    return {
      name,
      hasCN: clientCertificates === undefined && readCertificate(certificate).subject.CN !== '',
      program: programOf(name, program),
      keyElsewhere,
      grant: user?.grant,
      isManaged: user?.password !== undefined,
    };
  });
}

/** An application that is named after a program needs no `--for`. */
export function programOf(name: string, given: ClientProgram | undefined): ClientProgram | undefined {
  return given ?? clientPrograms.find((each) => each === name);
}

/** kube-apiserver cannot send a password, and Prometheus only scrapes metrics. */
export function logsInWithPassword({
  hasCN,
  program,
}: Pick<ClientApplication, 'hasCN' | 'program'>): boolean {
  return program === 'patroni' || (!hasCN && program === undefined);
}

export function findLockedOutClients(
  applications: readonly ClientApplication[],
  { users, needsPasswords }: Pick<EtcdAuthState, 'users' | 'needsPasswords'>,
): LockedOutClient[] {
  return applications.flatMap((application) => {
    const { name, hasCN, program } = application;
    const lacks = missing(application, users.find((user) => user.name === name)?.roles);
    if (lacks === undefined) return [];
    return [{ application: name, user: name, program, lacks, needsPassword: needsPasswords || !hasCN }];
  });
}

function missing(
  { name, hasCN, program, grant }: ClientApplication,
  roles: readonly string[] | undefined,
): LockedOutClient['lacks'] | undefined {
  if (program === (hasCN ? 'patroni' : 'kube-apiserver')) return 'certificate';
  // `auth enable` creates the root user, and metrics need none.
  if (name === 'root' || program === 'prometheus') return undefined;
  if (roles === undefined) return 'user';
  const needsRoot = program === 'kube-apiserver' && (grant ?? 'root') === 'root';
  return (needsRoot ? roles.includes('root') : roles.length > 0) ? undefined : 'role';
}

export function describeLockedOutClient({ application, user, lacks, program }: LockedOutClient): string {
  const isKubernetes = program === 'kube-apiserver';
  const reasons = {
    user: `etcd has no user ${user}`,
    role: `the user ${user} ${isKubernetes ? 'lacks the root role, which compaction requires' : 'has no role'}`,
    certificate: isKubernetes
      ? 'its certificate has no common name or etcd.clientCertificates is set, and kube-apiserver cannot send a password'
      : "its certificate has a common name, which etcd's JSON gateway rejects",
  };
  return `${application}: ${reasons[lacks]}`;
}

/**
 * Returns the commands that give the applications access. Every command prints this advice.
 *
 * @param suggested the prefixes to fill in for an application without a recorded grant
 */
export function grantAccessSteps(
  locked: readonly LockedOutClient[],
  { applications, access }: { applications: readonly ClientApplication[]; access: EtcdAuthState },
  suggested: ReadonlyMap<string, readonly string[]> = new Map(),
): string[] {
  return applications.flatMap((application) => {
    const { name, program, grant } = application;
    const lacks = locked.find(({ user }) => user === name)?.lacks;
    if (lacks === undefined) return [];
    const reissue = reissueCommand(application);
    if (lacks === 'certificate')
      return [`${reissue} ${program === 'patroni' ? '--no-cn' : '--cn'}   # deploy it before you continue`];
    if (ownerOf(name, access) === 'operator')
      return [
        `eval "$(${coordinator()} env)"; etcdctl user delete ${name}   # it was created by hand; to keep it, grant it a role instead`,
        `${reissue}${grantOptions(application, suggested.get(name))}`,
      ];
    return [grant === undefined ? `${reissue}${grantOptions(application, suggested.get(name))}` : reissue];
  });
}

function grantOptions({ program }: ClientApplication, prefixes: readonly string[] = []): string {
  if (program === 'kube-apiserver') return '';
  if (prefixes.length > 0) return prefixOptions(prefixes);
  return `${prefixPlaceholder}${program === 'patroni' ? ', such as /service/SCOPE/' : ''}`;
}

export function prefixOptions(prefixes: readonly string[]): string {
  return prefixes.map((prefix) => ` --prefix ${shellQuote(prefix)}`).join('');
}

/** Ends a repeated command, so that Patroni's section goes to the guide's file instead of the terminal. */
export function redirectionOf({ name, program }: ClientApplication): string {
  return program === 'patroni' ? ` > ${name}.yml` : '';
}
