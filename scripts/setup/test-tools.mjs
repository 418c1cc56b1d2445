// Tools only the tests need: the real cfssl to compare with, a clock that is wrong, strace, ShellCheck, bindfs and openssl.
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { run } from './child.mjs';
import { isCI } from './ci.mjs';
import { Failure } from './failure.mjs';
import { cache } from './paths.mjs';
import { step } from './progress.mjs';
import { findProgram } from './system.mjs';

const cfsslHome = join(cache, 'cfssl');
const faketimeHome = join(cache, 'faketime');
const straceHome = join(cache, 'strace');
const shellcheckHome = join(cache, 'shellcheck');
const bindfsHome = join(cache, 'bindfs');

export const optionalTools = [
  { name: 'cfssl', isPresent: hasCfssl, add: addCfssl },
  { name: 'libfaketime', isPresent: hasFaketime, add: addFaketime },
  { name: 'strace', isPresent: hasStrace, add: addStrace },
  { name: 'shellcheck', isPresent: hasShellcheck, add: addShellcheck },
  { name: 'bindfs', isPresent: hasBindfs, add: addBindfs },
];

/** True when `.cache/cfssl/usr/bin/cfssl` and `cfssljson` are there. */
function hasCfssl() {
  return ['cfssl', 'cfssljson'].every((name) => existsSync(join(cfsslHome, 'usr', 'bin', name)));
}

/** Unpacks cfssl into `.cache/cfssl`. @param {{ unpack(suite: string, packages: string[]): Promise<string> }} packages */
async function addCfssl(packages, suite) {
  moveInto(cfsslHome, await packages.unpack(suite, ['golang-cfssl']));
}

/** True when libfaketime is there: tests start an agent under it, to see what a wrong clock does. */
function hasFaketime() {
  const libraries = join(faketimeHome, 'usr', 'lib');
  return (
    existsSync(libraries) &&
    readdirSync(libraries).some((triplet) =>
      existsSync(join(libraries, triplet, 'faketime', 'libfaketime.so.1')),
    )
  );
}

/** Unpacks libfaketime into `.cache/faketime`. */
async function addFaketime(packages, suite) {
  moveInto(faketimeHome, await packages.unpack(suite, ['libfaketime']));
}

/** True if strace is unpacked. Tests use it to slow down a disk. */
function hasStrace() {
  return existsSync(join(straceHome, 'usr', 'bin', 'strace'));
}

/** Unpacks strace, and the libraries that it needs and this machine lacks, into `.cache/strace`. */
async function addStrace(packages, suite) {
  const needed = new Set(['strace', ...(await packages.missing(suite, ['strace']))]);
  moveInto(straceHome, await packages.unpack(suite, [...needed]));
}

/** @returns {boolean} */
function hasShellcheck() {
  return existsSync(join(shellcheckHome, 'usr', 'bin', 'shellcheck'));
}

/** Its libraries are among those that apt needs. @type {typeof addCfssl} */
async function addShellcheck(packages, suite) {
  moveInto(shellcheckHome, await packages.unpack(suite, ['shellcheck']));
}

/** @returns {boolean} */
function hasBindfs() {
  return existsSync(join(bindfsHome, 'usr', 'bin', 'bindfs'));
}

/** Tests use it to imitate an SMB share. @type {typeof addCfssl} */
async function addBindfs(packages, suite) {
  const needed = new Set(['bindfs', ...(await packages.missing(suite, ['bindfs']))]);
  moveInto(bindfsHome, await packages.unpack(suite, [...needed]));
}

/**
 * Two unit tests need systemd-analyze, which does not work without systemd's own unit files. Only CI installs packages on
 * the machine for them.
 * @returns {Promise<void>}
 */
export async function addSystemdInCI() {
  if (!isCI() || process.getuid() !== 0) return;
  if (findProgram('systemd-analyze') || !findProgram('apt-get')) return;
  const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive' };
  const options = { log: 'apt-systemd', what: 'cannot install systemd-analyze', env };
  await step('installing systemd-analyze', async () => {
    await run('apt-get', ['update'], options);
    await run('apt-get', ['install', '-y', '--no-install-recommends', 'systemd'], options);
  });
}

function moveInto(home, files) {
  mkdirSync(cache, { recursive: true });
  rmSync(home, { recursive: true, force: true });
  renameSync(files, home);
}

/** @throws {Failure} if the program is not installed */
export function checkProgram(name) {
  if (findProgram(name)) return;
  throw new Failure({ what: `the tests need ${name}: install it with your package manager` });
}
