// The runtime of the packages: the official Node.js build from npm, and the libatomic that it needs, both pinned in
// runtime.json. It is not a dependency in package.json, because only a package build needs these 150 MB. It runs on
// glibc 2.28 or later, as in EL 8 and Debian 10.
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { capture, run } from '../scripts/setup/child.mjs';
import { sha256Of } from '../scripts/setup/download-file.mjs';
import { Failure } from '../scripts/setup/failure.mjs';
import { cache, root, scratch } from '../scripts/setup/paths.mjs';
import { step } from '../scripts/setup/progress.mjs';
import { fetchLibatomic } from './libatomic.mjs';
import { addRunpath } from './runpath.mjs';

const pins = JSON.parse(readFileSync(join(root, 'packaging', 'runtime.json'), 'utf8'));

/** The versions of Node.js and libatomic in the packages, and their checksums for each architecture. */
export const runtimePin = pins;

/**
 * Fetches the runtime unless it is in the cache.
 * @returns {Promise<{ node: string, libatomic: string, licence: string }>} the paths of its files
 * @throws {Failure} when it cannot be had, or is not the one that was pinned
 */
export async function runtime(architecture = 'amd64') {
  const pin = { version: pins.version, ...pins[architecture] };
  const home = join(cache, 'runtime', `${pin.version}-${architecture}`);
  const found = filesIn(home);
  if (!existsSync(home))
    await step(`fetching Node ${pin.version} for ${architecture}`, () => fetchInto(home, pin, architecture));
  // It has lain there: half of it may be missing since the power went.
  checkDigest(found.node, pin.program, home);
  checkDigest(found.libatomic, pin.libatomic.sha256, home);
  return found;
}

/** Path of the same program, or of this very Node where that one cannot be had or does not run. */
export async function runtimeOrOwn() {
  if (process.arch !== 'x64') return process.execPath;
  try {
    const { node } = await runtime();
    return (await capture(node, ['--version'])).code === 0 ? node : process.execPath;
  } catch {
    return process.execPath;
  }
}

/** @param {string} home @returns {{ node: string, libatomic: string, licence: string }} */
function filesIn(home) {
  return {
    node: join(home, 'package', 'bin', 'node'),
    libatomic: join(home, 'package', 'lib', 'libatomic.so.1'),
    licence: join(home, 'package', 'LICENSE'),
  };
}

/** @param {string} file @param {string} expected @param {string} home @returns {void} */
function checkDigest(file, expected, home) {
  const digest = sha256Of(file);
  if (digest === expected) return;
  throw new Failure({
    what: `a file of the cached runtime does not match packaging/runtime.json: its SHA-256 is ${digest}`,
    where: file,
    next: `rm -r ${home}; npm run package`,
  });
}

async function fetchInto(home, pin, architecture) {
  mkdirSync(scratch, { recursive: true });
  const half = mkdtempSync(join(scratch, 'runtime-'));
  const what = `${pin.package} ${pin.version} could not be fetched`;
  const { stdout } = await run('npm', ['pack', '--silent', `${pin.package}@${pin.version}`], {
    cwd: half,
    log: 'npm-pack-runtime',
    what,
    next: 'run the same command again',
  });
  const archive = join(half, stdout.trim().split('\n').at(-1));
  checkIntegrity(archive, pin);
  const members = ['package/bin/node', 'package/LICENSE'];
  await run('tar', ['-xzf', archive, '--no-same-owner', '-C', half, ...members], {
    log: 'tar-runtime',
    what,
  });
  rmSync(archive);
  const { node, libatomic } = filesIn(half);
  // LD_LIBRARY_PATH would not do, because etcd's unit runs the database check with an empty environment.
  writeFileSync(node, addRunpath(readFileSync(node)));
  mkdirSync(dirname(libatomic));
  writeFileSync(libatomic, await fetchLibatomic(pin.libatomic, architecture, half));
  mkdirSync(join(cache, 'runtime'), { recursive: true });
  renameSync(half, home);
}

function checkIntegrity(archive, pin) {
  const digest = createHash('sha512').update(readFileSync(archive)).digest('base64');
  if (`sha512-${digest}` === pin.integrity) return;
  throw new Failure({
    what: `what the registry has as ${pin.package} ${pin.version} is not what was pinned`,
    where: 'packaging/runtime.json',
    cause: `it has sha512-${digest}`,
    next: 'do not use it; find out why it has changed (npm config get registry)',
  });
}
