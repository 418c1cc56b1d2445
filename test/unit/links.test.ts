/** Checks that every link between this repository's documents points to an existing file and heading. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { expect, it } from 'vitest';
import { anchorOf } from '../support/manual/code-blocks.js';

const root = resolve(import.meta.dirname, '../..');
const pages = [
  ...['README.md', 'README.zh-CN.md', 'CHANGELOG.md', 'CONTRIBUTING.md', 'SECURITY.md'].map((name) =>
    join(root, name),
  ),
  ...readdirSync(join(root, 'docs'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md'))
    .map((name) => join(root, 'docs', name)),
];

function brokenLinks(page: string, text: string): string[] {
  return [...text.matchAll(/\]\((?!https?:)([^)#\s]*)(?:#([^)\s]+))?\)/g)].flatMap(([link, path, anchor]) => {
    const target = path === '' ? page : resolve(dirname(page), path!);
    if (!existsSync(target)) return [`${page}: ${link}`];
    if (anchor === undefined) return [];
    const anchors = [...readFileSync(target, 'utf8').matchAll(/^#+ (.+)$|<a id="([^"]+)">/gm)].map(
      ([, heading, id]) => id ?? anchorOf(heading!),
    );
    return anchors.includes(anchor) ? [] : [`${page}: ${link}`];
  });
}

it('every relative link in the documentation resolves', () => {
  expect(pages.length).toBeGreaterThan(15);
  expect(pages.flatMap((page) => brokenLinks(page, readFileSync(page, 'utf8')))).toEqual([]);
});

it('the link check detects a missing page and a missing heading', () => {
  const page = join(root, 'README.md');
  expect(
    brokenLinks(
      page,
      '[a](docs/none.md) [b](docs/guides/install.md#nowhere) [c](docs/guides/install.md#etcd-itself)',
    ),
  ).toHaveLength(2);
});

// For 0.6.0: replace the list with the links of this release.
it('every link that 0.6.0 prints, also in its alert rules, still works', () => {
  const lines = readFileSync(join(import.meta.dirname, 'testdata/released-anchors.txt'), 'utf8')
    .trim()
    .split('\n');
  const links = lines.flatMap((line) => {
    const [page, ...anchors] = line.split(' ');
    return [page, ...anchors.map((anchor) => `${page}#${anchor}`)];
  });
  expect(links.flatMap((link) => brokenLinks(join(root, 'README.md'), `[](${link})`))).toEqual([]);
});

it('every page and section that the source code names exists', () => {
  const links = ['agent/src', 'coordinator/src'].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
      .filter((name) => name.endsWith('.ts'))
      .flatMap(
        (name) =>
          readFileSync(join(root, folder, name), 'utf8').match(/\bdocs\/[\w/-]+\.md(#[\w-]+)?/g) ?? [],
      ),
  );
  expect(links.length).toBeGreaterThan(15);
  expect(links.flatMap((link) => brokenLinks(join(root, 'README.md'), `[](${link})`))).toEqual([]);
});

it("the manual's index links to every page of its four parts", () => {
  const index = readFileSync(join(root, 'docs/README.md'), 'utf8');
  const parts = pages.flatMap((page) => /(?:tutorials|guides|reference|concepts)\/[^/]+$/.exec(page) ?? []);
  expect(parts.length).toBeGreaterThan(40);
  expect(parts.filter((page) => !index.includes(`](${page})`))).toEqual([]);
});
