import { describe, expect, it } from 'vitest';
import { explainPackageFailure, packageChoice, packageManagerPaths, packageSteps } from './packages.js';

const choose = (osRelease: string, programs: readonly string[] = packageManagerPaths) =>
  packageChoice({ osRelease, programs, systemd: true });

describe('package manager selection', () => {
  it.each([
    ['Debian 12', 'ID=debian\nVERSION_ID="12"\n', 'apt'],
    ['Ubuntu', 'ID=ubuntu\nID_LIKE=debian\n', 'apt'],
    ['Rocky 9', 'ID="rocky"\nID_LIKE="rhel centos fedora"\n', 'dnf'],
    ['CentOS Stream', 'ID="centos"\nID_LIKE="rhel fedora"\n', 'dnf'],
    ['Fedora', 'ID=fedora\n', 'dnf'],
    ['RHEL', "ID='rhel'\n", 'dnf'],
  ])('selects the native package manager on %s', (_name, osRelease, manager) => {
    expect(choose(osRelease)).toMatchObject({ kind: 'available', manager });
  });

  it('selects yum on CentOS without dnf', () => {
    expect(choose('ID="centos"\n', ['/usr/bin/yum'])).toMatchObject({ manager: 'yum', packages: ['etcd'] });
  });

  it('selects apt on Debian even if dnf is installed', () => {
    expect(choose('ID=debian\n')).toMatchObject({ manager: 'apt', packages: ['etcd-server', 'etcd-client'] });
  });

  it.each([
    ['an unknown system', 'ID=alpine\n', packageManagerPaths],
    ['no os-release', '', packageManagerPaths],
    ['Debian without apt', 'ID=debian\n', []],
    ['RHEL without dnf or yum', 'ID=rhel\n', ['/usr/bin/apt-get']],
  ])('reports why no package manager is available with %s', (_name, osRelease, programs) => {
    expect(choose(osRelease, programs)).toEqual({ kind: 'unavailable', why: expect.stringMatching(/\w+/) });
  });

  it('reports that package installation requires systemd', () => {
    const choice = packageChoice({ osRelease: 'ID=debian\n', programs: packageManagerPaths, systemd: false });
    expect(choice).toMatchObject({
      kind: 'unavailable',
      why: expect.stringContaining('needs systemd'),
    });
  });
});

describe('package installation steps', () => {
  it('run exactly the expected commands', () => {
    const lines = (['apt', 'dnf', 'yum'] as const).flatMap((manager) =>
      packageSteps(manager, true).map(({ argv }) =>
        argv.filter((word) => !/^(-o$|\w+::)/.test(word)).join(' '),
      ),
    );
    expect(lines).toEqual([
      '/usr/bin/dpkg --force-confdef --force-confold --configure -a',
      '/usr/bin/apt-get -q -y update',
      '/usr/bin/apt-get -q -y --no-install-recommends install etcd-server etcd-client',
      '/usr/bin/dnf -y -q install etcd',
      '/usr/bin/yum -y -q install etcd',
    ]);
  });

  it("skip dpkg recovery unless the agent's own installation was interrupted", () => {
    expect(packageSteps('apt', false).map(({ name }) => name)).toEqual([
      'etcd-agent-apt-update',
      'etcd-agent-apt-install',
    ]);
  });
});

describe('explainPackageFailure', () => {
  it.each([
    ['E: Unable to locate package etcd-server', /no etcd package/],
    ['Error: Unable to find a match: etcd', /no etcd package/],
    ['No match for argument: etcd', /no etcd package/],
    ['E: Failed to fetch http://x/y  Temporary failure resolving', /cannot reach its repositories/],
    ['Curl error (6): Could not resolve hostname', /cannot reach its repositories/],
    ["E: dpkg was interrupted, you must manually run 'dpkg --configure -a'", /interrupted/],
    ['E: Could not get lock /var/lib/dpkg/lock-frontend', /another package manager/],
    [
      'Public key for etcd-3.4.23-1.x86_64.rpm is not installed\nError: GPG check FAILED',
      /signing key is missing/,
    ],
    [
      'E: There were unauthenticated packages and -y was used without --allow-unauthenticated',
      /signing key is missing/,
    ],
    ['Importing GPG key 0x1:\nCurl error (6): Could not resolve host', /cannot reach its repositories/],
    // An excerpt from the repository settings that dnf prints when the signing key is missing.
    ['Problem repository: [baseos]\nip_resolve: whatever\n', /the package manager failed/],
    ['something else', /failed/],
  ])('gives a cause and a next step for %j', (tail, cause) => {
    expect(explainPackageFailure(tail)).toEqual({
      cause: expect.stringMatching(cause),
      next: expect.stringMatching(/\w+/),
    });
  });
});
