/**
 * Installs etcd on hosts that have none, from Debian's package and from an uploaded archive, with a power cut during
 * each. The three hosts then form a cluster, each with a different existing unit, on which the printed etcdctl commands
 * must work. The tests run in order.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { type EtcdArchive, etcdArchive } from '../support/etcd-archive.js';
import { pollUntil } from './lab/commands.js';
import { etcdPackages, leaveUnitEnabled, uninstallEtcd, useLocalRepository } from './lab/etcd-packages.js';
import { installEtcd, setEtcdSource } from './lab/etcd-source.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import {
  initCoordinator,
  runPreflightCheck,
  startAgents,
  unitFindingOf,
  waitForAgentPort,
  waitUntilHealthy,
} from './lab/operator.js';
import { pasteOnCoordinatorHost, pasteOnNode } from './lab/operator-shell.js';
import { checkoutDir, hostNames, runDir } from './lab/paths.js';
import { mainPid, probeEquals, unitProperty } from './lab/services.js';

const agentUnit = readFileSync(join(checkoutDir, 'agent', 'systemd', 'etcd-agent.service'), 'utf8');
const profile = readFileSync(join(checkoutDir, 'packaging', 'etcd-agent', 'profile.sh'), 'utf8');
const centosUnit = readFileSync(join(import.meta.dirname, 'testdata', 'centos7-etcd.service'), 'utf8');
/** A handwritten unit for an older installation. Each of its settings would prevent the managed etcd from starting. */
const oldUnit = `[Service]
Type=simple
User=nobody-made-me
WorkingDirectory=/srv/etcd-of-old
Environment=ETCD_CONFIG_FILE=/etc/etcd/etcd.yml
UnsetEnvironment=ETCD_NAME ETCD_DATA_DIR
ExecStartPre=/bin/false
ExecStart=/opt/etcd/etcd
ExecStop=/bin/false
RestartPreventExitStatus=0 1 2

[Install]
WantedBy=multi-user.target
`;
const etcds = '/usr/local/lib/etcd-agent/etcd';
/** Pauses apt for the power cut, after the package is configured and before the unit is unmasked. */
const slowHook = '/etc/apt/apt.conf.d/99-slow';
const record = '/var/lib/etcd-agent/package-install.json';

await hostSuite(
  (host) => {
    uninstallEtcd(host);
    host.write('/etc/apt/sources.list', '');
    host.write('/etc/systemd/system/etcd-agent.service', agentUnit);
    host.write('/etc/profile.d/etcd-agent.sh', profile);
    // A persistent journal shows what ran before a power cut.
    mkdirSync(host.path('/var/log/journal'), { recursive: true });
    if (host.name === 'etcd0') {
      useLocalRepository(host, etcdPackages());
      leaveUnitEnabled(host);
    }
    if (host.name === 'etcd1') host.write('/etc/systemd/system/etcd.service', oldUnit);
    if (host.name === 'etcd2') host.write('/etc/systemd/system/etcd.service', centosUnit);
  },
  defineTests,
  // The local repository has the packages of Debian 12.
  { release: 'bookworm' },
);

