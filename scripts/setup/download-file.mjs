// Downloads single files with curl or wget, including Debian packages that are pinned by digest.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { run } from './child.mjs';
import { Failure } from './failure.mjs';
import { findProgram } from './system.mjs';

/** @typedef {{ name: string, sha1: string, sha256: string }} PinnedPackage */

/** @type {{ archive: string, snapshots: string }} */
const debian = JSON.parse(readFileSync(new URL('debian-archive.json', import.meta.url), 'utf8'));

/** The options that precede the output file. Unlike fetch by default, these programs use https_proxy. */
export const downloaders = {
  curl: ['-fsSL', '--connect-timeout', '30', '--speed-time', '60', '--output'],
  wget: ['--no-verbose', '--tries=1', '--timeout=60', '--output-document'],
};

/**
 * @param {string} url
 * @param {string} folder
 * @param {string} [next] the advice if the download fails
 * @returns {Promise<string>} the file's path
 * @throws {Failure}
 */
export async function download(url, folder, next) {
  const file = join(folder, basename(url));
  const what = `${url} could not be downloaded`;
  const program = Object.keys(downloaders).find(findProgram);
  if (program === undefined) throw new Failure({ what: `${what}: install curl or wget` });
  try {
    await run(program, [...downloaders[program], file, url], { log: 'download', what });
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    // The default advice concerns npm and apt.
    throw new Failure({ ...error.facts, next });
  }
  return file;
}

/**
 * Tries the mirror, Debian's archive and its snapshot service, which keeps every file under its SHA-1.
 * @param {PinnedPackage} pinned
 * @param {{ directory: string, mirror: string | undefined, folder: string }} options `directory`: the package's
 *   directory on a mirror; `folder`: where the file is saved
 * @returns {Promise<string>} the file's path
 * @throws {Failure}
 */
export async function downloadPinned({ name, sha1, sha256 }, { directory, mirror, folder }) {
  const pools = [mirror ?? [], debian.archive].flat().map((uri) => uri.replace(/\/+$/, ''));
  const reasons = [];
  for (const url of [...pools.map((uri) => `${uri}/${directory}/${name}`), `${debian.snapshots}/${sha1}`]) {
    try {
      const file = await download(url, folder);
      if (sha256Of(file) === sha256) return file;
      reasons.push(`${url} does not match the pinned checksum`);
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      reasons.push(error.message);
    }
  }
  throw new Failure({
    what: `${name} is unavailable`,
    cause: reasons.join('; '),
    next: 'run the same command again, or set ETCD_AGENT_DEBIAN_MIRROR to a mirror that has the file',
  });
}

/** @param {string} file @returns {string} */
export function sha256Of(file) {
  return createHash('sha256').update(readFileSync(file)).digest('hex');
}
