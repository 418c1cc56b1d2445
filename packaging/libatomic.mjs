// Node.js 26 needs GCC's libatomic, which minimal hosts lack, so the packages include Debian 12's build. It needs only
// glibc 2.17.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../scripts/setup/child.mjs';
import { aptSources } from '../scripts/setup/debian-mirror.mjs';
import { openPackages } from '../scripts/setup/debian-packages.mjs';
import { downloadPinned, sha256Of } from '../scripts/setup/download-file.mjs';
import { Failure } from '../scripts/setup/failure.mjs';
import { warn } from '../scripts/setup/progress.mjs';
import { requireTools } from './tools.mjs';

/**
 * @typedef {object} LibatomicPin
 * @property {import('../scripts/setup/download-file.mjs').PinnedPackage} package
 * @property {string} path the library's path in that package
 * @property {string} sha256 the library's digest
 */

const suite = 'bookworm';
const directory = 'pool/main/g/gcc-12';
const arHeaderBytes = 60;

/**
 * Prefers apt, which knows this machine's proxy. Without it, or after an update in Debian, downloads the pinned package.
 * @param {LibatomicPin} pin
 * @param {string} architecture
 * @param {string} folder a scratch directory
 * @returns {Promise<Buffer>} the library
 * @throws {Failure}
 */
export async function fetchLibatomic(pin, architecture, folder) {
  const apt = aptSources();
  if (apt?.debianUri !== undefined) {
    const uri = `[arch=${architecture}] ${apt.debianUri}`;
    try {
      return await fetchWithApt({ ...apt.own, uri, suite, components: ['main'] }, pin, architecture);
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      warn(`trying Debian's archived packages: ${error.facts.what}`);
    }
  }
  await requireTools({ xz: 'xz-utils' });
  const mirror = apt?.debianUri ?? process.env.ETCD_AGENT_DEBIAN_MIRROR;
  await unpack(await downloadPinned(pin.package, { directory, mirror, folder }), folder);
  return readFileSync(join(folder, pin.path));
}

/**
 * @param {import('../scripts/setup/debian-mirror.mjs').Archive} archive
 * @param {LibatomicPin} pin
 * @param {string} architecture
 * @returns {Promise<Buffer>}
 */
async function fetchWithApt(archive, pin, architecture) {
  const packages = await openPackages([archive]);
  try {
    const file = join(await packages.unpack(suite, [`libatomic1:${architecture}`]), pin.path);
    if (existsSync(file) && sha256Of(file) === pin.sha256) return readFileSync(file);
    throw new Failure({ what: `${suite} no longer has ${pin.package.name}` });
  } finally {
    packages.close();
  }
}

/**
 * Needs no dpkg: a .deb is an ar archive whose last member holds the files.
 * @param {string} deb @param {string} folder @returns {Promise<void>}
 */
async function unpack(deb, folder) {
  const member = 'data.tar.xz';
  const bytes = readFileSync(deb);
  writeFileSync(join(folder, member), bytes.subarray(bytes.indexOf(member) + arHeaderBytes));
  await run('tar', ['-xJf', member, '--no-same-owner'], {
    cwd: folder,
    log: 'tar-libatomic',
    what: `${deb} could not be unpacked`,
  });
}