function defineTests(lab: Lab): void {
  const etcd0 = lab.host('etcd0');
  const etcd1 = lab.host('etcd1');
  const etcd2 = lab.host('etcd2');
  let archive: EtcdArchive;
  let lastStep: string;

  test('agents start on hosts without an etcd binary or an etcd user', async () => {
    await initCoordinator(lab);
    for (const host of lab.hosts) {
      expect((await host.run('id', 'etcd')).code).toBe(1);
      expect((await host.run('test', '-e', '/usr/bin/etcd')).code).toBe(1);
    }
    await startAgents(lab);
  });

  describe('installing etcd from a distribution package', () => {
    test('the check command names the packages and the package manager, and reports conflicting units', async () => {
      await setEtcdSource(lab, '{ from: package }');
      const { findings } = await runPreflightCheck(lab);
      const messages = findings.filter((finding) => /^etcd(-install)?$/.test(finding.check));
      expect(messages.map(({ node, check, result }) => `${node} ${check} ${result}`)).toEqual([
        'etcd0 etcd ok',
        'etcd1 etcd fail',
        'etcd1 etcd-install fail',
        'etcd2 etcd fail',
        'etcd2 etcd-install fail',
      ]);
      expect(messages[0]!.message).toMatch(/bootstrap.* etcd-server, etcd-client with apt$/);
      // Installing the package would start the administrator's existing unit.
      expect(messages[2]!.message).toContain('prevents masking');
      expect(unitFindingOf(findings, 'etcd1')).toMatchObject({
        result: 'warn',
        message: expect.stringContaining('no longer read'),
      });
      expect(unitFindingOf(findings, 'etcd2')).toMatchObject({
        result: 'warn',
        message: expect.stringContaining('--name'),
      });
    });

    test('fails if the repositories have no etcd, and does not leave the unit masked', async () => {
      etcd0.write('/etc/apt/sources.list', '');
      const { code, rows, stderr } = await installEtcd(lab, 'etcd0');
      expect(code).not.toBe(0);
      expect(rows[0]!.message).toContain('repositories have no etcd');
      expect(stderr).toContain('from: release');
      expect(await unitProperty(etcd0, 'etcd.service', 'LoadState')).toBe('not-found');
      expect((await etcd0.run('test', '-e', record)).code).toBe(1);
      useLocalRepository(etcd0, etcdPackages());
    });

    test('a power cut interrupts the installation after the package is configured, while the unit is masked', async () => {
      etcd0.write(slowHook, 'DPkg::Post-Invoke { "touch /opt/unpacked; sleep 60"; };\n');
      const running = installEtcd(lab, 'etcd0');
      await pollUntil('the package is configured', 120_000, async () =>
        existsSync(etcd0.path('/opt/unpacked')) ? { value: true } : { notYet: 'apt-get' },
      );
      expect(await unitProperty(etcd0, 'etcd.service', 'LoadState')).toBe('masked');
      await etcd0.powerCut();
      expect((await running).code).not.toBe(0);
      const packages = readFileSync(etcd0.path('/var/lib/dpkg/status'), 'utf8').split('\n\n');
      expect(packages.find((each) => each.startsWith('Package: etcd-server\n'))).toContain(
        'Status: install ok installed',
      );
      etcd0.write(slowHook, '');
      await etcd0.boot();
    });

    test('after the interrupted installation and a boot, the agent disables and unmasks etcd.service without an operator', async () => {
      await pollUntil('the mask is gone', 60_000, async () =>
        probeEquals(await unitProperty(etcd0, 'etcd.service', 'UnitFileState'), 'disabled'),
      );
      await pollUntil('the record is gone', 60_000, async () =>
        probeEquals(String((await etcd0.run('test', '-e', record)).code), '1'),
      );
      expect(await unitProperty(etcd0, 'etcd.service', 'ActiveState')).toBe('inactive');
      await waitForAgentPort(etcd0);
      expect(await installEtcd(lab, 'etcd0')).toMatchObject({ code: 0, rows: [{ result: 'present' }] });
      expect(await etcd0.must('etcd', '--version')).toContain('etcd Version');
    });

    test('neither the package nor the boot started etcd', async () => {
      expect(await etcd0.must('journalctl', '--no-pager', '-q', '-o', 'cat', '-t', 'etcd')).toBe('');
      expect((await etcd0.run('test', '-e', '/var/lib/etcd/default')).code).toBe(1);
    });
  });

  describe('installing etcd from a release archive', () => {
    test('a power cut on one host during the upload does not affect the other host', async () => {
      archive = etcdArchive(runDir, '3.5.30');
      await setEtcdSource(
        lab,
        `{ from: file, file: ./etcd-v3.5.30-linux-amd64.tar.gz, sha256: "${archive.sha256}" }`,
      );
      const part = etcd1.path(`${etcds}/incoming/${archive.sha256}.part`);
      const running = installEtcd(lab, 'etcd1', 'etcd2');
      const uploadedBytes = () => statSync(part, { throwIfNoEntry: false })?.size ?? 0;
      await expect.poll(uploadedBytes, { timeout: 120_000, interval: 5 }).toBeGreaterThan(0);
      await etcd1.powerCut();
      const { code, rows } = await running;
      expect(code).not.toBe(0);
      expect(rows.map(({ node, result }) => `${node} ${result}`)).toEqual([
        'etcd1 failed',
        'etcd2 installed',
      ]);
      expect(statSync(part).size).toBeLessThan(statSync(archive.file).size);
      await etcd1.boot();
      await waitForAgentPort(etcd1);
    });

    test('rerunning the interrupted installation completes it and creates the etcd user', async () => {
      const { code, rows } = await installEtcd(lab, 'etcd1', 'etcd2');
      expect(code).toBe(0);
      expect(rows.map(({ result }) => result)).toEqual(['installed', 'present']);
      for (const host of [etcd1, etcd2]) {
        expect(await host.must('stat', '-c', '%a %U:%G', `${etcds}/current/etcd`)).toBe('755 root:root');
        expect(await host.must('readlink', `${etcds}/current`)).toBe('3.5.30');
        expect(await host.must(`${etcds}/current/etcdctl`, 'version')).toContain('3.5.30');
        expect(await host.must('id', '-gn', 'etcd')).toBe('etcd');
        expect(readdirSync(host.path(etcds)).sort()).toEqual(['3.5.30', 'current']);
      }
    });
  });

  describe('bootstrap', () => {
    test("installs the release archive on the host that has only the distribution's etcd, and creates the cluster", async () => {
      const { code, stderr } = await lab.coordinator(['bootstrap', '--yes']);
      expect(stderr).toContain('Install etcd on etcd0');
      expect(code, stderr).toBe(0);
      lastStep = /eval "\$\(coordinator .*/.exec(stderr)![0];
      await waitUntilHealthy(lab);
    });

    test.each(hostNames)(
      "%s: the archive's binary runs as the etcd user, regardless of the existing unit",
      async (name) => {
        const host = lab.host(name);
        const pid = await mainPid(host, 'etcd');
        expect(await host.must('readlink', `/proc/${pid}/exe`)).toBe(`${etcds}/3.5.30/etcd`);
        expect(await host.must('stat', '-c', '%U', `/proc/${pid}`)).toBe('etcd');
        expect(await unitProperty(host, 'etcd.service', 'Type')).toBe('notify');
        // Only the agent's hooks remain.
        const before = await unitProperty(host, 'etcd.service', 'ExecStartPre');
        for (const hook of before.split('\n'))
          expect(hook).toMatch(/^\{ path=\/bin\/sh ; .*\/etcd-agent\.sh /);
      },
    );

    test('the cluster is healthy after a reboot of a host with a handwritten unit', async () => {
      await etcd1.shutDown();
      await etcd1.boot();
      await waitUntilHealthy(lab);
    });
  });

  describe('the printed etcdctl commands', () => {
    const env = 'eval "$(coordinator env)"';
    const versions = 'etcdctl version; etcdutl version';
    const bothAre = (version: string) =>
      new RegExp(`^etcdctl version: ${version}$.*^etcdutl version: ${version}$`, 'ms');

    test("the bootstrap's last step works on a host without etcd", async () => {
      const output = await pasteOnCoordinatorHost(lab, lastStep);
      expect(output).toMatchObject({ code: 0, stderr: '', stdout: expect.stringContaining(etcd2.address) });
    });

    test("on a node, they use the cluster's version without the stored archive, and the package's etcdctl stays", async () => {
      for (const host of [etcd0, etcd1]) {
        const output = await pasteOnNode(lab, host, `${env}; etcdctl version; etcdctl member list`);
        expect(output).toMatchObject({ code: 0, stderr: '', stdout: expect.stringContaining(etcd2.address) });
        expect(output.stdout).toContain('etcdctl version: 3.5.30');
      }
      expect(await etcd0.must('bash', '-lc', 'etcdctl version')).toContain('3.4.23');
      expect(await etcd0.must('dpkg', '--verify', 'etcd-client')).not.toContain('/usr/bin');
    });

    test("without a coordinator, the step of etcd-agent status repairs a peer URL, also with sudo's secure_path", async () => {
      etcd2.write('/etc/sudoers.d/secure-path', 'Defaults secure_path=/sbin:/bin:/usr/sbin:/usr/bin\n');
      const { etcdctl, spec } = JSON.parse(await etcd2.must('etcd-agent', 'status', '-o', 'json'));
      await etcd2.sh(
        `${etcdctl.prefix} member update ${spec.memberId} --peer-urls https://${etcd2.address}:2381`,
      );
      const status = await etcd2.must('sudo', 'etcd-agent', 'status');
      await etcd2.sh(/sudo sh .* member update .*/.exec(status)![0]);
      expect(await etcd2.sh(`${etcdctl.prefix} member list`)).toContain(`https://${etcd2.address}:2380`);
      await waitUntilHealthy(lab);
    });

    test("after an upgrade, the coordinator's host and a node's login shell have the new version", async () => {
      const { file, sha256 } = etcdArchive(runDir, '3.5.37');
      await setEtcdSource(lab, `{ from: file, file: "${file}", sha256: "${sha256}" }`);
      await lab.expect(0, 'upgrade', '--yes', '--snapshot', join(runDir, 'before-upgrade.db'));
      expect((await pasteOnCoordinatorHost(lab, `${env}; ${versions}`)).stdout).toMatch(bothAre('3.5.37'));
      expect(await etcd2.must('sudo', '-i', 'sh', '-c', versions)).toMatch(bothAre('3.5.37'));
    });
  });
}
