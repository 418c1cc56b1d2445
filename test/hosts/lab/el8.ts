/**
 * Makes a Debian host with rpm and dnf look like EL 8 to packages and to the agent: its name, its presets, the
 * capabilities of its base packages and a local repository. The etcd package imitates that of CentOS 7, the last
 * release to ship one. el-profile.ts adds EL 8's behavior at run time.
 */
import { copyFileSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { type EtcdVersion, etcdBinaries } from '../../support/etcd-binaries.js';
import { leaveUnitEnabled, uninstallEtcd } from './etcd-packages.js';
import type { LabHost } from './host.js';
import { runSlowCommand } from './packages.js';
import { checkoutDir } from './paths.js';

const repository = '/srv/packages';
/** The directory on the host for files that rpmbuild packages. */
const sources = '/srv/sources';

/** Call this before the host boots. */
export function emulateEl8(host: LabHost): void {
  uninstallEtcd(host);
  leaveUnitEnabled(host);
  const release = ['NAME="Rocky Linux"', 'ID="rocky"', 'ID_LIKE="rhel centos fedora"', 'VERSION_ID="8.10"'];
  host.write('/etc/os-release', `${release.join('\n')}\nPRETTY_NAME="Rocky Linux 8.10"\n`);
  // Unlike Debian, EL enables a new unit only if a preset says so.
  host.write('/usr/lib/systemd/system-preset/99-default-disable.preset', 'disable *\n');
  host.write('/etc/systemd/system-preset/50-somebody.preset', 'enable etcd.service\n');
  // Debian's rpm has one database per user, so a sudo user would not see the installed packages.
  host.write('/etc/rpm/macros', '%_dbpath /var/lib/rpm\n');
  const settings = ['name=local', `baseurl=file://${repository}`, 'gpgcheck=0', 'metadata_expire=1'];
  host.write('/etc/yum.repos.d/local.repo', `[local]\n${settings.join('\n')}\n`);
  mkdirSync(host.path(repository), { recursive: true });
}

/** Adds packages to the repository, along with an empty one that stands in for EL's base packages. */
export async function publishRpms(host: LabHost, ...rpms: string[]): Promise<void> {
  for (const rpm of rpms) copyFileSync(rpm, host.path(`${repository}/${basename(rpm)}`));
  if ((await host.run('test', '-e', `${repository}/noarch`)).code !== 0) await pack(host, distributionSpec());
  await runSlowCommand(host, 'createrepo_c', '-q', repository);
  // dnf would reuse metadata that is less than a second old.
  rmSync(host.path('/var/cache/dnf'), { recursive: true, force: true });
}

/** Adds an etcd package to the repository. */
export async function publishEtcdRpm(host: LabHost, version: EtcdVersion): Promise<void> {
  mkdirSync(host.path(sources), { recursive: true });
  const { etcd, etcdctl } = etcdBinaries(version);
  const unit = join(checkoutDir, 'test', 'hosts', 'testdata', 'centos7-etcd.service');
  copyFileSync(etcd, host.path(`${sources}/etcd`));
  copyFileSync(etcdctl, host.path(`${sources}/etcdctl`));
  host.write(`${sources}/etcd.service`, readFileSync(unit, 'utf8'));
  host.write(`${sources}/etcd.conf`, etcdConf);
  await pack(host, etcdSpec(version));
  rmSync(host.path(sources), { recursive: true });
  await publishRpms(host);
}

export function dnf(host: LabHost, ...words: string[]): Promise<string> {
  return runSlowCommand(host, 'dnf', '-y', '--releasever=8', ...words);
}

/**
 * Runs `during` with an unreachable repository that dnf may not skip, as on an EL host without a network. Debian's
 * dnf.conf would skip it.
 */
export async function withUnreachableRepository<T>(host: LabHost, during: () => Promise<T>): Promise<T> {
  const file = '/etc/yum.repos.d/baseos.repo';
  // The port is closed, so the connection is refused immediately.
  const settings = ['name=baseos', 'baseurl=http://127.0.0.1:9/', 'skip_if_unavailable=False', 'gpgcheck=0'];
  host.write(file, `[baseos]\n${settings.join('\n')}\n`);
  try {
    return await during();
  } finally {
    rmSync(host.path(file));
  }
}

async function pack(host: LabHost, spec: string): Promise<void> {
  const file = '/srv/package.spec';
  host.write(file, spec);
  const macros = {
    _rpmdir: repository,
    _topdir: '/var/tmp/rpmbuild',
    // No compression, for speed.
    _binary_payload: 'w0.gzdio',
    debug_package: '%{nil}',
    __os_install_post: '%{nil}',
  };
  const define = Object.entries(macros).flatMap(([name, value]) => ['--define', `${name} ${value}`]);
  await runSlowCommand(host, 'rpmbuild', '-bb', '--quiet', ...define, file);
}

/**
 * The only capabilities that our packages may require: EL 8's symbols of glibc 2.28 and of GCC 8's libstdc++ and
 * libgcc, and the base packages of every EL. dnf refuses a package that requires anything else.
 */
function el8Provides(): string[] {
  const range = (start: string, first: number, last: number) =>
    Array.from({ length: last - first + 1 }, (_, n) => `${start}${first + n}`);
  const glibc = [
    ...['2.2.5', '2.2.6', '2.3.2', '2.3.3', '2.3.4'].map((version) => `GLIBC_${version}`),
    ...range('GLIBC_2.', 3, 28),
  ];
  const gcc = ['3.0', '3.3', '3.3.1', '3.4', '3.4.2', '3.4.4', '4.0.0', '4.2.0', '4.3.0', '4.7.0', '4.8.0'];
  const symbols: Readonly<Record<string, readonly string[]>> = {
    'ld-linux-x86-64.so.2': glibc,
    'libc.so.6': glibc,
    'libdl.so.2': glibc,
    'libm.so.6': glibc,
    'libpthread.so.0': glibc,
    'libgcc_s.so.1': [...gcc, '7.0.0'].map((version) => `GCC_${version}`),
    'libstdc++.so.6': [
      ...['GLIBCXX_3.4', ...range('GLIBCXX_3.4.', 1, 25)],
      ...['CXXABI_1.3', ...range('CXXABI_1.3.', 1, 11)],
    ],
  };
  return [
    ...['/bin/sh', 'systemd', 'shadow-utils', 'rtld(GNU_HASH)'],
    ...Object.entries(symbols).flatMap(([library, versions]) =>
      ['', ...versions].map((version) => `${library}(${version})(64bit)`),
    ),
  ];
}

function distributionSpec(): string {
  return `Name: distribution
Version: 1
Release: 1
Summary: What Debian has and no RPM says
License: none
BuildArch: noarch
AutoReqProv: no
${el8Provides()
  .map((each) => `Provides: ${each}`)
  .join('\n')}
%description
%files
`;
}

/** The active settings of CentOS 7's etcd.conf: a standalone etcd on the same ports as ours. */
const etcdConf = `#[Member]
ETCD_DATA_DIR="/var/lib/etcd/default.etcd"
ETCD_LISTEN_CLIENT_URLS="http://localhost:2379"
ETCD_NAME="default"
#[Clustering]
ETCD_ADVERTISE_CLIENT_URLS="http://localhost:2379"
`;

function etcdSpec(version: string): string {
  return `Name: etcd
Version: ${version}
Release: 1
Summary: A highly-available key value store
License: Apache-2.0
AutoReqProv: no
Requires: /bin/sh
Requires(pre): shadow-utils
Requires(post): systemd
%description
%install
cd ${sources}
install -D -t %{buildroot}/usr/bin etcd etcdctl
install -D -m 644 -t %{buildroot}/usr/lib/systemd/system etcd.service
install -D -m 644 -t %{buildroot}/etc/etcd etcd.conf
install -d %{buildroot}/var/lib/etcd
%pre
getent group etcd >/dev/null || groupadd -r etcd
getent passwd etcd >/dev/null || useradd -r -g etcd -d /var/lib/etcd -s /sbin/nologin -c 'etcd user' etcd
%post
if [ $1 -eq 1 ]; then systemctl preset etcd.service >/dev/null 2>&1 || :; fi
%files
/usr/bin/*
/usr/lib/systemd/system/etcd.service
%config(noreplace) /etc/etcd/etcd.conf
%dir %attr(-, etcd, etcd) /var/lib/etcd
`;
}
