/** A data disk that returns under another device name, as it can after a reboot. */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { expectExit, testCluster } from '../support/index.js';
import { needs } from '../tools/needs.js';

const pollOptions = { timeout: 60_000, interval: 1_000 };

function run(program: string, ...args: string[]): string {
  return execFileSync(program, args, { encoding: 'utf8' }).trim();
}

test.runIf(needs('root'))(
  'recover uses a data disk whose device was renamed, but not an empty disk',
  async ({ onTestFinished }) => {
    const cluster = await testCluster({ nodes: 2 });
    const survivor = cluster.node('etcd0');
    const devices: string[] = [];
    onTestFinished(async () => {
      await cluster.killEverything();
      spawnSync('umount', ['-l', survivor.dataDir]);
      for (const device of devices) run('losetup', '-d', device);
      await cluster.close();
    });

    /** Each device stays attached, so that the next one has another number. */
    function mountOnNewDevice(image: string): void {
      if (devices.length > 0) run('umount', survivor.dataDir);
      const device = run('losetup', '--find', '--show', join(cluster.dir, image));
      devices.push(device);
      run('mount', device, survivor.dataDir);
    }

    for (const image of ['data.img', 'empty.img']) {
      run('truncate', '-s', '8G', join(cluster.dir, image));
      run('mkfs.ext4', '-q', '-O', '^has_journal', '-N', '1024', join(cluster.dir, image));
    }
    mkdirSync(survivor.dataDir);
    mountOnNewDevice('data.img');
    await cluster.prepare();
    await cluster.must(['bootstrap', '--yes']);
    expectExit(await cluster.etcdctl(['put', 'key', 'value']), 0);

    await cluster.killEverything();
    rmSync(cluster.node('etcd1').dataDir, { recursive: true });
    mountOnNewDevice('empty.img');
    await cluster.startAgents();
    const explain = async () => {
      const { stdout, stderr } = await cluster.coordinator(['explain', survivor.name]);
      return stdout + stderr;
    };
    await expect.poll(explain, pollOptions).toContain('accept-disk');

    await survivor.terminateAgent();
    mountOnNewDevice('data.img');
    await survivor.startAgent();
    await expect
      .poll(() => cluster.coordinator(['recover', '--dry-run']), pollOptions)
      .toMatchObject({ code: 0 });
    await cluster.must(['recover', '--yes', '--confirm', cluster.name]);
    expect((await cluster.etcdctl(['get', 'key'])).stdout).toContain('value');
  },
);
