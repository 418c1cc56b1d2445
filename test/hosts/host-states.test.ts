/**
 * Puts one host into ordinary states in which a plain etcd.service keeps working, such as a full root disk. The tests run
 * in order while an application writes.
 */

import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { ClientApplication } from './lab/application.js';
import { waitMsMax } from './lab/commands.js';
import type { LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { createCluster, waitForHealthyCluster } from './lab/operator.js';
import { checkoutDir } from './lab/paths.js';
import {
  killMainProcess,
  mainPid,
  runWithSystemdAdapter,
  unitProperty,
  waitForNewPid,
  waitForState,
} from './lab/services.js';

const units = '/etc/systemd/system';
const agentUnit = readFileSync(join(checkoutDir, 'agent', 'systemd', 'etcd-agent.service'), 'utf8');
/** Stands for the root disk of etcd2. Only the data directory is elsewhere. */
const rootDisk = '/srv/root-disk';
const onRootDisk = ['/tmp', '/var/tmp', '/etc/etcd', '/var/lib/etcd-agent'];

await hostSuite(prepare, defineTests);

function prepare(host: LabHost): void {
  host.write(`${units}/etcd-agent.service`, agentUnit);
  if (host.name !== 'etcd2') return;
  mkdirSync(host.path(rootDisk));
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=64m,nr_inodes=2000', 'tmpfs', host.path(rootDisk)]);
  for (const path of onRootDisk) {
    mkdirSync(host.path(path), { recursive: true });
    execFileSync('cp', ['-a', '--parents', `.${path}`, host.path(rootDisk)], { cwd: host.path('/') });
  }
  const mounts = onRootDisk.map((path) => `ExecStart=/bin/mount --bind ${rootDisk}${path} ${path}`);
  const unit = ['[Unit]', 'DefaultDependencies=no', 'Before=local-fs.target', '[Service]', 'Type=oneshot'];
  host.write(`${units}/root-disk.service`, [...unit, 'RemainAfterExit=yes', ...mounts, ''].join('\n'));
  symlinkSync('../root-disk.service', host.path(`${units}/sysinit.target.wants/root-disk.service`));
}

function defineTests(lab: Lab): void {
  const host = lab.host('etcd2');
  let application: ClientApplication;
  let memberIds: Record<string, string>;
  afterAll(() => application?.close());

  /** Uses all blocks, and with `inodes` also all inodes, as a runaway program would. */
  const fill = (directory: string, { inodes = false } = {}) =>
    host.sh(`mkdir -p ${directory}/filler; cd ${directory}/filler; cat /dev/zero >>blocks 2>/dev/null || :
      while ${inodes} && mkdir $((n += 1))-$$ 2>/dev/null; do :; done`);

  async function expectRestarted(restart: () => Promise<unknown>): Promise<void> {
    const before = await mainPid(host, 'etcd');
    await restart();
    await waitForNewPid(host, 'etcd', before);
    await waitForState(host, 'etcd', 'active');
    await application.waitForWrite(host);
  }
  const restartEtcd = () => host.must('systemctl', 'restart', 'etcd');
  const crashEtcd = () => killMainProcess(host, 'etcd');
  const restartAgent = () => host.must('systemctl', 'restart', 'etcd-agent');
  const restartThroughAgent = () => lab.expect(0, 'restart', host.name, '--yes');

  async function expectTemporaryUnitRuns(): Promise<void> {
    const { result } = await runWithSystemdAdapter(
      host,
      `const { runTemporaryProgram } = await import('@etcd-agent/platform');
       const launcher = { serviceManager: 'systemd', runDir: '/run/etcd-agent', priority: 'normal' };
       const program = { binary: '/bin/touch', args: () => ['/var/lib/x'], environment: {}, timeoutMs: 20_000 };
       seen.result = await runTemporaryProgram(launcher, program);`,
    );
    expect(result).toMatchObject({
      kind: 'exited',
      stderr: expect.stringContaining('Read-only file system'),
    });
  }

  async function expectVerifiedBoot(): Promise<void> {
    await host.powerCut();
    await host.boot();
    await waitForState(host, 'etcd', 'active');
    expect(await host.must('journalctl', '-b', '-u', 'etcd')).not.toContain('was not verified');
    await application.waitForWrite(host);
  }

  async function expectDiskNamed(problem: string, next: string): Promise<void> {
    const status = async () => (await lab.coordinator(['status'])).stdout;
    await expect.poll(status, { timeout: waitMsMax, interval: 3_000 }).toContain('[stateDiskUnusable]');
    expect(await status()).toContain(`the file system of ${problem}\n  next: on etcd2: ${next}`);
  }

  async function expectUnharmed(): Promise<void> {
    expect(await waitForHealthyCluster(lab)).toEqual(memberIds);
    expect(await application.missingOn(host)).toEqual([]);
  }

  test('the cluster is created', async () => {
    await createCluster(lab);
    memberIds = await waitForHealthyCluster(lab);
    application = new ClientApplication(lab);
  });

  test('with a full root disk, etcd, the agent and temporary units start, and status names the disk', async () => {
    const refill = () => fill(rootDisk, { inodes: true });
    await refill();
    await expectRestarted(restartEtcd);
    await expectRestarted(crashEtcd);
    // The first start releases the agent's reserved space, which another program then takes.
    for (let starts = 0; starts < 2; starts += 1) {
      await restartAgent();
      await refill();
    }
    await expectTemporaryUnitRuns();
    await expectVerifiedBoot();
    await expectDiskNamed('/var/lib/etcd-agent is full', 'df -h /var/lib/etcd-agent');
    await expectRestarted(restartThroughAgent);
    await host.must('rm', '-r', `${rootDisk}/filler`);
    await expectUnharmed();
  });

  test('with a read-only root disk, etcd and the agent start', async () => {
    const remount = (mode: string) => execFileSync('mount', ['-o', `remount,${mode}`, host.path(rootDisk)]);
    remount('ro');
    await expectRestarted(restartEtcd);
    await expectRestarted(crashEtcd);
    await host.must('systemctl', 'stop', 'etcd-agent');
    expect(await unitProperty(host, 'etcd-agent', 'Result')).toBe('success');
    await expectVerifiedBoot();
    await expectDiskNamed('/var/lib/etcd-agent is read-only', 'findmnt -T');
    remount('rw');
    await expectVerifiedBoot();
    await expectUnharmed();
  });

  test.each([
    ['systemctl restart', restartEtcd],
    ['a crash', crashEtcd],
    ['a restart by the agent', restartThroughAgent],
  ])('with a full /run, etcd starts after %s, and status names the directory', async (_, restart) => {
    // The agent reserves space when it starts.
    await restartAgent();
    await host.must('mount', '-o', 'remount,size=64m', '/run');
    await fill('/run');
    await expectRestarted(restart);
    await fill('/run');
    await expectDiskNamed('/run/etcd-agent is full', 'df -h /run/etcd-agent');
    await host.must('rm', '-r', '/run/filler');
    await expectUnharmed();
  });

  test('while /home is a hung network mount, etcd and temporary units start', async () => {
    // No server reads the FUSE device, so every access blocks until its holder exits.
    const holder = await host.sh(`mknod /dev/fuse c 10 229; exec 9<>/dev/fuse
      mount -i -t fuse -o fd=9,rootmode=40000,user_id=0,group_id=0,allow_other hung /home
      sleep 300 >/dev/null 2>&1 & echo $!`);
    try {
      expect((await host.run('timeout', '-s', 'KILL', '1', 'stat', '/home')).code).not.toBe(0);
      await expectRestarted(restartEtcd);
      await expectRestarted(crashEtcd);
      await expectTemporaryUnitRuns();
    } finally {
      await host.sh(`kill ${holder}; umount -l /home`);
    }
  });

  test('without D-Bus, and after systemd and journald have been restarted, etcd and the agent start', async () => {
    await host.sh(`systemctl daemon-reexec; systemctl restart systemd-journald
      systemctl mask --runtime --now dbus.socket dbus.service`);
    await expectRestarted(restartEtcd);
    await expectRestarted(crashEtcd);
    await restartAgent();
    await expectRestarted(restartThroughAgent);
    await expectUnharmed();
  });
}
