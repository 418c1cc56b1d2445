/**
 * Checks the exact command for each step. Topology values must never reach a shell, and secrets must never be passed as
 * arguments.
 */

import { execFileSync, spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { buildHostSshCalls } from './calls.js';
import { errorOutputLinesMax } from './install-host.js';
import type { LocalPackage } from './plan/plan.js';
import { checkedRemoteArgs } from './remote-shell.js';
import * as scripts from './scripts.js';
import { formatSshCall, manualSshCommand, type SshSettings } from './ssh.js';

const settings: SshSettings = {
  options: ['ProxyJump=bastion'],
  configFile: "/home/ann/my config's",
  user: 'ann',
};
const directory = '/var/tmp/etcd-agent-install.abc.0123456789';
const file: LocalPackage = {
  kind: 'deb',
  version: '0.1.0~rc1',
  machine: 'x86_64',
  path: '/home/ann/a b;c/etcd-agent_0.1.0~rc1_amd64.deb',
  sha256: 'aa',
};
const calls = buildHostSshCalls('192.168.124.22', settings, 'abc', true);
const all = [
  calls.probe(),
  calls.createUploadDir(),
  calls.copy({ kind: 'copy', file }, directory),
  calls.install({ kind: 'install', by: 'apt', file }, directory),
  calls.installFromRepository({ kind: 'installFromRepository', by: 'dnf' }),
  calls.token(),
  calls.enable(),
  calls.removeUploadDir(directory),
  calls.diagnose(),
];

it('remote commands contain no shell metacharacters', () => {
  for (const { command } of all) expect(() => checkedRemoteArgs(command)).not.toThrow();
});

it.each([
  'a b',
  '$(id)',
  '`id`',
  'a;b',
  "a'b",
  'a"b',
  'a\nb',
  'a*',
  '~root',
  'a&',
  'a|b',
  '!x',
  '{a,b}',
  '\\',
  '',
])('an argument that a shell would interpret is rejected: %j', (word) => {
  expect(() => checkedRemoteArgs(['echo', word])).toThrow('unsafe argument');
});

it("every call uses batch mode, and the operator's ssh options precede the defaults", () => {
  for (const { connection: args } of all) {
    const options = args.flatMap((word, at) => (args[at - 1] === '-o' ? [word] : []));
    expect(options.slice(0, 2)).toEqual(['BatchMode=yes', 'ProxyJump=bastion']);
    // This must override the operator's ssh configuration.
    expect(options).toContain('StrictHostKeyChecking=yes');
    expect(args.join(' ')).not.toMatch(/UserKnownHostsFile|Password/i);
    expect(args.indexOf('--')).toBeGreaterThan(args.lastIndexOf('-o'));
  }
});

it('the token is passed on stdin to a fixed command that runs as root', () => {
  const { command, input } = calls.token();
  expect(command).toEqual(['sudo', '-n', 'etcd-agent', 'enrol', '--token-file', '-']);
  expect(input).toEqual({ kind: 'joinToken' });
  expect(buildHostSshCalls('h', settings, 'abc', false).token().command).not.toContain('sudo');
});

it('a tilde in a version is encoded for the shell and decoded by the install script', () => {
  const word = calls.install({ kind: 'install', by: 'apt', file }, directory).command.at(-1)!;
  expect(word).toBe('0.1.0%7erc1');
  const decoding = /sed '([^']*%7e[^']*)'/.exec(scripts.installScript)![1]!;
  expect(execFileSync('sed', [decoding], { input: word, encoding: 'utf8' }).trim()).toBe(file.version);
});

it.each(Object.entries(scripts))('%s is valid POSIX shell syntax', (_, text) => {
  execFileSync('sh', ['-n'], { input: text });
});

it('the probe script runs locally and prints the required keys', () => {
  const text = execFileSync('sh', ['-s', '--'], { input: scripts.probeHostScript, encoding: 'utf8' });
  for (const key of ['begin', 'machine', 'libc', 'user', 'end'])
    expect(text).toMatch(new RegExp(`^probe ${key} \\S`, 'm'));
});

it('a package with the wrong checksum is not installed, and its upload directory is removed', () => {
  const program = `set -e; bin=$(mktemp -d); dir=$(mktemp -d); echo other > "$dir/etcd-agent.deb"
    for name in apt-get dpkg-deb; do printf '#!/bin/sh\\necho installed anyway\\n' > "$bin/$name"; chmod +x "$bin/$name"; done
    PATH=$bin:$PATH; set +e; set -- apt "$dir" deb aa 0.1.0
    ( ${scripts.installScript} ); echo "status $?"; [ -e "$dir" ] || echo gone; rm -r "$bin"`;
  const text = execFileSync('sh', ['-c', program], { encoding: 'utf8' });
  expect(text).toContain('SHA-256');
  expect(text).not.toContain('installed anyway');
  expect(text).toMatch(/status 1\ngone/);
});

describe.each([
  ['dnf', 'install'],
  ['yum', 'localinstall'],
])('installing the agent package with %s', (by, verb) => {
  const withoutRepos = `-q -y --disablerepo=* ${verb} FILE`;
  const withRepos = `-q -y ${verb} FILE`;
  // Each attempt prints more lines than the error message can show.
  const fails = (why: string) => `seq 1 30; echo ${why}; exit 1`;

  it('succeeds with the repositories disabled, so unreachable ones do not matter', () => {
    const ran = installed(by, `case $* in *--disablerepo=*) exit 0 ;; esac; ${fails('no metadata')}`);
    expect(ran).toEqual({ status: 0, said: [], asked: [withoutRepos], cleared: true });
  });

  it('falls back to the repositories if a dependency is missing', () => {
    const ran = installed(by, `case $* in *--disablerepo=*) ${fails('nothing provides x')} ;; esac`);
    expect(ran).toEqual({ status: 0, said: [], asked: [withoutRepos, withRepos], cleared: true });
  });

  it('prints the errors of both attempts, within the line limit, if both fail', () => {
    const ran = installed(
      by,
      `case $* in *--disablerepo=*) ${fails('missing')} ;; *) ${fails('unread')} ;; esac`,
    );
    expect(ran).toMatchObject({ status: 1, asked: [withoutRepos, withRepos], cleared: true });
    const headed = (heading: string, last: string) => [heading, '28', '29', '30', last];
    expect(ran.said).toEqual([
      ...headed(`${by} without repositories:`, 'missing'),
      ...headed(`${by} with the repositories of this host:`, 'unread'),
    ]);
    expect(ran.said.length).toBeLessThanOrEqual(errorOutputLinesMax);
  });
});

it.each([
  ['dnf', ['-q -y --refresh install etcd-agent', '-q -y install etcd-agent']],
  ['yum', ['-q clean expire-cache', '-q -y install etcd-agent']],
])('%s refreshes repository metadata, and uses the cache if the refresh fails', (by, asked) => {
  const ran = installed(
    by,
    'case $* in *refresh*|*clean*) exit 1 ;; esac',
    scripts.installFromRepositoryScript,
  );
  expect(ran).toMatchObject({ status: 0, asked });
});

/**
 * Runs the script against a fake package manager whose shell source is `text`. `asked` lists the arguments of each
 * invocation.
 */
function installed(by: string, text: string, script = scripts.installScript) {
  const host = mkdtempSync(join(tmpdir(), 'install-script-'));
  try {
    const bin = join(host, 'bin');
    const uploadDir = join(host, 'room');
    const asked = join(host, 'asked');
    for (const directory of [bin, uploadDir]) mkdirSync(directory);
    const program = (name: string, lines: string) =>
      writeFileSync(join(bin, name), `#!/bin/sh\n${lines}\n`, { mode: 0o755 });
    // Report the package file's version, but no installed package.
    program('rpm', 'case $* in -q*etcd-agent) exit 1 ;; esac; echo etcd-agent 0.1.0-1');
    program(by, `echo "$*" >>${asked}\n${text}`);
    const file = join(uploadDir, 'etcd-agent.rpm');
    writeFileSync(file, 'a package');
    const sha256 = createHash('sha256').update('a package').digest('hex');
    const { status, stdout, stderr } = spawnSync(
      'sh',
      ['-s', '--', by, uploadDir, 'rpm', sha256, '0.1.0-1'],
      {
        input: script,
        encoding: 'utf8',
        env: { ...process.env, PATH: `${bin}${delimiter}${process.env.PATH}` },
      },
    );
    const lines = (of: string) => of.split('\n').filter((line) => line !== '');
    return {
      status,
      said: lines(stdout + stderr),
      asked: lines(readFileSync(asked, 'utf8')).map((line) => line.replace(file, 'FILE')),
      cleared: !existsSync(uploadDir),
    };
  } finally {
    rmSync(host, { recursive: true });
  }
}

it('displayed commands are quoted so that they can be pasted into a shell', () => {
  for (const word of ['plain', "it's", 'a b', '$(id)', '`x`', 'ümlaut', '']) {
    expect(execFileSync('sh', ['-c', `printf %s ${shellQuote(word)}`], { encoding: 'utf8' })).toBe(word);
  }
  expect(formatSshCall(calls.token())).toMatch(/enrol --token-file - {4}# the join token/);
});

it('the suggested manual ssh command has the options that were used', () => {
  expect(manualSshCommand('h', settings)).toBe(
    `ssh -F '/home/ann/my config'"'"'s' -o ProxyJump=bastion -o User=ann h`,
  );
});
