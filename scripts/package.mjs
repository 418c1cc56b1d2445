// npm run package: etcd-agent and etcd-coordinator as .deb and .rpm, and both programs as a tarball for npm, in packaging/out/.
// A .deb or .rpm that has not changed is not made again. `--lint` has rpmlint and lintian judge them, which takes some minutes: exit
// code 1 where they find what is not waived.
// `--arch amd64|arm64|all` selects the architectures (default: amd64). `--sign KEY` signs the .rpm files with a GPG key.
// Options, for tests: --version X.Y.Z[+BUILD], --out FOLDER, --package NAME, --level 0..9 (of gzip).
import { rmSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { buildPackages, levelDefault, outDefault } from '../packaging/build.mjs';
import { lint, linters } from '../packaging/check.mjs';
import { packNpm } from '../packaging/npm.mjs';
import { packages, rpmArchitectures } from '../packaging/packages.mjs';
import { findSigningKey } from '../packaging/rpm.mjs';
import { sourceVersion } from '../packaging/source-version.mjs';
import { availableFormats, requireTools } from '../packaging/tools.mjs';
import { build } from './setup/build.mjs';
import { installDependencies } from './setup/dependencies.mjs';
import { Failure, runScript } from './setup/failure.mjs';
import { withLock } from './setup/lock.mjs';
import { checkNode } from './setup/node-version.mjs';
import { cache, scratch } from './setup/paths.mjs';

await runScript(async () => {
  checkNode();
  const options = readOptions();
  const found = [];
  await withLock(cache, async () => {
    rmSync(scratch, { recursive: true, force: true });
    const signs = options.sign !== undefined;
    const kinds = await availableFormats();
    await requireTools({
      ...(options.lint && kinds.includes('deb') && { lintian: linters.lintian }),
      ...(options.lint && kinds.includes('rpm') && { rpmlint: linters.rpmlint }),
      ...(signs && { gpg: 'gnupg', rpmbuild: 'rpm', rpmsign: 'rpm' }),
    });
    const signingKey = signs ? await findSigningKey(options.sign) : undefined;
    await installDependencies();
    await build();
    const source = await sourceVersion();
    const release = { ...source, version: options.version ?? source.version };
    const files = await buildPackages({ ...options, release, kinds, signingKey });
    if (options.wanted.length === packages.length) files.push(await packNpm(options.out, release.version));
    for (const file of files) {
      const mebibytes = (statSync(file).size / 1024 ** 2).toFixed(1);
      console.log(`${file} (${mebibytes} MiB)`);
      if (options.lint && !file.endsWith('.tgz')) found.push(...(await lint(file)));
    }
  });
  for (const line of found) console.log(line);
  if (options.lint && found.length === 0) console.log('the linters find nothing that is not waived');
  return found.length === 0 ? 0 : 1;
});

function readOptions() {
  const string = { type: 'string' };
  try {
    const { values } = parseArgs({
      options: {
        version: string,
        out: string,
        package: string,
        level: string,
        arch: { type: 'string', default: 'amd64' },
        sign: string,
        lint: { type: 'boolean', default: false },
      },
    });
    const { version, out = outDefault, package: only, level = String(levelDefault) } = values;
    const known = only === undefined || packages.some(({ name }) => name === only);
    if (
      (version !== undefined && !/^\d+\.\d+\.\d+(\+[\da-z.]+)?$/.test(version)) ||
      !/^\d$/.test(level) ||
      !known
    )
      throw new Error('a value is not of its option');
    const wanted = packages.filter(({ name }) => only === undefined || name === only);
    const architectures = Object.entries(rpmArchitectures)
      .filter((names) => ['all', ...names].includes(values.arch))
      .map(([name]) => name);
    if (architectures.length === 0) throw new Error('--arch must be amd64, arm64 or all');
    if (values.sign?.trim() === '')
      throw new Error('--sign requires a GPG key ID, fingerprint or email address');
    const { lint, sign } = values;
    return { version, out: resolve(out), level: Number(level), wanted, architectures, lint, sign };
  } catch (error) {
    throw new Failure({
      what: error.message,
      where: process.argv.slice(2).join(' '),
      next: 'npm run package',
    });
  }
}
