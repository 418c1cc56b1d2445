// The downloads of etcd that outlast a Debian suite. An official release is verified against its SHA256SUMS. The releases of
// 3.3 have no such file, so Debian's archived packages are used instead, and verified against the digests in archived-etcd.json.
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { run } from './child.mjs';
import { download, downloaders, downloadPinned, sha256Of } from './download-file.mjs';
import { addEtcd, etcdPrograms, installEtcd } from './etcd.mjs';
import { Failure } from './failure.mjs';
import { scratch } from './paths.mjs';
import { step } from './progress.mjs';
import { architecture, findProgram } from './system.mjs';

const server = process.env.ETCD_AGENT_RELEASE_MIRROR || 'https://github.com/etcd-io/etcd/releases/download';
const next =
  'run the same command again, set ETCD_BIN=/path/to/etcd, or set ETCD_AGENT_RELEASE_MIRROR to a mirror of the etcd releases';

/** @type {Record<string, Record<string, import('./download-file.mjs').PinnedPackage[]>>} */
const archived = JSON.parse(readFileSync(new URL('archived-etcd.json', import.meta.url), 'utf8'));

/** @returns {void} @throws {Failure} if a program for downloading or unpacking a release is missing */
export function checkReleaseTools() {
  const missing = [Object.keys(downloaders), ['tar'], ['gzip']].find((names) => !names.some(findProgram));
  if (missing === undefined) return;
  throw new Failure({
    what: `cannot download etcd: install ${missing.join(' or ')}, or set ETCD_BIN=/path/to/etcd`,
  });
}

/**
 * Downloads a release into the cache.
 * @param {string} suite the name under which the cache lists it
 * @param {string} version
 * @returns {Promise<import('./etcd.mjs').CachedEtcd>}
 * @throws {Failure}
 */
export async function addOfficialRelease(suite, version) {
  checkReleaseTools();
  mkdirSync(scratch, { recursive: true });
  const folder = mkdtempSync(join(scratch, 'release-'));
  const name = `etcd-v${version}-linux-${architecture}`;
  try {
    const archive = await step(`downloading etcd ${version}`, () =>
      downloadVerified(`${server.replace(/\/+$/, '')}/v${version}`, `${name}.tar.gz`, folder),
    );
    await run('tar', ['-xzf', archive, '--no-same-owner', '-C', folder], {
      log: 'tar-etcd',
      what: `${name}.tar.gz could not be unpacked`,
      next,
    });
    const programs = join(folder, 'programs');
    mkdirSync(programs);
    for (const program of etcdPrograms) {
      const unpacked = join(folder, name, program);
      if (existsSync(unpacked)) renameSync(unpacked, join(programs, program));
    }
    return await installEtcd(suite, programs);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** @param {string} version @returns {boolean} */
export function hasArchivedPackages(version) {
  return archived[version]?.[architecture] !== undefined;
}

/**
 * Downloads and unpacks the pinned packages of a version. This needs no signed package list, whose key may have been retired.
 * @param {string} suite the name under which the cache lists it
 * @param {string} version
 * @param {string | undefined} mirror a Debian mirror that may still have the files
 * @returns {Promise<import('./etcd.mjs').CachedEtcd>}
 * @throws {Failure}
 */
export async function addArchivedPackages(suite, version, mirror) {
  checkReleaseTools();
  if (!findProgram('dpkg')) throw new Failure({ what: `etcd ${version} can be unpacked only with dpkg` });
  mkdirSync(scratch, { recursive: true });
  const folder = mkdtempSync(join(scratch, 'archived-'));
  const files = join(folder, 'files');
  try {
    for (const pinned of archived[version][architecture]) {
      const deb = await step(`downloading ${pinned.name}`, () =>
        downloadPinned(pinned, { directory: 'pool/main/e/etcd', mirror, folder }),
      );
      await run('dpkg', ['-x', deb, files], { log: 'dpkg', what: `${pinned.name} could not be unpacked` });
    }
    return await addEtcd({ unpack: async () => files }, suite, version);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** @param {string} releaseUrl @param {string} name @param {string} folder @returns {Promise<string>} the file's path */
async function downloadVerified(releaseUrl, name, folder) {
  const sums = readFileSync(await download(`${releaseUrl}/SHA256SUMS`, folder, next), 'utf8');
  const expected = [...sums.matchAll(/^([0-9a-f]{64}) [ *](\S+)/gm)].find((line) => line[2] === name)?.[1];
  if (expected === undefined)
    throw new Failure({ what: `SHA256SUMS has no checksum for ${name}`, where: releaseUrl, next });
  const file = await download(`${releaseUrl}/${name}`, folder, next);
  const actual = sha256Of(file);
  if (actual === expected) return file;
  throw new Failure({
    what: `${name} does not match its published checksum`,
    where: releaseUrl,
    cause: `the download is incomplete or was modified: its SHA-256 is ${actual}, not ${expected}`,
    next,
  });
}
