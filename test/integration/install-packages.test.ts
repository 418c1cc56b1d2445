/** Tests which package `coordinator install` gives each host, with a mock ssh that reports the hosts' systems. */
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, beforeEach, expect, test } from 'vitest';
import { expectExit, type TestCluster, testCluster } from '../support/index.js';

const magic = { deb: Buffer.from('!<arch>\n'), rpm: Buffer.from([0xed, 0xab, 0xee, 0xdb]) };

const systems = {
  'debian-arm64': probe('Debian GNU/Linux 12', 'aarch64', '2.36', 252, ['dpkg', 'apt-get']),
  'el9-arm64': probe('Rocky Linux 9', 'aarch64', '2.34', 252, ['rpm', 'dnf']),
  el8: probe('Rocky Linux 8', 'x86_64', '2.28', 239, ['rpm', 'dnf']),
  el7: probe('CentOS Linux 7 (Core)', 'x86_64', '2.17', 219, ['rpm', 'yum']),
};

/** Logs the name of each remote script. The destination names the file that holds the host's probe output. */
const mockSsh = `#!/bin/sh
here=$(dirname "$0")
# Report a running master, so that the coordinator starts none.
if [ "$1" = -O ]; then exit 0; fi
while [ "$1" != -- ]; do shift; done
script=$(grep -a '^[a-z_]*() {' | cut -d '(' -f 1)
echo "$script" >>"$here/calls"
case $script in
  probe_host) cat "$here/$2" ;;
  create_upload_dir) echo directory /var/tmp/etcd-agent-install.ab.cd ;;
  install_package) cat "$here/rejection"; exit 1 ;;
esac
`;

let cluster: TestCluster;
const mock = (name: string) => join(cluster.dir, 'mock', name);

beforeAll(async () => {
  cluster = await testCluster({});
  await cluster.must(['init', '-f', cluster.topologyFile]);
  mkdirSync(mock('.'));
  writeFileSync(mock('ssh'), mockSsh, { mode: 0o755 });
  for (const [name, text] of Object.entries(systems)) writeFileSync(mock(name), text);
});
beforeEach(() => rmSync(mock('calls'), { force: true }));

test('each host gets the newest package for its format and architecture from a wildcard', async () => {
  const newest = [
    'etcd-agent_0.10.0-1_arm64.deb',
    'etcd-agent-0.10.0-1.aarch64.rpm',
    'etcd-agent-0.10.0-1.x86_64.rpm',
  ];
  const others = ['etcd-agent_0.11.0-1_amd64.deb', ...newest.map((name) => name.replace('0.10.0', '0.9.0'))];
  const files = [...others, ...newest].map((name) => packageFile(name));
  for (const [at, system] of ['debian-arm64', 'el9-arm64', 'el8'].entries()) {
    const outcome = await install(system, '--dry-run', '--package', ...files);
    expectExit(outcome, 0);
    expect([...others, ...newest].filter((name) => outcome.stdout.includes(name))).toEqual([newest[at]]);
  }
});

test.each([
  ['0.2.0-1', false],
  ['100.0.0-1', true],
])('the package %s causes a warning only if it is newer than the coordinator', async (version, warns) => {
  const outcome = await install(
    'el8',
    '--dry-run',
    '--package',
    packageFile(`etcd-agent-${version}.x86_64.rpm`),
  );
  expectExit(outcome, 0);
  expect(outcome.stderr.includes('upgrade the coordinator first')).toBe(warns);
});

test('two different files with the same version are a usage error', async () => {
  const name = 'etcd-agent-0.2.0-1.x86_64.rpm';
  expectExit(await install('el8', '--package', packageFile(name), packageFile(name, 'signed')), 2);
  expect(existsSync(mock('calls'))).toBe(false);
});

test.each([
  ['a host without a package for its architecture', 'el9-arm64', ['aarch64', 'x86_64']],
  ['EL 7', 'el7', ['CentOS Linux 7', 'systemd 219', 'glibc 2.17']],
])('%s is refused with the reason, before anything changes', async (_host, system, facts) => {
  const stateFiles = () =>
    readdirSync(cluster.stateDir, { recursive: true }).filter((name) => /token/.test(String(name)));
  const before = stateFiles();
  const outcome = await install(system, '--package', packageFile('etcd-agent-0.2.0-1.x86_64.rpm'));
  expectExit(outcome, 6);
  for (const fact of facts) expect(errorOf(outcome.stdout).what).toContain(fact);
  expect(readFileSync(mock('calls'), 'utf8')).toBe('probe_host\n');
  expect(stateFiles()).toEqual(before);
});

test.each([
  ['Package etcd-agent.rpm is not signed', { sign: true, import: true }],
  ['Public key for etcd-agent.rpm is not installed', { sign: false, import: true }],
  ['No space left on device', { sign: false, import: false }],
])(
  'if a host rejects the agent package with "%s", signing or importing a key is advised only for a signature error',
  async (message, expected) => {
    writeFileSync(mock('rejection'), `${message}\n`);
    const outcome = await install('el8', '--package', packageFile('etcd-agent-0.2.0-1.x86_64.rpm'));
    expectExit(outcome, 1);
    const { next } = errorOf(outcome.stdout);
    expect({ sign: next.includes('--sign'), import: next.includes('rpm --import') }).toEqual(expected);
  },
);

test('a truncated package is blamed on the file, not on the host', async () => {
  writeFileSync(mock('rejection'), 'E: Could not read meta data from etcd-agent.deb\n');
  const outcome = await install('debian-arm64', '--package', packageFile('etcd-agent_0.2.0-1_arm64.deb'));
  expectExit(outcome, 1);
  expect(errorOf(outcome.stdout).next).toContain('damaged --package file');
});

test('each state directory has its own tag, which selects the earlier uploads that it removes', async () => {
  const copy = join(cluster.dir, 'copy');
  cpSync(cluster.stateDir, copy, { recursive: true });
  const file = packageFile('etcd-agent-0.2.0-1.x86_64.rpm');
  const tagOf = async (...options: string[]) => {
    const { stdout } = await install('el8', '--dry-run', '--package', file, ...options);
    return /etcd-agent-install\.(\w+)\./.exec(stdout)![1];
  };
  const own = await tagOf();
  expect(await tagOf()).toBe(own);
  expect(await tagOf('--state', copy)).not.toBe(own);
});

function install(system: string, ...words: string[]) {
  const env = { PATH: `${mock('.')}:/usr/bin:/bin` };
  return cluster.coordinator(['install', 'etcd0', '--host', `etcd0=${system}`, '-o', 'json', ...words], {
    env,
  });
}

function errorOf(stdout: string): { what: string; next: string } {
  return JSON.parse(stdout).nodes[0].error;
}

function packageFile(name: string, variant = 'plain'): string {
  const file = join(cluster.dir, variant, name);
  mkdirSync(join(cluster.dir, variant), { recursive: true });
  writeFileSync(file, Buffer.concat([magic[name.endsWith('.deb') ? 'deb' : 'rpm'], Buffer.from(variant)]));
  return file;
}

function probe(name: string, machine: string, glibc: string, systemd: number, programs: string[]): string {
  const facts = [
    `os.name ${name}`,
    `machine ${machine}`,
    `libc glibc ${glibc}`,
    'init systemd',
    `systemd systemd ${systemd}`,
  ];
  const lines = [
    'begin 1',
    ...facts,
    ...programs.map((each) => `program ${each}`),
    'user root',
    'root root',
    'end 1',
  ];
  return lines.map((line) => `probe ${line}\n`).join('');
}
