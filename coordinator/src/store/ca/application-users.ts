/**
 * Records the etcd user of each application. Each has its own file, so that an operator can copy one password from it, and
 * because 0.6.0 rejects new fields in the list of certificates.
 */
import { randomBytes } from 'node:crypto';
import { nameSchema } from '@etcd-agent/protocol';
import * as z from 'zod';
import { grantSchema } from '../state/records.js';
import { userFilePattern } from '../state/state-digest.js';
import type { StateDir } from '../state/state-dir.js';

export const applicationUserSchema = z.object({
  username: nameSchema,
  /** Set once the coordinator manages the user. An application that logs in by certificate never receives it. */
  password: z.string().min(1).optional(),
  grant: grantSchema,
  /** Set if the grant is the default of the application's program, and therefore follows a corrected `--for`. */
  isDefault: z.literal(true).optional(),
  /** The record outlives the user, so that a restore does not bring it back and a new certificate gets the same grant. */
  isRevoked: z.literal(true).optional(),
  changedAt: z.iso.datetime(),
});
export type ApplicationUser = Omit<z.infer<typeof applicationUserSchema>, 'changedAt'>;

export function applicationUserPath(name: string): string {
  return `admin/user-${name}.json`;
}

export async function readApplicationUserPaths(state: StateDir): Promise<string[]> {
  return (await state.names('admin'))
    .map((name) => `admin/${name}`)
    .filter((path) => userFilePattern.test(path));
}

export async function readApplicationUsers(state: StateDir): Promise<ApplicationUser[]> {
  const paths = await readApplicationUserPaths(state);
  const users = await Promise.all(paths.map((path) => state.json(applicationUserSchema, path)));
  return users.filter((user) => user !== undefined);
}

export function saveApplicationUser(state: StateDir, user: ApplicationUser): Promise<void> {
  return state.writeJson(
    { ...user, changedAt: new Date().toISOString() },
    applicationUserPath(user.username),
  );
}

export function generatePassword(): string {
  return randomBytes(24).toString('hex');
}
