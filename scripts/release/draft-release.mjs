// Uploads a built release with the GitHub CLI. Only the owner publishes the draft.
import { copyFileSync, existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { packageNames, releasePaths, verifyChecksums, versionOfTag } from './assets.mjs';
import { withAbsoluteLinks } from './notes.mjs';
import { ReleaseError, runProgram } from './programs.mjs';

/**
 * Replaces the draft of an earlier run, but never a published release.
 * @param {{ directory: string, tag: string, provenance?: string | undefined }} request `provenance` is a Sigstore bundle
 */
export function draftRelease({ directory, tag, provenance }) {
  const { assets, notes } = releasePaths(directory);
  const version = versionOfTag(tag);
  if (![notes, ...packageNames(version).map((name) => join(assets, name))].every(existsSync))
    throw new ReleaseError(
      `there is no release ${version} in ${directory}; run: npm run release -- build ${tag}`,
    );
  verifyChecksums(assets, version);
  if (provenance) copyFileSync(provenance, join(assets, 'provenance.sigstore.json'));

  /** @type {{ tagName: string, isDraft: boolean }[]} */
  const releases = JSON.parse(
    runProgram('gh', ['release', 'list', '--limit=1000', '--json=tagName,isDraft']),
  );
  const earlier = releases.filter(({ tagName }) => tagName === tag);
  if (earlier.some(({ isDraft }) => !isDraft)) throw new ReleaseError(`${tag} is already published`);
  if (earlier.length > 0) runProgram('gh', ['release', 'delete', tag, '--yes']);

  const { url } = JSON.parse(runProgram('gh', ['repo', 'view', '--json=url']));
  const input = withAbsoluteLinks(readFileSync(notes, 'utf8'), `${url}/blob/${tag}/`);
  const options = ['--draft', '--verify-tag', `--title=etcd-agent ${version}`, '--notes-file=-'];
  const files = readdirSync(assets).map((name) => join(assets, name));
  console.log(runProgram('gh', ['release', 'create', tag, ...options, ...files], { input }).trim());
}
