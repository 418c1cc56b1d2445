// npm run release: `build TAG` writes a release to packaging/out/release, and `draft TAG` uploads it to GitHub as a draft.
// These scripts import only Node.js, so that the job that may write to the repository installs nothing.
import { join } from 'node:path';
import { buildRelease } from './build-release.mjs';
import { draftRelease } from './draft-release.mjs';
import { ReleaseError } from './programs.mjs';

const usage = 'Usage: npm run release -- build|draft vX.Y.Z';
const root = join(import.meta.dirname, '..', '..');
const directory = join(root, 'packaging', 'out', 'release');
const [action, tag, ...extra] = process.argv.slice(2);

try {
  if (tag === undefined || extra.length > 0) throw new ReleaseError(usage);
  if (action === 'build')
    await buildRelease({ root, directory, tag, armoredKey: process.env.RELEASE_GPG_KEY });
  else if (action === 'draft') draftRelease({ directory, tag, provenance: process.env.RELEASE_PROVENANCE });
  else throw new ReleaseError(usage);
} catch (error) {
  if (!(error instanceof ReleaseError)) throw error;
  console.error(`error: ${error.message}`);
  process.exitCode = 1;
}
