// An .rpm of what is in a package, packed by rpmbuild.
import { mkdirSync, readdirSync, renameSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { capture, run } from '../scripts/setup/child.mjs';
import { Failure } from '../scripts/setup/failure.mjs';
import { warn } from '../scripts/setup/progress.mjs';
import { findProgram } from '../scripts/setup/system.mjs';
import { maintainer } from './contents.mjs';
import { rpmArchitectures } from './packages.mjs';
import { scriptsOf } from './scripts.mjs';
import { stage } from './stage.mjs';

export function rpmName({ name }, { version, architecture }) {
  return `${name}-${version}-1.${rpmArchitectures[architecture]}.rpm`;
}

/**
 * @param {import('./contents.mjs').Entry[]} entries
 * @param {{ release: import('./contents.mjs').Release, level: number, work: string, out: string }} options as makeDeb
 * @throws {Failure} with what rpmbuild says
 */
export async function makeRpm(product, entries, { release, level, work, out }) {
  const tree = join(work, 'tree');
  const packed = join(work, 'packed');
  stage(tree, entries, release.seconds);
  mkdirSync(packed, { recursive: true });
  const spec = join(work, `${product.name}.spec`);
  writeFileSync(spec, specOf(product, entries, release));
  const macros = {
    _topdir: join(work, 'rpmbuild'),
    _rpmdir: packed,
    _rpmfilename: '%{NAME}-%{VERSION}-%{RELEASE}.%{ARCH}.rpm',
    _staged: tree,
    _binary_payload: `w${level}.gzdio`,
    // The same bytes wherever and whenever it is built.
    _buildhost: 'localhost',
    use_source_date_epoch_as_buildtime: '1',
    clamp_mtime_to_source_date_epoch: '1',
    optflags: '%{nil}',
    // Strip, debug packages and links by build id would change the runtime or leave half of it elsewhere.
    debug_package: '%{nil}',
    __os_install_post: '%{nil}',
    _build_id_links: 'none',
    // The bundled libatomic is private: the host need not have one, and other packages cannot use this one.
    __requires_exclude: '^libatomic',
    __provides_exclude: '^libatomic',
  };
  const defines = Object.entries(macros).flatMap(([name, value]) => ['--define', `${name} ${value}`]);
  await run(
    'rpmbuild',
    ['-bb', '--target', `${rpmArchitectures[release.architecture]}-linux`, ...defines, spec],
    {
      cwd: work,
      env: { ...process.env, LC_ALL: 'C', TZ: 'UTC', SOURCE_DATE_EPOCH: String(release.seconds) },
      log: `rpmbuild-${product.name}-${release.architecture}`,
      what: `${rpmName(product, release)} could not be made`,
    },
  );
  const [made] = readdirSync(packed);
  renameSync(join(packed, made), join(out, rpmName(product, release)));
}

/** Returns the fingerprint of the one secret GPG key that `name` selects. Throws a Failure unless that key can sign. */
export async function findSigningKey(name) {
  const { stdout } = await capture('gpg', ['--batch', '--with-colons', '--list-secret-keys', '--', name]);
  const records = stdout.split('\n').map((line) => line.split(':'));
  // Field 12 lists the capabilities. A capital S means that the key or one of its subkeys can sign now.
  const keys = records.flatMap((fields, at) =>
    fields[0] === 'sec' && fields[11].includes('S')
      ? [{ algorithm: fields[3], fingerprint: records[at + 1][9] }]
      : [],
  );
  if (keys.length !== 1) {
    throw new Failure({
      what: `expected one secret GPG key that can sign, found ${keys.length}`,
      where: `--sign ${name}`,
      next: 'gpg --list-secret-keys   # then pass the fingerprint of an unexpired key to --sign',
    });
  }
  if (keys[0].algorithm !== '1')
    warn('the signing key is not an RSA key; EL 8 may be unable to verify its signatures');
  return keys[0].fingerprint;
}

/** Signs an .rpm in place. gpg-agent asks for the passphrase if the key has one. */
export async function signRpm(file, fingerprint) {
  // rpm's default is /usr/bin/gpg2, which Debian does not install.
  const gpg = findProgram('gpg');
  const macros = [`__gpg ${gpg}`, `_gpg_name ${fingerprint}`, '_gpg_digest_algo sha256'];
  await run('rpmsign', ['--addsign', ...macros.flatMap((macro) => ['--define', macro]), file], {
    log: `rpmsign-${basename(file)}`,
    what: `${basename(file)} could not be signed`,
    next: 'if the key has a passphrase, run export GPG_TTY=$(tty), then run the same command again',
  });
}

function specOf(product, entries, { version, seconds, architecture }) {
  const { name, summary, description, needsSystemd } = product;
  const scripts = Object.entries(scriptsOf(product, 'rpm'));
  const date = new Date(seconds * 1000).toUTCString().replace(/^(\w+), (\d+) (\w+) (\d+) .*$/, '$1 $3 $2 $4');
  return `Name: ${name}
Version: ${version}
Release: 1
Summary: ${summary}
License: Apache-2.0 AND MIT AND BSD-3-Clause AND ISC AND BSD-2-Clause AND GPL-3.0-or-later WITH GCC-exception-3.1
Group: System Environment/Daemons
Packager: ${maintainer}
URL: https://etcd.io/
ExclusiveArch: ${rpmArchitectures[architecture]}
${needsSystemd ? 'Requires(post): systemd\nRequires(preun): systemd\nRequires(postun): systemd\n' : ''}
%description
${description.join('\n')}

%install
mkdir -p %{buildroot}
cp -al %{_staged}/. %{buildroot}/
${scripts.map(([script, text]) => `\n%${script}\n${text.replaceAll('%', '%%')}`).join('')}
%files
${[...ownDirectories(entries), ...entries.map(fileLine)].join('\n')}

%changelog
* ${date} ${maintainer} - ${version}-1
- Version ${version}. See CHANGELOG.md for the changes.
`;
}

/** Directories that no other package has. */
function ownDirectories(entries) {
  const own =
    /^(?:\/usr\/(?:lib|share\/doc|share\/licenses)|\/etc)\/etcd-(?:agent|coordinator)(?:\/[^/]+)*(?=\/)/;
  const folders = entries.map(({ path }) => own.exec(path)?.[0]).filter((folder) => folder !== undefined);
  return [...new Set(folders)].sort().map((folder) => `%dir %attr(0755, root, root) ${folder}`);
}

const directives = { configuration: '%config(noreplace) ', licence: '%license ', document: '%doc ' };

function fileLine({ path, mode, kind, link }) {
  if (link !== undefined) return path;
  return `${directives[kind] ?? ''}%attr(0${mode.toString(8)}, root, root) ${path}`;
}
