// The text of a release.
import { checksumFile } from './assets.mjs';
import { ReleaseError } from './programs.mjs';

export const publicKeyFile = 'release-key.asc';

/**
 * Returns the version's section, without its heading.
 * @param {string} changelog
 * @param {string} version
 * @returns {string}
 */
export function changelogSection(changelog, version) {
  const section = changelog.split(/^## /m).find((text) => text.startsWith(`${version}\n`));
  if (section === undefined) throw new ReleaseError(`CHANGELOG.md has no section "## ${version}"`);
  return section.slice(version.length).trim();
}

/**
 * @param {string} section
 * @param {string | undefined} fingerprint of the signing key
 * @returns {string}
 */
export function releaseNotes(section, fingerprint) {
  const signature =
    fingerprint === undefined
      ? ['**These files are unsigned.** To check a download:', '']
      : [
          `The .rpm files and \`${checksumFile}\` are signed with the key \`${fingerprint}\`. To check a download:`,
          '',
          `    gpg --import ${publicKeyFile}`,
          `    gpg --verify ${checksumFile}.asc ${checksumFile}`,
        ];
  const checksums = `    sha256sum --check --ignore-missing ${checksumFile}`;
  const contents =
    "Download both packages for your hosts' system and architecture. The npm archive installs the coordinator on other machines.";
  const rpmKey =
    fingerprint === undefined
      ? []
      : [`Before you install an .rpm file, run \`rpm --import ${publicKeyFile}\`.`, ''];
  return [section, '', '### Downloads', '', contents, '', ...signature, checksums, '', ...rpmKey].join('\n');
}

/**
 * A release page is not in the source tree, so it cannot resolve the changelog's links.
 * @param {string} notes
 * @param {string} treeUrl ends with a slash
 * @returns {string}
 */
export function withAbsoluteLinks(notes, treeUrl) {
  return notes.replace(/\]\((?![a-z]+:)(#?)/g, (_, anchor) => `](${treeUrl}${anchor && 'CHANGELOG.md#'}`);
}
