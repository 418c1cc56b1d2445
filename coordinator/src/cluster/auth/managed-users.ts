/** Creates, updates and deletes the etcd users of applications. Every function is safe to repeat after an interruption. */
import type { EtcdAuthClient, Login } from '@etcd-agent/etcd';
import { readCertificate } from '@etcd-agent/pki';
import { probeTls } from '@etcd-agent/platform';
import { readAdminCredentials } from '../../store/ca/authority.js';
import type { Grant } from '../../store/state/records.js';
import { urlHost, urlPort } from '../../store/topology/addresses.js';
import type { Cluster } from '../record/open-cluster.js';
import type { EtcdAuthState } from './auth-state.js';
import { managedRoleOf, ownerOf, prefixesOf, rolesOf } from './plan/users.js';

export interface DesiredUser {
  readonly username: string;
  readonly password: string;
  readonly grant: Grant;
}

/** By default, an existing user only gains what it lacks. */
export interface UserUpdate {
  readonly setsPassword?: boolean;
  readonly revokesOtherPrefixes?: boolean;
  readonly revokesRoot?: boolean;
}

/** Leaves a user that an operator created as it is. `current` is the state before the call. */
export async function ensureUser(
  client: EtcdAuthClient,
  current: EtcdAuthState,
  user: DesiredUser,
  { setsPassword = false, revokesOtherPrefixes = false, revokesRoot = false }: UserUpdate = {},
): Promise<void> {
  const { username, grant } = user;
  const owner = ownerOf(username, current);
  if (owner === 'operator') return;
  const role = managedRoleOf(username);
  await client.ensureRole(role, prefixesOf(grant), revokesOtherPrefixes || owner === 'none');
  // etcd can never give a password to a user that was created without one, so every user has one.
  if (owner === 'none') await client.addUser(loginOf(user));
  else if (setsPassword) await client.changePassword(loginOf(user));
  const roles = current.users.find(({ name }) => name === username)?.roles ?? [];
  for (const needed of rolesOf(username, grant))
    if (!roles.includes(needed)) await client.grantRole(username, needed);
  if (revokesRoot && roles.includes('root')) await client.revokeRole(username, 'root');
}

/** Leaves a user that an operator created as it is. */
export async function removeUser(
  client: EtcdAuthClient,
  current: EtcdAuthState,
  name: string,
): Promise<void> {
  if (ownerOf(name, current) === 'coordinator') await client.deleteUser(name);
  if (current.roles.includes(managedRoleOf(name))) await client.deleteRole(managedRoleOf(name));
}

/** Returns undefined unless the user exists, and has the coordinator's role. */
export async function readGrant(
  client: EtcdAuthClient,
  { users }: EtcdAuthState,
  name: string,
): Promise<Grant | undefined> {
  const roles = users.find((user) => user.name === name)?.roles ?? [];
  if (!roles.includes(managedRoleOf(name))) return undefined;
  const prefixes = await client.grantedPrefixes(managedRoleOf(name));
  return prefixes.length === 0 && roles.includes('root') ? 'root' : prefixes;
}

export function loginOf({ username, password }: DesiredUser): Login {
  return { name: username, password: () => password };
}

/**
 * Returns the common names of the members' server certificates. etcd's JSON gateway runs a request without a login as
 * the user of that name. Only an adopted member can have another name than the topology gives it.
 */
export async function readMemberNames({ state, topology, nodeAddresses }: Cluster): Promise<string[]> {
  const { CN } = topology.pkiSettings.leaf;
  if (topology.pki.adopted?.keepCertificates !== true) return [CN];
  const credentials = await readAdminCredentials(state);
  const served = await Promise.all(
    nodeAddresses.map(({ clientURL }) => probeTls(urlHost(clientURL), urlPort(clientURL), credentials)),
  );
  // A member that is down probably has a certificate like the others, or one that is named after its host.
  const names = served.flatMap(({ certificate }, at) =>
    certificate === undefined
      ? nodeAddresses.slice(at, at + 1).flatMap(({ name, address }) => [name, address])
      : [readCertificate(certificate).subject.CN],
  );
  return [CN, ...names];
}
