/**
 * Locates `coordinator`, etcd and etcdctl as the user's shell would. In a source checkout, neither `coordinator` nor
 * the etcd binaries unpacked by the setup script are on the PATH. To let this module find them, the launcher
 * (scripts/setup/run-program.mjs) sets `COORDINATOR_CHECKOUT` to the checkout directory.
 */
import { accessSync, constants, statSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { sudoUser } from '../sudo.js';
import { shellQuote } from './shell-quote.js';

const { COORDINATOR_CHECKOUT: named, PATH: path = '', npm_lifecycle_event: npmScript } = process.env;
const checkout = named === '' ? undefined : named;
const checkoutBinDir = checkout === undefined ? undefined : join(checkout, 'node_modules', '.bin');
/**
 * The directories on the user's PATH. Excludes node_modules/.bin if npm added it to run a script, because the user's
 * shell does not search that directory.
 */
const directories = path
  .split(delimiter)
  .filter((directory) => directory !== '' && !(npmScript !== undefined && directory === checkoutBinDir));

export function findOnPath(binary: string): string | undefined {
  return directories.map((directory) => join(directory, binary)).find(isExecutable);
}

/** Finds the etcd or etcdctl binary that the setup script unpacked into the checkout. */
export function findUnpackedBinary(binary: string): string | undefined {
  if (checkout === undefined) return undefined;
  const file = join(checkout, '.cache', 'etcd', 'bin', binary);
  return isExecutable(file) ? file : undefined;
}

export function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return statSync(file).isFile();
  } catch {
    return false;
  }
}

/** This is `coordinator`, or the full path when running from a source checkout with no `coordinator` on the PATH. */
const program =
  checkoutBinDir === undefined || findOnPath('coordinator') !== undefined
    ? 'coordinator'
    : shellQuote(join(checkoutBinDir, 'coordinator'));

/** A root shell from `sudo -s` has the shell as its `SUDO_COMMAND`, and needs no prefix. */
const wasTypedWithSudo =
  sudoUser() !== undefined && /^\S*\/coordinator( |$)/.test(process.env.SUDO_COMMAND ?? '');

/** The command that runs this program with the same account, and therefore with the same default state directory. */
export const coordinatorExecutable: string = wasTypedWithSudo ? `sudo ${program}` : program;
