/** Determines which applications can use etcd while authentication is enabled. Performs no I/O. */
import { readCertificate } from '@etcd-agent/pki';
import type { LockedOutApplication } from '../../../../base/advice/refusals.js';
import type { EtcdAuthState } from '../../../../cluster/auth/auth-state.js';
import type { IssuedCertificate } from '../../../../store/ca/ledger/issued-certificates.js';
import { type ClientProgram, clientPrograms } from './settings.js';

export interface ClientApplication {
  /** The application name, which is also its etcd user name. */
  readonly name: string;
  /** Whether etcd gets a common name from the certificate. If not, the application must log in with a password. */
  readonly hasCN: boolean;
  readonly program: ClientProgram | undefined;
}

export interface LockedOutClient extends LockedOutApplication {
  readonly application: string;
}

/** Returns the applications that need an etcd user. Prometheus is excluded because it only scrapes metrics. */
export function applicationsNeedingUsers(
  issued: readonly IssuedCertificate[],
  clientCertificates?: 'require' | 'ignore',
): ClientApplication[] {
  return issued
    .filter(({ program }) => program !== 'prometheus')
    .map(({ name, certificate, program }) => ({
      name,
      hasCN: clientCertificates === undefined && readCertificate(certificate).subject.CN !== '',
      program: program ?? clientPrograms.find((each) => each === name),
    }));
}

export function findLockedOutClients(
  applications: readonly ClientApplication[],
  { users, needsPasswords }: EtcdAuthState,
): LockedOutClient[] {
  return applications.flatMap((application) => {
    const { name, hasCN, program } = application;
    const lacks = missing(application, users.find((user) => user.name === name)?.roles);
    if (lacks === undefined) return [];
    return [{ application: name, user: name, program, lacks, needsPassword: needsPasswords || !hasCN }];
  });
}

function missing(
  { name, hasCN, program }: ClientApplication,
  roles: readonly string[] | undefined,
): LockedOutApplication['lacks'] | undefined {
  if (program === (hasCN ? 'patroni' : 'kube-apiserver')) return 'certificate';
  // Never report the root user as missing, because `auth enable` creates it.
  if (name === 'root') return undefined;
  if (roles === undefined) return 'user';
  const suffices = program === 'kube-apiserver' ? roles.includes('root') : roles.length > 0;
  return suffices ? undefined : 'role';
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
