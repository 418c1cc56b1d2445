// The files of a release, and their checksums.
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ReleaseError } from './programs.mjs';

export const checksumFile = 'SHA256SUMS';

/**
 * @param {string} directory
 * @returns {{ assets: string, notes: string }} the folder of the files to upload, and the file with the release's text
 */
export function releasePaths(directory) {
  return { assets: join(directory, 'assets'), notes: join(directory, 'notes.md') };
}

/**
 * None has a character that GitHub replaces in a download's name, such as the `+` of a build from a commit. The coordinator
 * reads a package's version from its name.
 * @param {string} version
 * @returns {string[]}
 */
export function packageNames(version) {
  const names = ['etcd-agent', 'etcd-coordinator'].flatMap((name) => [
    ...['amd64', 'arm64'].map((architecture) => `${name}_${version}-1_${architecture}.deb`),
    ...['x86_64', 'aarch64'].map((architecture) => `${name}-${version}-1.${architecture}.rpm`),
  ]);
  return [...names, `etcd-agent-npm-${version}.tgz`].sort();
}

/**
 * Throws ReleaseError unless the folder has exactly the packages of this version.
 * @param {string} assets
 * @param {string} version
 */
export function writeChecksums(assets, version) {
  const expected = packageNames(version);
  const found = readdirSync(assets).sort();
  if (found.join() !== expected.join())
    throw new ReleaseError(
      `expected the files ${expected.join(' ')}, but the build wrote ${found.join(' ')}`,
    );
  writeFileSync(join(assets, checksumFile), checksumText(assets, version));
}

/**
 * @param {string} assets
 * @param {string} version
 */
export function verifyChecksums(assets, version) {
  if (readFileSync(join(assets, checksumFile), 'utf8') !== checksumText(assets, version))
    throw new ReleaseError(`the packages in ${assets} do not match ${checksumFile}`);
}

/**
 * @param {string} assets
 * @param {string} version
 * @returns {string} in the format of sha256sum
 */
function checksumText(assets, version) {
  return packageNames(version)
    .map(
      (name) =>
        `${createHash('sha256')
          .update(readFileSync(join(assets, name)))
          .digest('hex')}  ${name}\n`,
    )
    .join('');
}

/**
 * @param {string} tag
 * @returns {string}
 */
export function versionOfTag(tag) {
  const version = /^v(\d+\.\d+\.\d+)$/.exec(tag)?.[1];
  if (version === undefined) throw new ReleaseError(`the tag ${tag} does not have the form vX.Y.Z`);
  return version;
}
