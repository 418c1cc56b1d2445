/**
 * Reads SELinux labels and decides whether they work for etcd. Under the Enterprise Linux policy:
 *
 * - systemd starts a `bin_t` program as an unconfined service, which can use any file and port. A `lib_t` program stays
 *   in systemd's own domain, `init_t`, which can neither map the database nor connect to the peer port.
 * - systemd itself lists the WAL directory to evaluate the unit's start condition, and reads etcd.conf. It may list
 *   `var_lib_t` and read `etc_t`, but not `default_t`, which is the type of a path such as /data.
 */
import { realpath } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { describeProgramResult, type Files, runProgram } from '@etcd-agent/platform';
import type { SelinuxLabel } from '@etcd-agent/protocol';
import { readOptionalText } from '../../host/read-optional-text.js';

export type SelinuxPathRole = SelinuxLabel['role'];
export type CommandRunner = typeof runProgram;

const toolMsMax = 30_000;
const untyped = ['default_t', 'unlabeled_t', 'file_t', 'mnt_t'];

/** Returns undefined if SELinux is disabled. */
export async function selinuxMode(files: Files): Promise<'enforcing' | 'permissive' | undefined> {
  const text = await readOptionalText(files, '/sys/fs/selinux/enforce');
  if (text === undefined) return undefined;
  return text.trim() === '1' ? 'enforcing' : 'permissive';
}

/**
 * Returns the type that a path needs, or undefined if the policy's type works. A specific type for a directory, such as
 * one from the operator's own policy, is never overridden.
 */
export function requiredSelinuxType(role: SelinuxPathRole, byPolicy: string | null): string | undefined {
  const type = byPolicy ?? 'unlabeled_t';
  switch (role) {
    case 'program':
      return ['bin_t', 'usr_t'].includes(type) || type.endsWith('_exec_t') ? undefined : 'bin_t';
    case 'data':
      return untyped.includes(type) ? 'var_lib_t' : undefined;
    case 'config':
      return [...untyped, 'var_t', 'var_lib_t'].includes(type) ? 'etc_t' : undefined;
  }
}

/** Inspects a path, which need not exist. Throws if the SELinux tools fail. */
export async function readSelinuxLabel(
  role: SelinuxPathRole,
  given: string,
  run: CommandRunner = runProgram,
): Promise<SelinuxLabel> {
  const path = await resolved(given);
  const [current, policy] = await Promise.all([
    run('stat', ['-c', '%C', path], { timeoutMs: toolMsMax }),
    run('matchpathcon', ['-n', '-m', role === 'program' ? 'file' : 'dir', path], { timeoutMs: toolMsMax }),
  ]);
  // matchpathcon prints <<none>> for a path that the policy leaves alone, such as one below /mnt.
  const byPolicy = selinuxTypeOf(policy.stdout);
  if (byPolicy === null && !policy.stdout.includes('<<none>>'))
    throw new Error(describeProgramResult('matchpathcon', policy));
  const needed = requiredSelinuxType(role, byPolicy);
  return {
    role,
    path,
    actual: selinuxTypeOf(current.stdout),
    byPolicy,
    ...(needed === undefined ? {} : { needed }),
  };
}

/** Extracts the type from a context such as `system_u:object_r:bin_t:s0`. */
export function selinuxTypeOf(context: string): string | null {
  return /^[\w.]+:[\w.]+:([\w.]+)/.exec(context)?.[1] ?? null;
}

/** File context rules apply to real paths, so resolve the symlinks in the part of the path that exists. */
async function resolved(path: string): Promise<string> {
  return realpath(path).catch(async () => join(await resolved(dirname(path)), basename(path)));
}
