// Builds the packages of a tag, with their checksums, signatures and notes.
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checksumFile, releasePaths, versionOfTag, writeChecksums } from './assets.mjs';
import { changelogSection, publicKeyFile, releaseNotes } from './notes.mjs';
import { ReleaseError, runInterruptibly, runProgram } from './programs.mjs';

/**
 * @param {{ root: string, directory: string, tag: string, armoredKey?: string | undefined }} request
 *   `armoredKey` is a secret GPG key without a passphrase. An unset secret of a workflow is empty.
 */
export async function buildRelease({ root, directory, tag, armoredKey = '' }) {
  const version = versionOfTag(tag);
  const declared = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')).version;
  if (declared !== version)
    throw new ReleaseError(`the tag is ${tag}, but package.json has the version ${declared}`);
  const section = changelogSection(readFileSync(join(root, 'CHANGELOG.md'), 'utf8'), version);
  requireTaggedSource(root, tag);

  // An interruption stops the package build instead of this process, so the secret key is still deleted below.
  const interruption = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => interruption.abort());
  const { assets, notes } = releasePaths(directory);
  const keyring = mkdtempSync(join(tmpdir(), 'gpg-'));
  const { RELEASE_GPG_KEY: _, ...inherited } = process.env;
  const env = { ...inherited, GNUPGHOME: keyring };
  const isSigned = armoredKey.trim() !== '';
  try {
    const fingerprint = isSigned ? importKey(armoredKey, env) : undefined;
    rmSync(directory, { recursive: true, force: true });
    mkdirSync(assets, { recursive: true });
    const options = ['--arch=all', `--version=${version}`, `--out=${assets}`, '--lint'];
    if (fingerprint !== undefined) options.push(`--sign=${fingerprint}`);
    await runInterruptibly(process.execPath, [join(root, 'scripts', 'package.mjs'), ...options], {
      env,
      signal: interruption.signal,
    });
    // Only an incremental build needs this file.
    rmSync(join(assets, 'made-from.json'), { force: true });
    writeChecksums(assets, version);
    if (fingerprint !== undefined) {
      const gpg = ['--batch', '--armor', '--local-user', fingerprint];
      runProgram('gpg', [...gpg, '--detach-sign', join(assets, checksumFile)], { env });
      runProgram('gpg', [...gpg, '--output', join(assets, publicKeyFile), '--export', fingerprint], { env });
    }
    writeFileSync(notes, releaseNotes(section, fingerprint));
    console.log(`${isSigned ? 'signed' : 'UNSIGNED'} release ${version}: ${directory}`);
  } finally {
    if (isSigned) runProgram('gpgconf', ['--kill', 'gpg-agent'], { env });
    rmSync(keyring, { recursive: true, force: true });
  }
}

/**
 * A release's version does not name its commit, so nothing else would show that other sources were built.
 * @param {string} root
 * @param {string} tag need not exist yet
 */
function requireTaggedSource(root, tag) {
  if (!existsSync(join(root, '.git'))) return;
  /** @type {(...args: string[]) => string} */
  const git = (...args) => runProgram('git', args, { cwd: root }).trim();
  if (git('status', '--porcelain', '--untracked-files=no') !== '')
    throw new ReleaseError('the checkout has uncommitted changes; commit or stash them');
  if (git('tag', '--list', tag) !== git('tag', '--list', tag, '--points-at', 'HEAD'))
    throw new ReleaseError(`the tag ${tag} names another commit; run: git checkout ${tag}`);
}

/**
 * @param {string} armoredKey
 * @param {NodeJS.ProcessEnv} env
 * @returns {string} the key's fingerprint
 */
function importKey(armoredKey, env) {
  const failure = 'RELEASE_GPG_KEY is not an armored GPG key; keep its line breaks';
  runProgram('gpg', ['--batch', '--quiet', '--import'], { env, input: armoredKey }, failure);
  const listing = runProgram('gpg', ['--batch', '--with-colons', '--list-secret-keys'], { env });
  const [fingerprint, ...others] = [...listing.matchAll(/^sec:.*\nfpr:+(\w+):/gm)].map(([, found]) => found);
  if (fingerprint === undefined || others.length > 0)
    throw new ReleaseError('RELEASE_GPG_KEY must contain exactly one secret key');
  runProgram(
    'gpg',
    ['--batch', '--pinentry-mode=error', '--local-user', fingerprint, '--detach-sign'],
    { env, input: 'test' },
    'RELEASE_GPG_KEY cannot sign; it must not have a passphrase or be expired',
  );
  return fingerprint;
}
