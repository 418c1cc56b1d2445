/**
 * Looks up users and groups by name. Checks /etc/passwd and /etc/group first, then falls back to `getent` to find LDAP
 * and systemd-userdb accounts. This module does not create accounts.
 */
import { readFile } from 'node:fs/promises';
import { runProgram } from '../process/run-program.js';

export type AccountLookup =
  | { readonly kind: 'account'; readonly uid: number; readonly gid: number; readonly home: string }
  | { readonly kind: 'missing' };

export type GroupLookup = { readonly kind: 'group'; readonly gid: number } | { readonly kind: 'missing' };

export interface Accounts {
  /** Looks up a user by name. The returned `gid` is the user's primary group. */
  lookupAccount(name: string): Promise<AccountLookup>;
  lookupGroup(name: string): Promise<GroupLookup>;
}

/** Matches the names that useradd accepts. Any other name is reported as missing, and `getent` is not run. */
const namePattern = /^[a-z_][a-z0-9_-]{0,31}$/i;
const getentLimits = { timeoutMs: 2_000, maxBytes: 64 * 1024 };
const getentNotFound = 2;

/** Looks up a user in /etc/passwd, then with getent. Never throws. */
export async function lookupAccount(name: string): Promise<AccountLookup> {
  const [, , uid, gid, , home] = await databaseEntry('passwd', name);
  if (!isId(uid) || !isId(gid)) {
    return { kind: 'missing' };
  }
  return { kind: 'account', uid: Number(uid), gid: Number(gid), home: home ?? '/' };
}

/** Looks up a group in /etc/group, then with getent. Never throws. */
export async function lookupGroup(name: string): Promise<GroupLookup> {
  const [, , gid] = await databaseEntry('group', name);
  return isId(gid) ? { kind: 'group', gid: Number(gid) } : { kind: 'missing' };
}

/** Whether no account has this user ID. If the lookup fails, the result is false. */
export async function isUnassignedUid(uid: number): Promise<boolean> {
  const result = await runProgram('getent', ['passwd', String(uid)], getentLimits);
  return result.kind === 'exited' && result.code === getentNotFound;
}

export const linuxAccounts: Accounts = { lookupAccount, lookupGroup };

async function databaseEntry(database: 'passwd' | 'group', name: string): Promise<readonly string[]> {
  if (!namePattern.test(name)) {
    return [];
  }
  const local = await readFile(`/etc/${database}`, 'utf8').catch(() => '');
  const found = fieldsOf(local, name);
  if (found !== undefined) {
    return found;
  }
  const result = await runProgram('getent', [database, name], getentLimits);
  return result.kind === 'exited' && result.code === 0 ? (fieldsOf(result.stdout, name) ?? []) : [];
}

function fieldsOf(text: string, name: string): readonly string[] | undefined {
  return text
    .split('\n')
    .find((line) => line.startsWith(`${name}:`))
    ?.split(':');
}

function isId(text: string | undefined): text is string {
  return text !== undefined && /^\d{1,10}$/.test(text);
}
