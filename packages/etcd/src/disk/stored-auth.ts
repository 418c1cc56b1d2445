/** Reads the authentication settings from a database or snapshot file. */
import type { AuthSettings, EtcdUser } from '../client/auth-client.js';
import { MalformedDataError, ProtobufFieldReader } from '../protobuf.js';
import { BoltFile, type ReadAt } from './bolt.js';
import { BoltError } from './bolt-page.js';

/** Reads the user list and authentication status from a database file. Throws {@link BoltError} if the file is corrupt. */
export async function readStoredAuth(readAt: ReadAt): Promise<AuthSettings> {
  const file = await BoltFile.open(readAt);
  const [auth, authUsers] = await Promise.all([file.bucket('auth'), file.bucket('authUsers')]);
  const flag = auth === undefined ? undefined : await file.get(auth, 'authEnabled');
  const users: EtcdUser[] = [];
  if (authUsers !== undefined)
    for await (const { key, value } of file.entries(authUsers))
      users.push({ name: Buffer.from(key).toString(), roles: rolesIn(value) });
  return { enabled: flag?.[0] === 1, users };
}

/** Decodes the roles (field 3) of an `authpb.User` message. */
function rolesIn(user: Uint8Array): string[] {
  const roles: string[] = [];
  try {
    for (const fields = new ProtobufFieldReader(user); fields.next();)
      if (fields.field === 3) roles.push(Buffer.from(fields.bytes()).toString());
  } catch (error) {
    throw error instanceof MalformedDataError ? new BoltError(error.message) : error;
  }
  return roles;
}
