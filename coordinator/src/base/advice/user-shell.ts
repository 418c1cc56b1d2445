/**
 * What the user's shell finds: `coordinator` itself, etcd, etcdctl. In a checkout, which nobody has installed, the shell finds
 * neither this program nor the etcd that the set-up has unpacked; the start of its programs names the checkout in
 * `COORDINATOR_CHECKOUT` (scripts/setup/run-program.mjs).
 */
import { accessSync, constants } from 'node:fs';
import { delimiter, join } from 'node:path';
import { shellWord } from './shell-word.js';

const { COORDINATOR_CHECKOUT: named, PATH: path = '', npm_lifecycle_event: npmScript } = process.env;
const checkout = named === '' ? undefined : named;
const ownPrograms = checkout === undefined ? undefined : join(checkout, 'node_modules', '.bin');
/** npm puts a checkout's own programs on the PATH of its scripts, and of nothing else. */
const directories = path
  .split(delimiter)
  .filter((directory) => directory !== '' && !(npmScript !== undefined && directory === ownPrograms));

export function findOnPath(program: string): string | undefined {
  return directories.map((directory) => join(directory, program)).find(isExecutable);
}

/** What the set-up of a checkout has unpacked: etcd, etcdctl. */
export function findUnpacked(program: string): string | undefined {
  if (checkout === undefined) return undefined;
  const file = join(checkout, '.cache', 'etcd', 'bin', program);
  return isExecutable(file) ? file : undefined;
}

export function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

/** This program as a shell takes it: its name, or its path where the name leads nowhere. */
export const ownCommand: string =
  ownPrograms === undefined || findOnPath('coordinator') !== undefined
    ? 'coordinator'
    : shellWord(join(ownPrograms, 'coordinator'));
