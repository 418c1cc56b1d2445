/** Brings the etcd users of all applications in line with the state directory. */
import type { EtcdAuthClient } from '@etcd-agent/etcd';
import { confirmAuth, readAuthRecord } from '../../../cluster/auth/auth-drift.js';
import { type EtcdAuthState, readAuthState, tryWithAuthClient } from '../../../cluster/auth/auth-state.js';
import { ensureUser, loginOf, removeUser } from '../../../cluster/auth/managed-users.js';
import { ownerOf, rolesOf } from '../../../cluster/auth/plan/users.js';
import { searchPatroni } from '../../../cluster/patroni/observe-patroni.js';
import { describeConflict, findConflictsOfChange } from '../../../cluster/patroni/plan/conflicts.js';
import { etcdSetupOf } from '../../../cluster/patroni/plan/facts.js';
import { type Cluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import {
  generatePassword,
  readApplicationUsers,
  saveApplicationUser,
} from '../../../store/ca/application-users.js';
import { readLogin } from '../../../store/ca/etcd-login-file.js';
import { readIssuedCertificates, validCertificates } from '../../../store/ca/ledger/issued-certificates.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import { applicationsOf, type ClientApplication, findLockedOutClients } from './plan/access.js';
import { findGrantedApplications, type GrantedApplication } from './plan/plan-missing-users.js';

/** Returns the applications that have a valid certificate. */
export async function readClientApplications({ state, topology }: Cluster): Promise<ClientApplication[]> {
  const issued = validCertificates(await readIssuedCertificates(state), new Date());
  return applicationsOf(issued, await readApplicationUsers(state), topology.etcd.clientCertificates);
}

/**
 * Gives the applications exactly these grants, and deletes the users of revoked ones.
 *
 * @param isRestored whether a restore may have brought back older passwords
 */
export async function syncUsers(
  client: EtcdAuthClient,
  state: StateDir,
  applications: readonly GrantedApplication[],
  isRestored: boolean,
): Promise<void> {
  const current = await readAuthState(client);
  const recorded = await readApplicationUsers(state);
  const revoked = recorded.filter(
    ({ username, isRevoked }) => isRevoked && !applications.some(({ name }) => name === username),
  );
  for (const { username } of revoked) await removeUser(client, current, username);
  for (const { name: username, grant, program } of applications) {
    const record = recorded.find((user) => user.username === username);
    const known = record?.password;
    const user = { username, password: known ?? generatePassword(), grant };
    // Setting the same password again would invalidate the tokens of a running application.
    const mayDiffer = isRestored && ownerOf(username, current) === 'coordinator';
    const setsPassword =
      known === undefined || (mayDiffer && !(current.enabled && (await client.acceptsLogin(loginOf(user)))));
    const revokesRoot = program === 'kube-apiserver' && grant !== 'root';
    await ensureUser(client, current, user, { setsPassword, revokesOtherPrefixes: true, revokesRoot });
    // The record comes last, so that an interrupted `auth enable` still stops for the delivery of the password.
    if (known === undefined) await saveApplicationUser(state, { ...user, isDefault: record?.isDefault });
  }
}

/** Forgets the password and deletes the user. Returns why the user remains, if it does. */
export async function revokeUser(cluster: Cluster, name: string): Promise<string | undefined> {
  const { state, topology } = cluster;
  const record = await readClusterRecord(state);
  const recorded = (await readApplicationUsers(state)).find(({ username }) => username === name);
  await saveApplicationUser(state, {
    grant: [],
    ...recorded,
    username: name,
    password: undefined,
    isRevoked: true,
  });
  const etcd = etcdSetupOf(topology, { versions: [], authentication: 'enabled' });
  const conflict = etcd.usesJwt
    ? findConflictsOfChange(await searchPatroni(cluster), {
        before: etcd,
        after: etcd,
        mayAddUser: true,
      }).find(({ id, severity }) => id === 'staleJwt' && severity === 'blocks')
    : undefined;
  if (conflict !== undefined) return describeConflict(conflict);
  const isDeleted = await tryWithAuthClient(cluster, record, async (client) => {
    await removeUser(client, await readAuthState(client), name);
    return true;
  });
  return isDeleted ? undefined : 'etcd is unreachable';
}

/** Recreates the users that a new or restored database lacks. */
export async function syncManagedUsers(client: EtcdAuthClient, cluster: Cluster): Promise<void> {
  const applications = (await readClientApplications(cluster)).filter(({ isManaged }) => isManaged);
  const access = await readAuthState(client);
  await syncUsers(client, cluster.state, findGrantedApplications({ access, applications }, []), true);
}

/**
 * Repeats the coordinator's own changes after a restore that could not keep the current users. If the topology enables
 * authentication and no user was created by hand, nothing remains for the operator to confirm. After a failure, `status`
 * asks for `auth enable`, which does the same.
 */
export async function reapplyUsersAfterRestore(cluster: Cluster, record: ClusterRecord): Promise<void> {
  const { state, topology } = cluster;
  const before = await readAuthRecord(state);
  if (before?.unconfirmed !== true || !before.enabled) return;
  const access = await tryWithAuthClient(cluster, record, async (client) => {
    await syncManagedUsers(client, cluster);
    return readAuthState(client);
  });
  if (access?.enabled !== true || topology.authentication !== true || before.users !== undefined) return;
  if (await hasOnlyManagedUsers(cluster, access)) await confirmAuth(state, true);
}

async function hasOnlyManagedUsers(cluster: Cluster, access: EtcdAuthState): Promise<boolean> {
  const applications = await readClientApplications(cluster);
  const administrators = ['root', (await readLogin(cluster.state))?.name];
  const isExpected = ({ name, roles }: EtcdAuthState['users'][number]): boolean => {
    const { isManaged, grant = [] } = applications.find((each) => each.name === name) ?? {};
    return isManaged
      ? roles.toSorted().join() === rolesOf(name, grant).join()
      : administrators.includes(name);
  };
  return access.users.every(isExpected) && findLockedOutClients(applications, access).length === 0;
}
