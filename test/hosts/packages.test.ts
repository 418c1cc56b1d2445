/**
 * Tests the packages from installation to purge, in order, on hosts without Node.js. Two Debian hosts use the .deb. The
 * third installs the .rpm, and then etcd, with dnf from a local repository. That host is a Debian that identifies as
 * EL: an empty package provides the capabilities of EL's base packages, and Debian's files stand in for theirs.
 */
import { copyFileSync } from 'node:fs';
import { basename } from 'node:path';
import { describe, expect, test } from 'vitest';
import { pollUntil } from './lab/commands.js';
import { dnf, emulateEl8, publishEtcdRpm, publishRpms, withUnreachableRepository } from './lab/el8.js';
import { installEtcd, setEtcdSource } from './lab/etcd-source.js';
import { agentFromPackage, distributionOnly, type HostSoftware, type LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { expectNoLibatomic } from './lab/libatomic.js';
import {
  initCoordinator,
  probeAgent,
  runPreflightCheck,
  startAgents,
  unitFindingOf,
  waitUntilHealthy,
} from './lab/operator.js';
import {
  agentPackage,
  coordinatorRpm,
  newerAgentPackage,
  packageMsMax,
  runSlowCommand,
} from './lab/packages.js';
import type { HostName } from './lab/paths.js';
import { mainPid, unitProperty } from './lab/services.js';
import * as ssh from './lab/ssh.js';

const dataDir = '/var/lib/etcd/default.etcd';
const dropIn = '/etc/systemd/system/etcd.service.d/zz-etcd-agent.conf';
const diskVerificationBlock = /^# BEGIN disk verification: \/run\/etcd-agent\/cleared$/m;
const timer = 'etcd-coordinator-certs.timer';
const nextCommand = 'Next: systemctl enable --now etcd-agent';

const equipment: Partial<Record<HostName, HostSoftware>> = {
  etcd0: distributionOnly,
  etcd1: agentFromPackage,
  etcd2: { layers: ['dnf'], checkout: 'no' },
};

/** Matches the etcd of the other two hosts, because a new cluster cannot mix versions. */
const etcdVersion = '3.4.23';

await hostSuite(
  // These tests do not cut the power during dpkg, so it need not fsync every file.
  (host) => {
    host.write('/etc/dpkg/dpkg.cfg.d/lab', 'force-unsafe-io\n');
    if (host.name === 'etcd2') emulateEl8(host);
  },
  defineTests,
  // The hosts must have the same etcd version as the repository that these tests publish.
  { equip: (name) => equipment[name] ?? agentFromPackage, release: 'bookworm' },
);

function defineTests(lab: Lab): void {
  const etcd0 = lab.host('etcd0');
  const etcd1 = lab.host('etcd1');
  const etcd2 = lab.host('etcd2');

  describe('installation', () => {
    test('no host has Node.js or libatomic, two have no agent, and one has no etcd binary or user', async () => {
      for (const host of lab.hosts) expect((await host.run('sh', '-c', 'command -v node')).code).not.toBe(0);
      await lab.onAll(expectNoLibatomic);
      for (const host of [etcd0, etcd2])
        expect((await host.run('test', '-e', '/usr/bin/etcd-agent')).code).toBe(1);
      expect((await etcd2.run('sh', '-c', 'command -v etcd || id etcd')).code).not.toBe(0);
    });

    test('apt-get installs the .deb without enabling or starting anything, and prints the next command once', async () => {
      const output = await aptInstall(etcd0, (await agentPackage()).deb);
      expect(output.split(nextCommand)).toHaveLength(2);
      await expectInstalledOnly(etcd0);
      expect(await etcd0.must('dpkg', '--verify', 'etcd-agent')).toBe('');
    });

    test('dnf installs the .rpm without enabling or starting anything, and needs nothing that EL 8 lacks', async () => {
      await publishRpms(etcd2, (await agentPackage()).rpm, await coordinatorRpm());
      const output = await dnf(etcd2, 'install', 'etcd-agent');
      expect(output.split(nextCommand)).toHaveLength(2);
      await expectInstalledOnly(etcd2);
      expect(await etcd2.must('rpm', '--verify', '--nodeps', 'etcd-agent')).toBe('');
      expect(await etcd2.must('rpm', '-q', '--provides', 'etcd-agent')).not.toContain('libatomic');
    });

    test('all hosts have the same agent version, the man page and shell completion', async () => {
      for (const host of lab.hosts) {
        expect(await host.must('etcd-agent', '--version')).toBe((await agentPackage()).version);
        await host.must('test', '-s', '/usr/share/man/man8/etcd-agent.8.gz');
        expect(await bashCompletion(host, 'etcd-agent', 'en')).toBe('enrol');
      }
    });

    test('dnf installs a working coordinator with its man page and shell completion', async () => {
      await dnf(etcd2, 'install', 'etcd-coordinator');
      expect(await etcd2.must('rpm', '--verify', '--nodeps', 'etcd-coordinator')).toBe('');
      await etcd2.must('systemctl', 'is-active', timer);
      const version = await etcd2.must('rpm', '-q', '--qf', '%{VERSION}', 'etcd-coordinator');
      expect(await etcd2.must('coordinator', '--version')).toBe(version);
      await etcd2.must('test', '-s', '/usr/share/man/man1/coordinator.1.gz');
      expect(await bashCompletion(etcd2, 'coordinator', 'boo')).toBe('bootstrap');
      // Generating RSA keys takes a minute here.
      const template =
        'coordinator template | sed "s/key: .*/key: { algo: ecdsa, size: 256 }/" >/root/cluster.yaml';
      await etcd2.must('sh', '-c', `${template} && coordinator init -f /root/cluster.yaml`);
    });

    test('removing the coordinator keeps the CAs and the topology', async () => {
      const kept = 'find /var/lib/etcd-coordinator -type f -exec sha256sum {} + | sort';
      const before = await etcd2.must('sh', '-c', kept);
      expect(before).toContain('/ca/etcd-root-ca-key.pem');
      const output = await dnf(etcd2, 'remove', 'etcd-coordinator');
      expect(output).toContain('Kept: /var/lib/etcd-coordinator, which contains the CA keys');
      expect((await etcd2.run('ls', '/usr/bin/coordinator', '/usr/lib/etcd-coordinator')).stdout).toBe('');
      expect((await etcd2.run('systemctl', 'is-active', timer)).stdout.trim()).toBe('inactive');
      expect(await etcd2.must('sh', '-c', kept)).toBe(before);
    });
  });

  test('three agents are enrolled, two from the .deb and one from the .rpm', async () => {
    await initCoordinator(lab);
    await startAgents(lab);
  });

  describe('etcd installation with dnf', () => {
    test('the check command reports that bootstrap will install etcd with dnf', async () => {
      await setEtcdSource(lab, '{ from: package }');
      const { findings } = await runPreflightCheck(lab);
      const etcd = findings.filter((finding) => finding.check === 'etcd');
      expect(etcd.map(({ node, message }) => `${node}: ${message}`)).toEqual([
        `etcd0: /usr/bin/etcd ${etcdVersion}`,
        `etcd1: /usr/bin/etcd ${etcdVersion}`,
        expect.stringMatching(/^etcd2: .*bootstrap.* etcd with dnf$/),
      ]);
    });

    test('fails with the reason if a repository is unreachable or none has etcd', async () => {
      const unreachableResult = await withUnreachableRepository(etcd2, () => installEtcd(lab, 'etcd2'));
      expect(unreachableResult.code).not.toBe(0);
      expect(unreachableResult.rows[0]!.message).toContain('cannot reach its repositories');
      expect(unreachableResult.rows[0]!.message).toContain("Failed to download metadata for repo 'baseos'");
      const { code, rows, stderr } = await installEtcd(lab, 'etcd2');
      expect(code).not.toBe(0);
      expect(rows[0]!.message).toContain('repositories have no etcd');
      expect(stderr).toContain('from: release');
    });

    test('installs etcd without enabling or starting it', async () => {
      await publishEtcdRpm(etcd2, etcdVersion);
      expect(await installEtcd(lab, 'etcd2')).toMatchObject({
        code: 0,
        rows: [{ node: 'etcd2', result: 'installed', message: `/usr/bin/etcd ${etcdVersion}` }],
      });
      expect(await etcd2.must('rpm', '-qf', '/usr/bin/etcd')).toContain(`etcd-${etcdVersion}-1.`);
      expect(await dnf(etcd2, 'history', 'info', 'last')).toMatch(/^Command Line +: -y -q install etcd$/m);
      expect(await unitProperty(etcd2, 'etcd', 'FragmentPath')).toMatch(/^(\/usr)?\/lib\/systemd\//);
      expect(await unitProperty(etcd2, 'etcd', 'UnitFileState')).toBe('disabled');
      expect(await unitProperty(etcd2, 'etcd', 'ActiveState')).toBe('inactive');
      expect(await etcd2.must('ls', '/var/lib/etcd')).toBe('');
    });

    test('the check command warns about the flags in the packaged etcd.service, and bootstrap overrides them', async () => {
      expect(unitFindingOf((await runPreflightCheck(lab)).findings, 'etcd2')).toMatchObject({
        result: 'warn',
        message: expect.stringContaining('--name'),
      });
      await lab.expect(0, 'bootstrap', '--yes');
      await waitUntilHealthy(lab);
      const pid = await mainPid(etcd2, 'etcd');
      expect(await etcd2.must('readlink', `/proc/${pid}/exe`)).toBe('/usr/bin/etcd');
      expect(await etcd2.must('stat', '-c', '%U', `/proc/${pid}`)).toBe('etcd');
      expect(await unitProperty(etcd2, 'etcd', 'ExecStart')).not.toContain('bash');
      expect(await etcd2.must('cat', '/etc/etcd/etcd.conf')).not.toContain('localhost:2379');
      expect(await unitProperty(etcd2, 'etcd', 'UnitFileState')).toBe('enabled');
    });
  });

  describe('agent upgrade', () => {
    test('a .deb upgrade over ssh restarts the agent but not etcd, and keeps the configuration', async () => {
      await ssh.allowRootLogin([etcd0, etcd2]);
      await expectUpgrade(lab, etcd0, async () =>
        installOverSsh(lab, etcd0, (await newerAgentPackage()).deb, 'upgraded'),
      );
    });

    test('a dnf upgrade restarts the agent but not etcd, and keeps the configuration', async () => {
      await publishRpms(etcd2, (await newerAgentPackage()).rpm);
      await expectUpgrade(lab, etcd2, () => dnf(etcd2, 'upgrade', 'etcd-agent'));
    });

    test('does not start a stopped agent', async () => {
      await etcd1.must('systemctl', 'stop', 'etcd-agent');
      const etcd = await mainPid(etcd1, 'etcd');
      await aptInstall(etcd1, (await newerAgentPackage()).deb);
      expect(await unitProperty(etcd1, 'etcd-agent', 'ActiveState')).toBe('inactive');
      expect(await mainPid(etcd1, 'etcd')).toBe(etcd);
      await etcd1.must('systemctl', 'start', 'etcd-agent');
      await waitForAgent(lab, 'etcd1');
    });
  });

  describe('agent removal', () => {
    test('removing the .deb leaves etcd running, with its configuration and certificates', async () => {
      const etcd = await mainPid(etcd0, 'etcd');
      const conf = await etcd0.must('sh', '-c', 'sha256sum /etc/etcd/*.*');
      expect(await etcd0.must('cat', dropIn)).toMatch(diskVerificationBlock);
      const output = await runSlowCommand(etcd0, 'apt-get', 'remove', '-y', '-q', 'etcd-agent');
      expect(output).toContain('etcd starts without an agent from now on');
      await expectRemoved(etcd0);
      expect(await mainPid(etcd0, 'etcd')).toBe(etcd);
      expect(await etcd0.must('sh', '-c', 'sha256sum /etc/etcd/*.*')).toBe(conf);
      await etcd0.must('test', '-e', '/var/lib/etcd-agent/identity.json');
      await waitUntilHealthy(lab);
    });

    test('etcd then starts at boot without an agent, but never on a missing data directory', async () => {
      await etcd0.powerCut();
      await etcd0.boot();
      await waitUntilHealthy(lab);
      await etcd0.must('sh', '-c', `systemctl stop etcd && mv ${dataDir} ${dataDir}.away`);
      expect((await etcd0.run('systemctl', 'start', 'etcd')).code).toBe(1);
      await etcd0.must('sh', '-c', `mv ${dataDir}.away ${dataDir} && systemctl start etcd`);
      await waitUntilHealthy(lab);
    });

    test("reinstalling the .deb keeps the agent's identity and restores its check of the data before etcd starts", async () => {
      const etcd = await mainPid(etcd0, 'etcd');
      expect(await aptInstall(etcd0, (await agentPackage()).deb)).toContain(nextCommand);
      await etcd0.must('systemctl', 'enable', '--now', 'etcd-agent');
      await waitForAgent(lab, 'etcd0');
      expect(await etcd0.must('cat', dropIn)).toMatch(diskVerificationBlock);
      expect(await unitProperty(etcd0, 'etcd', 'NeedDaemonReload')).toBe('no');
      expect(await mainPid(etcd0, 'etcd')).toBe(etcd);
      // Neither the package upgrades nor the removal script count as another program's changes.
      const { stdout } = await lab.coordinator(['status', '-o', 'json']);
      expect(JSON.parse(stdout).rewrittenFiles).toEqual([]);
    });

    test('removing the .rpm keeps a modified configuration, and prints how to delete the remaining files', async () => {
      const etcd = await mainPid(etcd2, 'etcd');
      const output = await dnf(etcd2, 'remove', 'etcd-agent');
      expect(output).toContain('rm -rf /var/lib/etcd-agent /etc/etcd-agent');
      await expectRemoved(etcd2);
      expect(await etcd2.must('cat', '/etc/etcd-agent/agent.yaml.rpmsave')).toContain('logLevel: debug');
      expect(await etcd2.must('cat', dropIn)).not.toMatch(diskVerificationBlock);
      expect(await mainPid(etcd2, 'etcd')).toBe(etcd);
    });

    test('an unsigned .rpm that dnf rejects comes with advice on signing', async () => {
      const conf = await etcd2.must('cat', '/etc/dnf/dnf.conf');
      etcd2.write('/etc/dnf/dnf.conf', `${conf}\nlocalpkg_gpgcheck=1\n`);
      try {
        const stderr = await installOverSsh(lab, etcd2, (await agentPackage()).rpm, 'failed');
        expect(stderr).toContain('npm run package -- --sign');
      } finally {
        etcd2.write('/etc/dnf/dnf.conf', `${conf}\n`);
      }
    });

    test('install over ssh reinstalls the .rpm even if a repository is unreachable', async () => {
      const etcd = await mainPid(etcd2, 'etcd');
      const { rpm } = await agentPackage();
      await withUnreachableRepository(etcd2, () => installOverSsh(lab, etcd2, rpm, 'installed'));
      expect(await etcd2.must('rpm', '-q', '--qf', '%{VERSION}', 'etcd-agent')).toBe(
        (await agentPackage()).version,
      );
      await waitForAgent(lab, 'etcd2');
      expect(await etcd2.must('cat', dropIn)).toMatch(diskVerificationBlock);
      expect(await mainPid(etcd2, 'etcd')).toBe(etcd);
    });

    test('a stopped etcd whose data the agent has not checked stays blocked after the removal, which prints a command to start it', async () => {
      await etcd1.must('systemctl', 'stop', 'etcd-agent', 'etcd');
      // Simulates a reboot.
      await etcd1.must('rm', '-f', '/run/etcd-agent/stop-mark');
      const output = await runSlowCommand(etcd1, 'apt-get', 'remove', '-y', '-q', 'etcd-agent');
      expect((await etcd1.run('systemctl', 'start', 'etcd')).code).toBe(1);
      const command = /^ {2}(mv .*)$/m.exec(output)?.[1];
      await etcd1.must('sh', '-c', command ?? `echo no command in: ${output}; exit 1`);
      await waitUntilHealthy(lab);
    });
  });

  test('a purge reports what it removes and keeps, and etcd keeps running', async () => {
    // Data that an operator may still need: an agent's snapshot and an unrelated etcd's WAL.
    const snapshots = '/var/lib/etcd-agent/snapshots';
    const wal = '/etc/etcd-agent/own/member/wal';
    await etcd0.must('sh', '-c', `mkdir -p ${snapshots} && touch ${snapshots}/a.snapshot.db`);
    await etcd1.must('sh', '-c', `mkdir -p ${wal} && touch ${wal}/0.wal`);
    for (const host of [etcd0, etcd1]) {
      const etcd = await mainPid(host, 'etcd');
      const output = await runSlowCommand(host, 'apt-get', 'purge', '-y', '-q', 'etcd-agent');
      const ownFiles = () =>
        host.must('find', '/var/lib/etcd-agent', '-type', 'f', '!', '-name', '*foreign*');
      expect(output).toContain('Removed: /var/lib/etcd-agent');
      expect(output).toContain('Kept: etcd, its data');
      if (host === etcd0) {
        expect(output).toContain("except for backups and other programs' files: snapshots");
        expect(await ownFiles()).toBe(`${snapshots}/a.snapshot.db`);
        expect((await host.run('test', '-e', '/etc/etcd-agent')).code).toBe(1);
      } else {
        expect(output).toContain('Kept: /etc/etcd-agent, which contains etcd data');
        await host.must('test', '-e', `${wal}/0.wal`);
        expect(await ownFiles()).toBe('');
      }
      for (const path of ['/etc/etcd/etcd.pem', dropIn, `${dataDir}/member/wal`])
        await host.must('test', '-e', path);
      expect(await mainPid(host, 'etcd')).toBe(etcd);
    }
    await waitUntilHealthy(lab);
  });
}

/** Expects the agent to be installed, but neither enabled nor started. */
async function expectInstalledOnly(host: LabHost): Promise<void> {
  expect(await unitProperty(host, 'etcd-agent', 'LoadState')).toBe('loaded');
  expect(await unitProperty(host, 'etcd-agent', 'UnitFileState')).toBe('disabled');
  expect(await unitProperty(host, 'etcd-agent', 'ActiveState')).toBe('inactive');
  expect(await unitProperty(host, 'etcd', 'ActiveState')).toBe('inactive');
  expect(await host.must('stat', '-c', '%a %U:%G', '/var/lib/etcd-agent')).toBe('700 root:root');
  await host.must('getent', 'passwd', 'etcd');
}

/** Expects the agent's unit, files and process to be gone. */
async function expectRemoved(host: LabHost): Promise<void> {
  expect(await unitProperty(host, 'etcd-agent', 'LoadState')).toBe('not-found');
  expect(
    (
      await host.run(
        'sh',
        '-c',
        'ls -d /usr/bin/etcd-agent /usr/lib/etcd-agent; grep -l etcd-agent/bin/nod[e] /proc/[0-9]*/cmdline',
      )
    ).stdout,
  ).toBe('');
  expect((await host.run('systemctl', 'is-enabled', 'etcd-agent')).stdout.trim()).not.toBe('enabled');
}

async function expectUpgrade(lab: Lab, host: LabHost, upgrade: () => Promise<string>): Promise<void> {
  await host.must('sh', '-c', 'echo "logLevel: debug" >>/etc/etcd-agent/agent.yaml');
  const etcd = await mainPid(host, 'etcd');
  const agent = await mainPid(host, 'etcd-agent');
  const output = await upgrade();
  expect(await host.must('etcd-agent', '--version'), output).toBe((await newerAgentPackage()).version);
  expect(await mainPid(host, 'etcd-agent')).not.toBe(agent);
  expect(await mainPid(host, 'etcd')).toBe(etcd);
  expect(await unitProperty(host, 'etcd', 'NRestarts')).toBe('0');
  expect(await host.must('cat', '/etc/etcd-agent/agent.yaml')).toContain('logLevel: debug');
  await waitForAgent(lab, host.name);
}

async function waitForAgent(lab: Lab, name: HostName): Promise<void> {
  await pollUntil('the agent is back', 60_000, async () => probeAgent(lab, name));
}

/** The hosts are offline, so all dependencies must already be installed. */
async function aptInstall(host: LabHost, deb: string): Promise<string> {
  const inHost = `/var/tmp/${basename(deb)}`;
  copyFileSync(deb, host.path(inHost));
  return runSlowCommand(host, 'apt-get', 'install', '-y', '-q', '--allow-downgrades', inHost);
}

/** Runs `coordinator install` with this package on one host, and expects `result`. */
async function installOverSsh(lab: Lab, { name }: LabHost, file: string, result: string): Promise<string> {
  const words = ['install', name, '--package', file, '--ssh-config', ssh.sshConfig, '-o', 'json'];
  const { stdout, stderr } = await lab.coordinator(words, { timeoutMs: packageMsMax });
  const [row] = (JSON.parse(stdout || '{"nodes":[]}') as { nodes: unknown[] }).nodes;
  expect(row, stderr).toMatchObject({ node: name, result });
  return stderr;
}

/** Returns bash's completion of the command's first argument. */
function bashCompletion(host: LabHost, command: string, partialWord: string): Promise<string> {
  const source = `source /usr/share/bash-completion/completions/${command}`;
  const completionScript = `COMP_WORDS=(${command} ${partialWord}); COMP_CWORD=1; _${command.replaceAll('-', '_')}`;
  return host.must('bash', '-c', `${source}; ${completionScript}; echo $COMPREPLY`);
}
