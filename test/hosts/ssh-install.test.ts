/**
 * Tests `coordinator install` and its failures against real sshd on three hosts. etcd0 is installed manually, etcd1 is
 * reached through an account with sudo, and etcd2 only through etcd0. The tests run in order.
 */

import { copyFileSync, existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { pollUntil } from './lab/commands.js';
import type { LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { initCoordinator, waitForAgentPort, waitUntilHealthy } from './lab/operator.js';
import { hostAddresses, runDir } from './lab/paths.js';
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

  test('the operator has an ssh key, a configuration with a jump host, and a package', async () => {
    await initCoordinator(lab);
    deb = await buildSmallDeb('0.1.0');
    await ssh.createOperatorSshConfig({ etcd1: 'User ann', etcd2: `ProxyJump ${hostAddresses.etcd0}` });
    await etcd1.must('useradd', '--create-home', '--shell', '/bin/bash', 'ann');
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
        kept: ['etcd-agent 0.1.0', 'has the join token', 'runs'],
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
      /^scp .* 192\.168\.124\.23:\/var\/tmp\/etcd-agent-install\.\w+\.X+\/etcd-agent\.deb$/m,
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
        const copies = await ssh.processesOn(host, 'sftp-held');
        return dirs.length > 0 && copies.length > 0 ? { value: true } : { notYet: `${dirs} ${copies}` };
      });

    test('a connection that is lost during the copy fails the install and leaves no files on the host', async () => {
      await ssh.pauseSftp(etcd1);
      const running = ssh.startCoordinator(lab, ['install', 'etcd1', ...options(deb)]);
      await copying(etcd1);
      await ssh.killSshSessions(etcd1, 'ann');
      const { code, stdout, stderr } = await running.ended;
      expect(code).toBe(5);
      expect(stdout).toContain('connection to etcd1 was lost');
      expect(stderr).toContain('run the same command again');
      expect(await ssh.uploadDirsOn(etcd1)).toEqual([]);
    });

    test('a killed coordinator leaves an upload directory, which the next run removes', async () => {
      const running = ssh.startCoordinator(lab, ['install', 'etcd1', ...options(deb)]);
      await copying(etcd1);
      running.kill('SIGKILL');
      await running.ended;
      const [left] = await ssh.uploadDirsOn(etcd1);
      const itsCopies = await ssh.processesOn(etcd1, 'sftp-held');
      const next = ssh.startCoordinator(lab, ['install', 'etcd1', ...options(deb)]);
      // Once the copy has started, the coordinator knows its upload directory.
      await pollUntil('the next run copies into its own upload directory', 120_000, async () => {
        const dirs = await ssh.uploadDirsOn(etcd1);
        const copies = (await ssh.processesOn(etcd1, 'sftp-held')).filter(
          (each) => !itsCopies.includes(each),
        );
        const isOwn = dirs.length === 1 && dirs[0] !== left;
        return isOwn && copies.length > 0 ? { value: true } : { notYet: `${dirs} ${copies}` };
      });
      next.kill('SIGINT');
      const { code, stderr } = await next.ended;
      expect(code).toBe(130);
      expect(stderr).toContain('run the same command again');
      expect(await ssh.uploadDirsOn(etcd1)).toEqual([]);
      await ssh.resumeSftp(etcd1);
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
        version: '0.1.0',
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
        expect(row).toMatchObject({ result: 'unchanged', kept: ['etcd-agent 0.1.0', 'enrolled', 'runs'] });
      }
    });
  });

  describe('agent upgrade', () => {
    test('the installed agents bootstrap a cluster', async () => {
      await lab.expect(0, 'bootstrap', '--yes');
    });

    test('an upgrade from a repository, or from a file with apply --converge, restarts the agents but not etcd', async () => {
      const pids = (unit: string) => lab.onAll((host) => mainPid(host, unit));
      const agents = await pids('etcd-agent');
      const etcds = await pids('etcd');
      deb = await buildSmallDeb('0.1.1');
      await putIntoRepository(etcd0, deb);
      const words = ['install', 'etcd0', '--repo', '--ssh-config', ssh.sshConfig];
      const fromRepository = await lab.coordinator(words);
      expect(fromRepository.stdout).toMatch(/^etcd0 .* upgraded .* 0\.1\.1 .* was 0\.1\.0/m);
      const { stdout } = await lab.expect(
        0,
        'apply',
        '-f',
        join(runDir, 'cluster.yaml'),
        '--converge',
        '--yes',
        ...options(deb),
      );
      expect(JSON.parse(stdout)).toMatchObject({ changed: true, stages: [{ name: 'update-agents' }] });
      for (const host of lab.hosts)
        expect(await host.must('dpkg-query', '-W', 'etcd-agent')).toContain('0.1.1');
      expect(await pids('etcd')).toEqual(etcds);
      for (const [at, pid] of (await pids('etcd-agent')).entries()) expect(pid).not.toBe(agents[at]);
      await waitUntilHealthy(lab);
    });

    test('a downgrade is refused', async () => {
      deb = await buildSmallDeb('0.1.0');
      const report = await install('etcd1');
      expect(report).toMatchObject({
        code: 6,
        etcd1: { steps: [], error: { what: expect.stringContaining('newer') } },
      });
    });
  });

  test('these tests leave the ssh files of the developer who runs them unchanged', () => {
    expect(developersFiles()).toEqual(before);
  });
}

function developersFiles(): string[] {
  const home = '/root/.ssh';
  if (!existsSync(home)) return [];
  return readdirSync(home).map((name) => `${name} ${statSync(join(home, name)).mtimeMs}`);
}
