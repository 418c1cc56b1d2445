/** Reads the authentication settings from a database or snapshot file. */
import type { AuthSettings } from '../client/auth-client.js';
import { MalformedDataError, ProtobufFieldReader } from '../protobuf.js';
import { BoltFile, type ReadAt } from './bolt.js';
import { BoltError } from './bolt-page.js';

/** The content of etcd's three authentication buckets. It includes password hashes, so it must not be logged. */
export interface AuthTables {
  readonly enabled: boolean;
  /** etcd increases it with every change to a user or role. */
  readonly revision: bigint;
  /** Maps each name, as a latin1 string, to its `authpb.User` message. */
  readonly users: ReadonlyMap<string, Uint8Array>;
  /** Maps each name, as a latin1 string, to its `authpb.Role` message. */
  readonly roles: ReadonlyMap<string, Uint8Array>;
}

/** Reads the user list and authentication status from a database file. Throws {@link BoltError} if the file is corrupt. */
export async function readStoredAuth(readAt: ReadAt): Promise<AuthSettings> {
  return authSettingsOf(await readAuthTables(readAt));
}

/** Throws {@link BoltError} if the file is corrupt. */
export async function readAuthTables(readAt: ReadAt): Promise<AuthTables> {
  const file = await BoltFile.open(readAt);
  const settings = await readBucket(file, 'auth');
  const revision = Buffer.from(settings.get('authRevision') ?? []);
  return {
    enabled: settings.get('authEnabled')?.[0] === 1,
    revision: revision.length === 8 ? revision.readBigUInt64BE() : 0n,
    users: await readBucket(file, 'authUsers'),
    roles: await readBucket(file, 'authRoles'),
  };
}

export function authSettingsOf({ enabled, users }: AuthTables): AuthSettings {
  return {
    enabled,
    users: [...users].map(([name, user]) => ({
      name: Buffer.from(name, 'latin1').toString(),
      roles: rolesOfUser(user).map((role) => Buffer.from(role, 'latin1').toString()),
    })),
  };
}

/** Decodes the roles (field 3) of an `authpb.User` message as latin1 strings. */
export function rolesOfUser(user: Uint8Array): string[] {
  const roles: string[] = [];
  try {
    for (const fields = new ProtobufFieldReader(user); fields.next();)
      if (fields.field === 3) roles.push(Buffer.from(fields.bytes()).toString('latin1'));
  } catch (error) {
    throw error instanceof MalformedDataError ? new BoltError(error.message) : error;
  }
  return roles;
}

async function readBucket(file: BoltFile, name: string): Promise<Map<string, Uint8Array>> {
  const bucket = await file.bucket(name);
  const entries = new Map<string, Uint8Array>();
  if (bucket !== undefined)
    for await (const { key, value } of file.entries(bucket))
      entries.set(Buffer.from(key).toString('latin1'), new Uint8Array(value));
  return entries;
}
