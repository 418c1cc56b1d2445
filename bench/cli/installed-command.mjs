// A command as its package installs it, in a folder instead of the root of a host.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { workingTree } from '../../test/dist/bench/support/checkouts.js';

const architecture = process.arch === 'x64' ? 'amd64' : process.arch;

/** @returns {Promise<{ node: string, command: string }>} the Node that the package brings, and its command in /usr/bin */
export async function installedCommand(root, wanted = 'coordinator', checkout = workingTree) {
  const packaging = (name) => import(pathToFileURL(join(checkout.root, 'packaging', name)).href);
  const { contentsOf, partsOf } = await packaging('contents.mjs');
  const { folderOf, packages } = await packaging('packages.mjs');
  const { stage } = await packaging('stage.mjs');
  const product = packages.find(({ program }) => program === wanted);
  const { version } = JSON.parse(readFileSync(join(checkout.root, 'package.json'), 'utf8'));
  const release = { version, seconds: 0 };
  const entries = contentsOf(product, 'deb', release, await partsOf(product, architecture));
  const path = `/usr/bin/${product.command}`;
  const folder = folderOf(product);
  const moved = entries.map((entry) =>
    entry.path === path
      ? { ...entry, contents: entry.contents.replaceAll(folder, join(root, folder)) }
      : entry,
  );
  stage(root, moved, release.seconds);
  return { node: join(root, folder, 'bin', 'node'), command: join(root, path) };
}
