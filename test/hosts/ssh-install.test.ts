/**
 * Tests `coordinator install` and its failures against real sshd on three hosts. etcd0 is installed manually, etcd1 is
 * reached through an account with sudo, and etcd2 only through etcd0. The tests run in order.
 */

import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { programPaths } from '../support/programs.js';
import { mustRun, pollUntil } from './lab/commands.js';
import type { LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { initCoordinator, waitForAgentPort, waitUntilHealthy } from './lab/operator.js';
import { hostAddresses, labNamespace, runDir } from './lab/paths.js';
import { mainPid, unitProperty } from './lab/services.js';
import { buildSmallDeb, postinstPauseFile, putIntoRepository } from './lab/small-deb.js';
import * as ssh from './lab/ssh.js';
import { withoutAgent } from './layouts/agents.js';

interface Row {
  readonly node: string;
  readonly result: string;
  readonly version: string | null;
  readonly steps: readonly string[];
  readonly kept: readonly string[];
  readonly error?: {
    readonly exit: string;
    readonly what: string;
    readonly cause?: string;
    readonly next?: string;
  };
}

/** While this wrapper exists on a host, it blocks the copy of a package. */
const pausableDd = '/usr/local/bin/dd';
const oneSessionFile = '/etc/ssh/sshd_config.d/one-session.conf';
/** `ufw limit ssh` refuses the sixth connection in 30 seconds. */
const connectionsMax = 5;
const patiently = { timeout: 60_000, interval: 250 };

await hostSuite(withoutAgent, defineTests);

function defineTests(lab: Lab): void {
  const etcd0 = lab.host('etcd0');
  const etcd1 = lab.host('etcd1');
  const etcd2 = lab.host('etcd2');
  const before = developersFiles();
  const options = (deb: string) => ['--package', deb, '--ssh-config', ssh.sshConfig, '-o', 'json'];
  let deb = '';

  const install = async (...words: string[]) => {
    const { code, stdout, stderr } = await lab.coordinator(['install', ...words, ...options(deb)]);
    if (stdout === '') throw new Error(`coordinator install printed nothing: ${stderr}`);
    const { nodes } = JSON.parse(stdout) as { nodes: Row[] };
    return { code, stderr, ...Object.fromEntries(nodes.map((row) => [row.node, row])) } as {
      code: number | null;
      stderr: string;
      [node: string]: Row | unknown;
    } & Record<'etcd0' | 'etcd1' | 'etcd2', Row>;
  };

  /** Returns the number of logins that each host's sshd has logged while `action` ran. */
  async function countConnections(action: () => Promise<unknown>): Promise<number[]> {
    const count = async (host: LabHost) => {
      const log = await host.sh('journalctl --sync; journalctl -o cat');
      return log.split('\n').filter((line) => line.startsWith('Accepted publickey')).length;
    };
    const earlier = await lab.onAll(count);
    await action();
    return (await lab.onAll(count)).map((total, at) => total - earlier[at]!);
  }

  test('the operator has an ssh key, a configuration with a jump host, and a package', async () => {
    await initCoordinator(lab);
    deb = await buildSmallDeb('9.1.0');
    await ssh.createOperatorSshConfig({ etcd1: 'User ann', etcd2: `ProxyJump ${hostAddresses.etcd0}` });
    await etcd1.must('useradd', '--create-home', '--shell', '/bin/bash', 'ann');
    for (const host of [etcd1, etcd2]) host.write(oneSessionFile, 'MaxSessions 1\n');
    await Promise.all([etcd0, etcd1].map(ssh.startSshd));
    for (const host of [etcd0, etcd2]) await ssh.authoriseOperatorKey(host, 'root');
    await ssh.addKnownHost(etcd0);
  });

  test('the three commands that --manual prints install the agent without ssh', async () => {
    const { code, stdout } = await lab.coordinator(['install', 'etcd0', '--manual', '--package', deb]);
    expect(code).toBe(0);
    const [first, second, third, ...more] = stdout
      .split('\n')
      .filter((line) => line !== '' && !line.startsWith('#'));
    expect(more).toEqual([]);
    copyFileSync(deb, etcd0.path(join('/root', basename(deb))));
    const token = (await lab.coordinator(['token', 'etcd0'])).stdout;
    const input = { '': '', token };
    for (const [line, given] of [
      [first, ''],
      [second, 'token'],
      [third, ''],
    ] as const) {
      const output = await etcd0.runWith({ input: input[given] }, 'bash', '-c', `cd /root && ${line}`);
      expect(output, output.stderr).toMatchObject({ code: 0 });
    }
    await waitForAgentPort(etcd0);
  });

  describe('failures on a single host', () => {
    test('an unknown host key and a missing sshd are reported per host, and the third host succeeds', async () => {
      const report = await install();
      expect(report.code).toBe(7);
      expect(report.etcd0).toMatchObject({
        result: 'unchanged',
        kept: ['etcd-agent 9.1.0', 'has the join token', 'runs'],
      });
      expect(report.etcd1).toMatchObject({
        result: 'failed',
        error: { exit: 'identity', what: expect.stringContaining('host key of etcd1 is unknown') },
      });
      expect(report.etcd2).toMatchObject({ result: 'failed', error: { exit: 'unreachable' } });
      expect(report.stderr).toContain(`connect once with ssh -F ${ssh.sshConfig} ${etcd1.address} `);
      await ssh.addKnownHost(etcd1);
      await ssh.startSshd(etcd2);
      await ssh.addKnownHost(etcd2);
    });

    test('a rejected key is reported as an authentication failure', async () => {
      const report = await install('etcd1');
      expect(report).toMatchObject({
        code: 7,
        etcd1: { error: { what: expect.stringContaining('authentication to etcd1 failed') } },
      });
      expect(report.etcd1.error?.next).toContain('ssh-add');
      await ssh.authoriseOperatorKey(etcd1, 'ann');
    });

    test('install is refused before any copy if sudo requires a password', async () => {
      etcd1.write('/etc/sudoers.d/ann', 'ann ALL=(ALL) ALL\n');
      const report = await install('etcd1');
      expect(report).toMatchObject({
        code: 6,
        etcd1: { steps: [], error: { next: expect.stringContaining('NOPASSWD') } },
      });
      etcd1.write('/etc/sudoers.d/ann', 'ann ALL=(ALL) NOPASSWD: ALL\n');
    });
  });

  test('a dry run shows every command and changes nothing', async () => {
    const { code, stdout } = await lab.coordinator(['install', '--dry-run', ...options(deb).slice(0, -2)]);
    expect(code).toBe(0);
    expect(stdout).toMatch(
      /^ssh .* 192\.168\.124\.23 .* of=\/var\/tmp\/etcd-agent-install\.\w+\.X+\/etcd-agent\.deb <\S+\.deb$/m,
    );
    expect(stdout).toMatch(
      /^ssh .* -- 192\.168\.124\.23 sudo -n etcd-agent enrol --token-file - {4}# the join token/m,
    );
    expect(stdout).toMatch(/^ssh .* -- 192\.168\.124\.24 etcd-agent enrol --token-file -/m);
    expect(await ssh.uploadDirsOn(etcd1)).toEqual([]);
    expect((await etcd1.run('dpkg-query', '-W', 'etcd-agent')).code).not.toBe(0);
  });

  describe('interruptions', () => {
    const copying = (host: LabHost) =>
      pollUntil('a copy is in progress', 120_000, async () => {
        const dirs = await ssh.uploadDirsOn(host);
        const copies = await ssh.processesOn(host, pausableDd);
        return dirs.length > 0 && copies.length > 0 ? { value: true } : { notYet: `${dirs} ${copies}` };
      });

    test('a connection that is lost during the copy fails the install and leaves no files on the host', async () => {
      etcd1.write(pausableDd, `#!/bin/sh\nwhile [ -e ${pausableDd} ]; do sleep 0.1; done\nexit 1\n`);
      await etcd1.must('chmod', '755', pausableDd);
      const running = ssh.startCoordinator(lab, ['install', 'etcd1', ...options(deb)]);
      await copying(etcd1);
      await ssh.killSshSessions(etcd1, 'ann');
      const { code, stdout, stderr } = await running.ended;
      expect(code).toBe(5);
      expect(stdout).toContain('connection to etcd1 was lost');
      expect(stderr).toContain('run the same command again');
      expect(await ssh.uploadDirsOn(etcd1)).toEqual([]);
    });

    test('a killed coordinator leaves no connection, but an upload directory, which the next run removes', async () => {
      const running = ssh.startCoordinator(lab, ['install', 'etcd1', ...options(deb)]);
      await copying(etcd1);
      const socketDirectory = /ControlPath=(\S+)\/socket/.exec(sshClients().join('\n'))![1]!;
      expect(statSync(socketDirectory).mode & 0o777).toBe(0o700);
      running.kill('SIGKILL');
      await running.ended;
      await expect.poll(sshClients, patiently).toEqual([]);
      expect(existsSync(socketDirectory)).toBe(false);
      const [left] = await ssh.uploadDirsOn(etcd1);
      const itsCopies = await ssh.processesOn(etcd1, pausableDd);
      const next = ssh.startCoordinator(lab, ['install', 'etcd1', ...options(deb)]);
      // Once the copy has started, the coordinator knows its upload directory.
      await pollUntil('the next run copies into its own upload directory', 120_000, async () => {
        const dirs = await ssh.uploadDirsOn(etcd1);
        const copies = (await ssh.processesOn(etcd1, pausableDd)).filter((each) => !itsCopies.includes(each));
        const isOwn = dirs.length === 1 && dirs[0] !== left;
        return isOwn && copies.length > 0 ? { value: true } : { notYet: `${dirs} ${copies}` };
      });
      next.kill('SIGINT');
      const { code, stderr } = await next.ended;
      expect(code).toBe(130);
      expect(stderr).toContain('run the same command again');
      expect(await ssh.uploadDirsOn(etcd1)).toEqual([]);
      await expect.poll(sshClients, patiently).toEqual([]);
      await etcd1.must('rm', pausableDd);
    });

    test('if the coordinator is killed while the package manager runs, the host finishes and cleans up', async () => {
      await etcd1.must('touch', postinstPauseFile);
      const running = ssh.startCoordinator(lab, ['install', 'etcd1', ...options(deb)]);
      await pollUntil('the package is unpacked', 120_000, async () => {
        const scripts = await ssh.processesOn(etcd1, 'etcd-agent.postinst');
        return scripts.length > 0 ? { value: true } : { notYet: running.progress() };
      });
      running.kill('SIGKILL');
      await running.ended;
      await ssh.killSshSessions(etcd1, 'ann');
      await etcd1.must('rm', postinstPauseFile);
      await pollUntil('the package is installed and the upload is removed', 120_000, async () => {
        const { stdout } = await etcd1.run('dpkg', '--status', 'etcd-agent');
        const dirs = await ssh.uploadDirsOn(etcd1);
        const isComplete = stdout.includes('install ok installed') && dirs.length === 0;
        return isComplete ? { value: true } : { notYet: `${stdout} ${dirs}` };
      });
    });
  });

  describe('a repeated install', () => {
    let token = '';

    test('runs only the steps that each host still needs', async () => {
      token = (await lab.coordinator(['token', 'etcd2'])).stdout.trim();
      const report = await install();
      expect(report.stderr).not.toContain('error:');
      expect(report.code).toBe(0);
      expect(report.etcd0).toMatchObject({ result: 'unchanged', steps: ['answer'] });
      expect(report.etcd1).toMatchObject({ result: 'enrolled', steps: ['token', 'enable', 'answer'] });
      expect(report.etcd2).toMatchObject({
        result: 'installed',
        version: '9.1.0',
        steps: ['copy', 'install', 'token', 'enable', 'answer'],
      });
      expect(report.stderr).toMatch(
        /next: coordinator --state \S+ check, then coordinator --state \S+ bootstrap/,
      );
      for (const host of lab.hosts) {
        expect(await unitProperty(host, 'etcd-agent', 'UnitFileState')).toBe('enabled');
        expect(await ssh.uploadDirsOn(host)).toEqual([]);
      }
    });

    test('the host behind a jump host received ssh connections only through that jump host', async () => {
      const log = await etcd2.must('journalctl', '-u', 'ssh', '-o', 'cat');
      expect(log).toContain(`Accepted publickey for root from ${etcd0.address}`);
      expect(log).not.toContain('from 192.168.124.1 ');
    });

    test('a join token from an earlier failed attempt is reused, deleted after use and never logged', async () => {
      expect(readdirSync(join(lab.stateDir, 'tokens'))).toEqual([]);
      for (const host of lab.hosts) {
        const log = await host.must('journalctl', '-o', 'verbose', '--all');
        expect(log).not.toContain(token);
        expect(log).not.toContain(token.slice(-40));
      }
      const log = readFileSync(join(lab.stateDir, 'audit.jsonl'), 'utf8');
      expect(log).not.toContain(token.slice(-40));
      const entries = log
        .trim()
        .split('\n')
        .map((line) => JSON.parse(line) as Record<string, unknown>);
      const installs = entries
        .filter(
          ({ action, nodes }) => action === 'install' && (nodes as string[] | undefined)?.includes('etcd1'),
        )
        .map(({ operation }) =>
          entries.find((each) => each.operation === operation && each.step === 'install on etcd1'),
        )
        .map((end) => end?.outcome ?? 'unfinished');
      // The two killed runs have no final audit entry.
      const broken = ['failed', 'unfinished', 'failed', 'unfinished'];
      expect(installs).toEqual(['failed', 'failed', 'refused', ...broken, 'ok']);
    });

    test('changes nothing once all hosts are installed', async () => {
      const report = await install();
      expect(report.code).toBe(0);
      for (const row of [report.etcd0, report.etcd1, report.etcd2]) {
        expect(row).toMatchObject({ result: 'unchanged', kept: ['etcd-agent 9.1.0', 'enrolled', 'runs'] });
      }
    });
  });

  describe('agent upgrade', () => {
    test('the installed agents bootstrap a cluster', async () => {
      await lab.expect(0, 'bootstrap', '--yes');
    });

    test('an upgrade from a repository, or from a file with apply, restarts the agents but not etcd', async () => {
      const pids = (unit: string) => lab.onAll((host) => mainPid(host, unit));
      const agents = await pids('etcd-agent');
      const etcds = await pids('etcd');
      deb = await buildSmallDeb('9.1.1');
      await putIntoRepository(etcd0, deb);
      const words = ['install', 'etcd0', '--repo', '--ssh-config', ssh.sshConfig];
      const fromRepository = await lab.coordinator(words);
      expect(fromRepository.stdout).toMatch(/^etcd0 .* upgraded .* 9\.1\.1 .* was 9\.1\.0/m);
      const { stdout } = await lab.expect(
        0,
        'apply',
        '-f',
        join(runDir, 'cluster.yaml'),
        '--yes',
        ...options(deb),
      );
      expect(JSON.parse(stdout)).toMatchObject({ changed: true, stages: [{ name: 'update-agents' }] });
      for (const host of lab.hosts)
        expect(await host.must('dpkg-query', '-W', 'etcd-agent')).toContain('9.1.1');
      expect(await pids('etcd')).toEqual(etcds);
      for (const [at, pid] of (await pids('etcd-agent')).entries()) expect(pid).not.toBe(agents[at]);
      await waitUntilHealthy(lab);
    });

    test('a downgrade is refused', async () => {
      deb = await buildSmallDeb('9.1.0');
      const report = await install('etcd1');
      expect(report).toMatchObject({
        code: 6,
        etcd1: { steps: [], error: { what: expect.stringContaining('newer') } },
      });
    });
  });

  describe('hardened ssh', () => {
    const config = join(runDir, 'ssh', 'hardened');
    const configure = (...lines: string[]) =>
      writeFileSync(config, `${[...lines, `Include ${ssh.sshConfig}`].join('\n')}\n`);
    const run = (...words: string[]) => lab.coordinator([...words, '--package', deb, '--ssh-config', config]);
    const expectInstall = async (node: string) => {
      const { code, stderr } = await run('install', node);
      expect(code, stderr).toBe(0);
    };
    const inLab = (...words: string[]) => mustRun('ip', ['netns', 'exec', labNamespace, ...words]);

    test('the hosts have a banner, and only etcd2 still limits its sessions', async () => {
      await etcd1.must('rm', oneSessionFile);
      for (const host of lab.hosts) {
        host.write('/etc/issue.net', 'Permission denied to unauthorized users.\n'.repeat(12));
        host.write('/etc/ssh/sshd_config.d/banner.conf', 'Banner /etc/issue.net\n');
        await host.must('systemctl', 'restart', 'ssh');
      }
      configure();
      deb = await buildSmallDeb('9.1.2');
    });

    test("a failed install shows the host's error instead of the banner", async () => {
      etcd1.write('/etc/apt/apt.conf.d/99fail', 'DPkg::Pre-Invoke { "echo no changes today; false"; };\n');
      const { code, stderr } = await run('install', 'etcd1');
      await etcd1.must('rm', '/etc/apt/apt.conf.d/99fail');
      expect(code).toBe(1);
      expect(stderr).toContain('no changes today');
      expect(stderr).not.toContain('unauthorized');
    });

    test('a full /var/tmp is named', async () => {
      await etcd1.sh('mount -t tmpfs -o size=4k tmpfs /var/tmp; head -c 4096 /dev/zero >/var/tmp/filler');
      const { code, stderr } = await run('install', 'etcd1');
      await etcd1.must('umount', '/var/tmp');
      expect(code).toBe(1);
      expect(stderr).toContain('free up space in /var/tmp on etcd1');
    });

    test('apply connects once to each host, and to a jump host once more for each host behind it', async () => {
      const connections = await countConnections(async () => {
        const { code, stderr } = await run('apply', '-f', join(runDir, 'cluster.yaml'), '--yes');
        expect(code, stderr).toBe(0);
      });
      expect(await etcd2.must('dpkg-query', '-W', 'etcd-agent')).toContain('9.1.2');
      // With MaxSessions 1, a command needs its own connection if sshd has not yet released the previous session.
      const toEtcd2 = connections[2]!;
      expect(toEtcd2).toBeLessThanOrEqual(connectionsMax);
      expect(connections).toEqual([1 + toEtcd2, 1, toEtcd2]);
    });

    test('a runtime directory that is too long for a socket does not prevent sharing', async () => {
      deb = await buildSmallDeb('9.1.3');
      const directory = join(runDir, 'x'.repeat(100));
      mkdirSync(directory);
      const program = [process.execPath, programPaths.coordinator, '--state', lab.stateDir];
      const words = ['install', 'etcd1', '--package', deb, '--ssh-config', config];
      const action = () => inLab('env', `XDG_RUNTIME_DIR=${directory}`, ...program, ...words);
      expect(await countConnections(action)).toEqual([0, 1, 0]);
    });

    test('login output without a final newline does not disturb an install', async () => {
      etcd1.write('/home/ann/.bashrc', 'printf Welcome; printf Hello >&2\n');
      deb = await buildSmallDeb('9.1.4');
      try {
        await expectInstall('etcd1');
      } finally {
        await etcd1.must('rm', '/home/ann/.bashrc');
      }
    });

    test("RemoteCommand and RequestTTY in the operator's configuration are overridden", async () => {
      configure('RemoteCommand tmux attach', 'RequestTTY force');
      await expectInstall('etcd2');
    });

    describe("with the operator's own ControlMaster settings", () => {
      // A socket in the run directory could exceed the maximum path length.
      const controlPath = `ControlPath /run/${labNamespace}-%h`;

      test('an install connects once, and leaves no master running', async () => {
        configure('ControlMaster auto', 'ControlPersist 2m', controlPath);
        deb = await buildSmallDeb('9.1.5');
        expect(await countConnections(() => expectInstall('etcd1'))).toEqual([0, 1, 0]);
        await expect.poll(sshClients, patiently).toEqual([]);
      });

      test('an install uses a running master, and leaves it running', async () => {
        await inLab('sh', '-c', 'ssh -F "$1" -fN "$2" >/dev/null 2>&1', 'sh', config, etcd1.address);
        try {
          expect(await countConnections(() => expectInstall('etcd1'))).toEqual([0, 0, 0]);
        } finally {
          await inLab('ssh', '-F', config, '-O', 'exit', etcd1.address);
        }
      });

      test("an install opens few connections if the operator's shell takes the master's only session", async () => {
        configure(controlPath);
        const script = 'ssh -F "$1" -fM "$2" "touch /run/busy; sleep 600" >/dev/null 2>&1';
        await inLab('sh', '-c', script, 'sh', config, etcd2.address);
        try {
          await expect.poll(() => etcd2.run('test', '-e', '/run/busy'), patiently).toMatchObject({ code: 0 });
          const [, , toEtcd2] = await countConnections(() => expectInstall('etcd2'));
          expect(toEtcd2).toBeGreaterThan(0);
          // An upgrade runs five commands.
          expect(toEtcd2).toBeLessThan(5);
        } finally {
          await inLab('ssh', '-F', config, '-O', 'exit', etcd2.address);
        }
      });
    });

    test("a jump host's unknown key is attributed to the jump host", async () => {
      configure();
      await mustRun('ssh-keygen', ['-f', join(runDir, 'ssh', 'known_hosts'), '-R', etcd0.address]);
      const { code, stderr } = await run('install', 'etcd2');
      await ssh.addKnownHost(etcd0);
      expect(code).toBe(7);
      expect(stderr).toContain('host key of the jump host for etcd2 is unknown');
    });

    test("the advice for a jump host's changed key removes that key", async () => {
      await ssh.startSshd(etcd0);
      await etcd0.must('systemctl', 'restart', 'ssh');
      const { code, stderr } = await run('install', 'etcd2');
      expect(code).toBe(7);
      expect(stderr).toContain('host key of the jump host for etcd2 has changed');
      await mustRun('sh', ['-c', /ssh-keygen -f [^,]+/.exec(stderr)![0]]);
      expect((await run('install', 'etcd2')).stderr).toContain('jump host for etcd2 is unknown');
      await ssh.addKnownHost(etcd0);
      await expectInstall('etcd2');
    });
  });

  test('these tests leave the ssh files of the developer who runs them unchanged', () => {
    expect(developersFiles()).toEqual(before);
  });
}

/** Returns the command lines of the processes that use one of this lab's ssh configurations. */
function sshClients(): string[] {
  const commandOf = (pid: string) => {
    try {
      return readFileSync(`/proc/${pid}/cmdline`, 'utf8').replaceAll('\0', ' ');
    } catch {
      return '';
    }
  };
  // A master that has forked into the background is titled with its socket.
  const marks = [`-F ${join(runDir, 'ssh')}/`, `ssh: /run/${labNamespace}-`];
  return readdirSync('/proc')
    .filter((name) => /^\d+$/.test(name))
    .map(commandOf)
    .filter((command) => marks.some((mark) => command.includes(mark)));
}

function developersFiles(): string[] {
  const home = '/root/.ssh';
  if (!existsSync(home)) return [];
  return readdirSync(home).map((name) => `${name} ${statSync(join(home, name)).mtimeMs}`);
}
