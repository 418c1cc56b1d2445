// The manual as the packages install it in /usr/share/doc, for a host that may reach nothing else.
import { readdirSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';

/**
 * @typedef {object} InstalledDoc
 * @property {string} path relative to the package's documentation directory
 * @property {string} contents
 */

/** Captures the label, the path and the anchor of a Markdown link to another file of the repository. */
const relativeLink = /\[([^[\]]*)\]\((?!\w+:)([^)#\s]+)(#[^)\s]*)?\)/g;

/**
 * Returns the changelog, and `docs/` without the developers' pages.
 * @param {string} root the repository
 * @returns {InstalledDoc[]}
 */
export function installedDocs(root) {
  const pages = readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' }).filter(
    (file) => /\.(md|yml)$/.test(file) && !file.startsWith('dev/'),
  );
  const installedPaths = new Map(pages.map((file) => [`docs/${file}`, file]));
  installedPaths.set('CHANGELOG.md', 'CHANGELOG.md');
  return [...installedPaths].map(([source, path]) => {
    const text = readFileSync(join(root, source), 'utf8');
    const contents = source.endsWith('.md') ? rewriteLinks(text, { source, path }, installedPaths) : text;
    return { path, contents };
  });
}

/**
 * Points each relative link at the installed file. A link to any other file becomes text that names it.
 * @param {string} text
 * @param {{ source: string, path: string }} page its paths in the repository and in the package
 * @param {ReadonlyMap<string, string>} installedPaths by path in the repository
 * @returns {string}
 */
function rewriteLinks(text, page, installedPaths) {
  return text.replace(relativeLink, (_link, label, path, anchor = '') => {
    const target = join(dirname(page.source), path);
    const installed = installedPaths.get(target);
    if (installed === undefined) return `${label} (\`${target}${anchor}\` in the source tree)`;
    return `[${label}](${relative(dirname(page.path), installed)}${anchor})`;
  });
}
