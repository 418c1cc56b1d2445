// etcd's official release archives. Each is verified against its release's SHA256SUMS before it is unpacked.
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { run } from './child.mjs';
import { etcdPrograms, installEtcd } from './etcd.mjs';
import { Failure } from './failure.mjs';
import { scratch } from './paths.mjs';
import { step } from './progress.mjs';
import { architecture, findProgram } from './system.mjs';

const server = process.env.ETCD_AGENT_RELEASE_MIRROR || 'https://github.com/etcd-io/etcd/releases/download';
const next =
  'run the same command again, set ETCD_BIN=/path/to/etcd, or set ETCD_AGENT_RELEASE_MIRROR to a mirror of the etcd releases';

/** The options that precede the output file. Unlike fetch in Node.js 20, these programs use https_proxy. */
const downloaders = {
  curl: ['-fsSL', '--connect-timeout', '30', '--speed-time', '60', '--output'],
  wget: ['--no-verbose', '--tries=1', '--timeout=60', '--output-document'],
};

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

/** @param {string} releaseUrl @param {string} name @param {string} folder @returns {Promise<string>} the file's path */
async function downloadVerified(releaseUrl, name, folder) {
  const sums = readFileSync(await download(`${releaseUrl}/SHA256SUMS`, folder), 'utf8');
  const expected = [...sums.matchAll(/^([0-9a-f]{64}) [ *](\S+)/gm)].find((line) => line[2] === name)?.[1];
  if (expected === undefined)
    throw new Failure({ what: `SHA256SUMS has no checksum for ${name}`, where: releaseUrl, next });
  const file = await download(`${releaseUrl}/${name}`, folder);
  const actual = createHash('sha256').update(readFileSync(file)).digest('hex');
  if (actual === expected) return file;
  throw new Failure({
    what: `${name} does not match its published checksum`,
    where: releaseUrl,
    cause: `the download is incomplete or was modified: its SHA-256 is ${actual}, not ${expected}`,
    next,
  });
}

/** @param {string} url @param {string} folder @returns {Promise<string>} the file's path */
async function download(url, folder) {
  const file = join(folder, basename(url));
  const program = Object.keys(downloaders).find(findProgram);
  try {
    await run(program, [...downloaders[program], file, url], {
      log: 'download-etcd',
      what: `${url} could not be downloaded`,
    });
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    // The default advice concerns npm and apt.
    throw new Failure({ ...error.facts, next });
  }
  return file;
}
