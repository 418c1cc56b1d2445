/** Combines and encodes the authentication buckets of a snapshot. Users and roles are copied as etcd stored them. */
import { type AuthTables, rolesOfUser } from '../disk/stored-auth.js';
import { encodeMessage, ProtobufMessage } from '../protobuf.js';
import type { NewBoltEntry } from './append-entries.js';

const root = 'root';
/** An `authpb.UserAddOptions` message with `no_password` set. */
const noPassword = encodeMessage(1n);

/** Adds the users and roles of `added` whose names are not taken. */
export function withAddedUsers(tables: AuthTables, added: Omit<AuthTables, 'enabled'>): AuthTables {
  return {
    enabled: tables.enabled,
    // etcd rejects a JWT with a lower revision, so tokens from both sides expire.
    revision: tables.revision + added.revision + 1n,
    users: new Map([...added.users, ...tables.users]),
    roles: new Map([...added.roles, ...tables.roles]),
  };
}

/** Also gives the user root the role root, as etcd requires. A new root user has no password. */
export function withAuthEnabled(tables: AuthTables): AuthTables {
  const user = tables.users.get(root);
  const isAdministrator = user !== undefined && rolesOfUser(user).includes(root);
  return {
    enabled: true,
    revision: tables.revision + 1n,
    users: isAdministrator ? tables.users : new Map(tables.users).set(root, rootUser(user)),
    roles: tables.roles.has(root) ? tables.roles : new Map(tables.roles).set(root, encodeMessage(root)),
  };
}

/** Whether the two differ in anything but the revision. */
export function authTablesDiffer(left: AuthTables, right: AuthTables): boolean {
  return (
    left.enabled !== right.enabled ||
    recordsDiffer(left.users, right.users) ||
    recordsDiffer(left.roles, right.roles)
  );
}

/** Names what a user has in `before` but lacks in `after`. Permissions are compared by whole roles. */
export function findLostAccess(
  name: string,
  before: AuthTables,
  after: AuthTables,
): ('password' | 'permissions')[] {
  const old = before.users.get(name);
  const user = after.users.get(name);
  if (old === undefined || user === undefined) return [];
  const roles = rolesOfUser(user);
  const keepsRole = (role: string): boolean =>
    roles.includes(role) && isEqual(before.roles.get(role), after.roles.get(role));
  const lost: ('password' | 'permissions')[] = [];
  if (!isEqual(new ProtobufMessage(old).bytes(2), new ProtobufMessage(user).bytes(2))) lost.push('password');
  if (!roles.includes(root) && !rolesOfUser(old).every(keepsRole)) lost.push('permissions');
  return lost;
}

export function encodeAuthBuckets({
  enabled,
  revision,
  users,
  roles,
}: AuthTables): Map<string, NewBoltEntry[]> {
  const revisionBytes = Buffer.alloc(8);
  revisionBytes.writeBigUInt64BE(revision);
  const settings = new Map([
    ['authEnabled', Uint8Array.of(enabled ? 1 : 0)],
    ['authRevision', revisionBytes],
  ]);
  return new Map([
    ['auth', sortedEntries(settings)],
    ['authRoles', sortedEntries(roles)],
    ['authUsers', sortedEntries(users)],
  ]);
}

/** The role root includes every other role. etcd looks for it by a binary search, which one role always satisfies. */
function rootUser(existing: Uint8Array | undefined): Uint8Array {
  const password = existing === undefined ? undefined : new ProtobufMessage(existing).bytes(2);
  if (password === undefined || password.length === 0)
    return encodeMessage(root, undefined, root, noPassword);
  return encodeMessage(root, password, root);
}

function sortedEntries(records: ReadonlyMap<string, Uint8Array>): NewBoltEntry[] {
  return [...records]
    .map(([name, value]) => ({ key: Buffer.from(name, 'latin1'), value }))
    .sort((a, b) => Buffer.compare(a.key, b.key));
}

function recordsDiffer(left: AuthTables['users'], right: AuthTables['users']): boolean {
  return left.size !== right.size || [...left].some(([name, record]) => !isEqual(record, right.get(name)));
}

function isEqual(left: Uint8Array = new Uint8Array(), right: Uint8Array = new Uint8Array()): boolean {
  return Buffer.compare(left, right) === 0;
}
