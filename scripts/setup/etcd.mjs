// The etcd binaries under `.cache/etcd/<version>/`, and the list of them, `.cache/etcd/index.json`:
//   [{ "suite": "bookworm", "version": "3.4.23", "etcd": "/abs/path/etcd", "etcdctl": "/abs/path/etcdctl" }]
// Upstream's 3.5 and later also have an "etcdutl". An official release is listed under the suite whose package it replaces.
import {
  existsSync,
  mkdirSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { capture } from './child.mjs';
import { Failure } from './failure.mjs';
import { cache } from './paths.mjs';
import { findProgram, isExecutable } from './system.mjs';

/**
 * The Debian suites whose etcds the tests run, with their versions. If a suite no longer has that version, the setup takes
 * it from another source.
 */
export const testedSuites = { bullseye: '3.3.25', bookworm: '3.4.23', trixie: '3.5.16', forky: '3.5.30' };

/** The suite with the newest etcd, whose release series upstream still maintains. */
export const maintainedSuite = 'forky';

export const etcdPrograms = ['etcd', 'etcdctl', 'etcdutl'];

const home = join(cache, 'etcd');
const indexFile = join(home, 'index.json');
/** Exists if the etcd of `maintainedSuite` was unavailable, so that later runs do not repeat the download. */
const fallbackFile = join(home, 'fallback');

/** @typedef {{ version: string, etcd: string, etcdctl?: string, etcdutl?: string }} Etcd */
/** @typedef {Etcd & { suite: string, etcdctl: string }} CachedEtcd */

/** What is in the cache and still there. @returns {CachedEtcd[]} */
export function cachedEtcds() {
  if (!existsSync(indexFile)) return [];
  const entries = JSON.parse(readFileSync(indexFile, 'utf8'));
  return entries.filter(({ etcd, etcdctl }) => existsSync(etcd) && existsSync(etcdctl));
}

/** @returns {boolean} true if the cache is empty, or has only older releases and no download has failed before */
export function needsMaintainedEtcd() {
  const newest = cachedEtcds().at(-1);
  if (newest === undefined) return true;
  return compareVersions(newest.version, testedSuites[maintainedSuite]) < 0 && !existsSync(fallbackFile);
}

/** Records that the newest cached release is used instead of a maintained one. @returns {void} */
export function markFallback() {
  writeFileSync(fallbackFile, '');
}

/**
 * The etcd that this machine already has: `ETCD_BIN`, else `etcd` on PATH.
 * @returns {Promise<Etcd | undefined>} with absolute paths; undefined when there is none that can be used
 * @throws {Failure} when ETCD_BIN is set and is not a usable etcd
 */
export async function installedEtcd() {
  const named = process.env.ETCD_BIN;
  if (named) {
    // npm runs scripts in the checkout's root, and passes the user's directory in INIT_CWD.
    const path = named.includes('/') ? resolve(process.env.INIT_CWD ?? '.', named) : findProgram(named);
    const version = path && (await etcdVersion(path));
    if (isUsable(version)) return withClients(path, version);
    throw new Failure({
      what: version
        ? `etcd ${version} is not supported (use 3.3 or later, except 3.5.0 to 3.5.2)`
        : 'ETCD_BIN is not a working etcd binary',
      where: `ETCD_BIN=${named}`,
      next: 'set ETCD_BIN to the path of a supported etcd binary, or unset it to download one',
    });
  }
  const onPath = findProgram('etcd');
  const version = onPath && (await etcdVersion(onPath));
  return isUsable(version) ? withClients(onPath, version) : undefined;
}

/** Looks only in etcd's directory, because clients elsewhere may be of another version. @returns {Etcd} */
function withClients(etcd, version) {
  const find = (name) =>
    [realpathSync(etcd), etcd].map((path) => join(dirname(path), name)).find(isExecutable);
  return { version, etcd, etcdctl: find('etcdctl'), etcdutl: find('etcdutl') };
}

/**
 * Unpacks etcd and etcdctl of a suite into the cache and lists them.
 * @param {{ unpack(suite: string, packages: string[]): Promise<string> }} packages
 * @param {string} suite
 * @param {string} [expected] the only version to accept
 * @returns {Promise<CachedEtcd>}
 */
export async function addEtcd(packages, suite, expected) {
  const files = await packages.unpack(suite, ['etcd-server', 'etcd-client']);
  // Gathered beside the packages, to be moved in one piece.
  const whole = join(dirname(files), 'whole');
  mkdirSync(whole);
  for (const name of ['etcd', 'etcdctl']) renameSync(join(files, 'usr', 'bin', name), join(whole, name));
  const version = await etcdVersion(join(whole, 'etcd'));
  if (expected !== undefined && version !== undefined && version !== expected)
    throw new Failure({ what: `Debian ${suite} has etcd ${version} instead of ${expected}` });
  return installEtcd(suite, whole);
}

/**
 * Moves a folder of programs into the cache and lists it: a version's folder is whole or absent.
 * @param {string} whole with etcd and etcdctl, and etcdutl where there is one
 * @returns {Promise<CachedEtcd>} its version is what the binary says
 * @throws {Failure} where it does not run
 */
export async function installEtcd(suite, whole) {
  const version = await etcdVersion(join(whole, 'etcd'));
  if (!version) {
    throw new Failure({
      what: 'the downloaded etcd binary does not run on this machine',
      where: 'etcd --version',
      cause: 'it may need a newer glibc',
      next: 'set ETCD_BIN to the path of an etcd binary that runs on this machine',
    });
  }
  if (!isUsable(version)) throw new Failure({ what: `etcd ${version} from ${suite} is not supported` });
  const folder = join(home, version);
  mkdirSync(home, { recursive: true });
  rmSync(folder, { recursive: true, force: true });
  renameSync(whole, folder);
  const names = etcdPrograms.filter((name) => existsSync(join(folder, name)));
  const entry = { suite, version, ...Object.fromEntries(names.map((name) => [name, join(folder, name)])) };
  writeIndex([...cachedEtcds().filter((other) => other.suite !== suite), entry]);
  return entry;
}

/** Where a cached etcd and its etcdctl are found whatever version they are: by `coordinator playground` and `coordinator env`. */
const etcdBin = join(home, 'bin');

/** @param {CachedEtcd} entry the one that `etcdBin` names from now on */
export function linkEtcd({ etcd }) {
  const version = basename(dirname(etcd));
  if (existsSync(etcdBin) && readlinkSync(etcdBin) === version) return;
  rmSync(etcdBin, { force: true });
  symlinkSync(version, etcdBin);
}

function writeIndex(entries) {
  const half = `${indexFile}.tmp`;
  const sorted = entries.sort((a, b) => compareVersions(a.version, b.version));
  writeFileSync(half, `${JSON.stringify(sorted, null, 2)}\n`);
  renameSync(half, indexFile);
}

/** @param {string} a @param {string} b @returns {number} */
function compareVersions(a, b) {
  return a.localeCompare(b, 'en', { numeric: true });
}

/** @returns {Promise<string | undefined>} such as `3.4.23`; undefined when it is not an etcd or does not run */
async function etcdVersion(binary) {
  // On architectures etcd calls unsupported it refuses to start, even for --version, unless told otherwise.
  const env = { ...process.env, ETCD_UNSUPPORTED_ARCH: process.arch === 'arm64' ? 'arm64' : '' };
  if (!env.ETCD_UNSUPPORTED_ARCH) delete env.ETCD_UNSUPPORTED_ARCH;
  const result = await capture(binary, ['--version'], { env }).catch(() => undefined);
  return result?.code === 0 ? /^etcd Version: (\d+\.\d+\.\d+)/m.exec(result.stdout)?.[1] : undefined;
}

/** 3.3 is the oldest that is tested; 3.5.0–3.5.2 can lose data silently. */
function isUsable(version) {
  if (!version) return false;
  const [major, minor, patch] = version.split('.').map(Number);
  if (major !== 3) return major > 3;
  return minor >= 3 && !(minor === 5 && patch <= 2);
}
