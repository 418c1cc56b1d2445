/**
 * Moves the members' data to new ext4 disks, by mistake while etcd runs and as the guide describes. The tests run in order
 * while an application writes through every member, and follow the advice that `status` prints.
 */

import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Problem } from '@etcd-agent/protocol';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ManualPage, type Step } from '../support/manual/page.js';
import { dataDir, fastHealing } from '../worlds/hosts/hosts-world.js';
import { ClientApplication } from './lab/application.js';
import { mustRun, pollUntil, pollUntilMatches, waitMsMax } from './lab/commands.js';
import { lastWalIndex, walDir } from './lab/data-dir.js';
import { agentFromPackage, type LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { createCluster, waitForAgentPort, waitForHealthyCluster } from './lab/operator.js';
import { runDir } from './lab/paths.js';
import { mainPid, unitProperty, waitForState } from './lab/services.js';

await hostSuite(() => {}, defineTests, { equip: () => agentFromPackage });

function defineTests(lab: Lab): void {
  const etcd1 = lab.host('etcd1');
  const names = lab.hosts.map(({ name }) => name);
  let application: ClientApplication;
  beforeAll(async () => {
    await createCluster(lab, fastHealing);
    application = new ClientApplication(lab);
    await waitForWrites();
  });
  afterAll(() => application?.close());

  test('after a mount over the running etcd on every host and a reboot, status points to the previous disk, which has every write', async () => {
    for (const host of lab.hosts) await moveDataTooSlowly(host, 'first');
    await waitForProblem('filesHidden', names);
    await waitForWrites();
    await lab.onAll(waitForRecordedWrites);
    await rebootAll();

    const { action, alternatives } = await waitForProblem('diskRolledBack', names);
    expect(action).toMatchObject({ hosts: names, command: `umount ${dataDir}` });
    expect(alternatives[0]?.text).toMatch(/^only if the previous disk is lost: coordinator .* recover/);
    await lab.onAll((host) => host.sh(`: >/etc/fstab; ${action.command}`));
    await waitForHealthyCluster(lab);
    await expectEveryWrite();
  });

  test('hidden files on every host are reported, also by a restarted agent, and nothing stops those members', async () => {
    for (const host of lab.hosts) await moveDataTooSlowly(host, 'second');
    const pids = await lab.onAll((host) => mainPid(host, 'etcd'));
    await waitForProblem('filesHidden', names);
    await etcd1.must('systemctl', 'restart', 'etcd-agent');
    await pollUntilMatches(/\[filesHidden\]/, async () => (await etcd1.run('etcd-agent', 'status')).stdout);
    await waitForProblem('filesHidden', names);
    expect((await lab.expect(3, 'status')).stdout).toContain('reboot the host or erase the old disk');

    for (const command of [
      'restart --yes',
      'restart etcd1 --reboot --yes',
      'upgrade --yes',
      'defrag etcd1',
    ]) {
      const { code, stderr } = await lab.coordinator(command.split(' '));
      expect(stderr.replace(/\s+/g, ' '), command).toContain('no longer in its data directory');
      expect(code, command).not.toBe(0);
    }
    expect(await lab.onAll((host) => mainPid(host, 'etcd'))).toEqual(pids);
  });

  test('the printed replacements move every member to its new disk, and a reboot then loses no write', async () => {
    const { action } = await waitForProblem('filesHidden', names);
    const commands = action.command!.split(' && ').map((line) => line.split(' ').slice(-3));
    expect(commands).toEqual(names.map((name) => ['member', 'replace', name]));
    for (const words of commands) await lab.expect(0, ...words, '--yes');
    await waitForHealthyCluster(lab);
    await rebootAll();
    await waitForHealthyCluster(lab);
    await expectEveryWrite();
  });

  test('an empty disk over a running etcd starts no repair, and the printed unmount ends the problem', async () => {
    const pid = await mainPid(etcd1, 'etcd');
    await etcd1.must('mount', await attachDisk(etcd1, 'empty'), dataDir);
    const { action } = await waitForProblem('filesHidden', [etcd1.name]);
    await waitForWrites();
    await etcd1.sh(action.command!);
    await waitForHealthyCluster(lab);
    expect(await mainPid(etcd1, 'etcd')).toBe(pid);
  });

  test('the guide moves the data to a new disk, and the member keeps its ID', async () => {
    const ids = await waitForHealthyCluster(lab);
    const disk = await attachDisk(etcd1, 'guide');
    const page = new ManualPage('docs/guides/replace-host.md', { values: { '/dev/sdb1': disk } });
    const step = (command: string) => page.step(command, { section: 'move-the-data-to-a-new-disk' });
    const runFirstCommand = ({ commands }: Step) => lab.expect(0, ...commands[0]!.split(' ').slice(1));
    await runFirstCommand(step('coordinator heal pause'));
    await etcd1.sh(step('systemctl stop etcd').text);
    await pollUntilMatches(
      /would run startEtcd/,
      async () => (await lab.coordinator(['explain', 'etcd1'])).stdout,
    );
    expect(await unitProperty(etcd1, 'etcd', 'MainPID')).toBe('0');
    await etcd1.sh(`if mountpoint -q ${dataDir}; then umount ${dataDir}; fi`);
    etcd1.write('/etc/fstab', step('ext4 defaults').text);
    await etcd1.sh(step('systemctl start etcd').text);
    await runFirstCommand(step('coordinator heal resume'));
    expect(await waitForHealthyCluster(lab)).toEqual(ids);
    expect(await etcd1.must('findmnt', '-no', 'SOURCE', dataDir)).toBe(disk);
    await etcd1.shutDown();
    await etcd1.boot();
    expect(await waitForHealthyCluster(lab)).toEqual(ids);
    await expectEveryWrite();
  });

  /** The agent starts etcd on the old disk before the operator has mounted the new one. */
  async function moveDataTooSlowly(host: LabHost, diskName: string): Promise<void> {
    const disk = await attachDisk(host, diskName);
    await host.sh(`mount ${disk} /mnt; systemctl stop etcd; cp -a ${dataDir}/. /mnt; umount /mnt`);
    await waitForState(host, 'etcd', 'active');
    await application.waitForWrite(host);
    await host.sh(`${fstabCommand(disk)}; mount ${dataDir}; systemctl start etcd`);
    await application.waitForWrite(host);
  }

  function waitForProblem(id: string, nodes: readonly string[]): Promise<Problem> {
    return pollUntil(`${id} is the first problem`, waitMsMax, async () => {
      const { stdout } = await lab.coordinator(['status', '-o', 'json']);
      const { problems } = JSON.parse(stdout) as { problems: Problem[] };
      const [first] = problems;
      const isFound = first?.id === id && first.nodes.join() === nodes.join();
      return isFound ? { value: first } : { notYet: JSON.stringify(problems) };
    });
  }

  async function waitForWrites(): Promise<void> {
    await lab.onAll((host) => application.waitForWrite(host));
  }

  async function expectEveryWrite(): Promise<void> {
    await waitForWrites();
    for (const host of lab.hosts) expect(await application.missingOn(host), host.name).toEqual([]);
  }

  async function rebootAll(): Promise<void> {
    await lab.onAll((host) => host.shutDown());
    await lab.onAll((host) => host.boot());
    await lab.onAll(waitForAgentPort);
  }
}

/** Returns the path of an empty disk's device on the host. The loop device ends with the lab's mount of it. */
async function attachDisk(host: LabHost, name: string): Promise<string> {
  const mountPoint = join(runDir, `${host.name}-${name}`);
  const image = `${mountPoint}.img`;
  mkdirSync(mountPoint);
  await mustRun('mkfs.ext4', ['-q', '-O', '^has_journal', image, '1G']);
  await mustRun('mount', ['-o', 'loop', image, mountPoint]);
  const loop = (await mustRun('findmnt', ['-no', 'SOURCE', mountPoint])).trim();
  // In a container, systemd ignores the fstab entries of devices in /dev.
  const device = `/srv/${name}-disk`;
  await mustRun('cp', ['-a', loop, host.path(device)]);
  return device;
}

function fstabCommand(disk: string): string {
  return `echo '${disk} ${dataDir} ext4 defaults 0 0' >/etc/fstab`;
}

/** The agent saves the members' positions every ten seconds, and needs one that the copy lacks. */
async function waitForRecordedWrites(host: LabHost): Promise<void> {
  const copiedIndex = lastWalIndex(walDir(host.runPath(dataDir)));
  await pollUntil(`${host.name} records newer writes`, waitMsMax, async () => {
    const text = readFileSync(host.path('/var/lib/etcd-agent/positions.json'), 'utf8');
    const { members } = JSON.parse(text) as { members: { index: string }[] };
    return members.every(({ index }) => Number(index) > copiedIndex) ? { value: true } : { notYet: text };
  });
}
