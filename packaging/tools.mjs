// The programs that pack and check packages, and how they are come by: Debian has all of them.
import { run } from '../scripts/setup/child.mjs';
import { Failure } from '../scripts/setup/failure.mjs';
import { step, warn } from '../scripts/setup/progress.mjs';
import { findProgram } from '../scripts/setup/system.mjs';

/** Programs that pack, and the Debian package of each. */
export const packers = { 'dpkg-deb': 'dpkg', rpmbuild: 'rpm' };

const packerOf = { deb: 'dpkg-deb', rpm: 'rpmbuild' };

/**
 * Returns the package formats that this machine can build, and warns about the other one.
 * @returns {Promise<('deb' | 'rpm')[]>}
 * @throws {Failure} if it can build neither
 */
export async function availableFormats() {
  if (canInstall()) await requireTools(packers);
  const kinds = Object.keys(packerOf).filter((kind) => findProgram(packerOf[kind]));
  if (kinds.length === 0)
    throw new Failure({ what: 'cannot build packages: install rpmbuild (package rpm-build) or dpkg-deb' });
  for (const [kind, program] of Object.entries(packerOf))
    if (!kinds.includes(kind)) warn(`skipping the .${kind} packages: ${program} is not installed`);
  return kinds;
}

/**
 * Installs what is missing of the programs that pack, where this is root on a Debian-like machine.
 * @param {Record<string, string>} programs by name, their Debian package
 * @throws {Failure} naming the command that installs them
 */
export async function requireTools(programs) {
  const missing = Object.keys(programs).filter((program) => !findProgram(program));
  if (missing.length === 0) return;
  const names = [...new Set(missing.map((program) => programs[program]))];
  if (!canInstall()) {
    throw new Failure({
      what: `packages cannot be made here: ${missing.join(' and ')} ${missing.length === 1 ? 'is' : 'are'} missing`,
      where: 'PATH',
      next: findProgram('apt-get')
        ? `sudo apt-get install --no-install-recommends ${names.join(' ')}`
        : `sudo dnf install ${missing.map((program) => `/usr/bin/${program}`).join(' ')} (or the same with your package manager)`,
    });
  }
  const env = { ...process.env, LC_ALL: 'C', DEBIAN_FRONTEND: 'noninteractive' };
  await step(`installing ${names.join(', ')} (apt-get)`, async () => {
    const what = `${names.join(' and ')} could not be installed`;
    await run('apt-get', ['update', '-q'], { env, log: 'apt-update-tools', what });
    await run('apt-get', ['install', '-y', '-q', '--no-install-recommends', ...names], {
      env,
      log: 'apt-install-tools',
      what,
    });
  });
}

/** @returns {boolean} */
function canInstall() {
  return process.getuid?.() === 0 && findProgram('apt-get') !== undefined;
}
