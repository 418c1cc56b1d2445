/** Creates a cluster with the first packaged release, and upgrades it with the command that the new coordinator prints. */
import { copyFileSync, cpSync } from 'node:fs';
import { basename } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { oldestRelease } from '../support/releases.js';
import { needs } from '../tools/needs.js';
import { ClientApplication } from './lab/application.js';
import { pollUntil, waitMsMax } from './lab/commands.js';
import { distributionOnly } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { agentPackage, coordinatorPackage, releasedPackages } from './lab/packages.js';
import { prepareOperatorHost, replayShellBlock } from './lab/replay.js';
import { killMainProcess, mainPid, waitForNewPid } from './lab/services.js';

if (needs(`release ${oldestRelease}`))
  await hostSuite(() => {}, defineTests, { equip: () => distributionOnly, release: 'bookworm' });

function defineTests(lab: Lab): void {
  const first = lab.host('etcd0');
  const shell = (commands: string, exitCode = 0) => replayShellBlock(first, commands, exitCode);
  const etcdPids = () => Promise.all(lab.hosts.map((host) => mainPid(host, 'etcd')));
  const status = async () => JSON.parse((await first.run('coordinator', 'status', '-o', 'json')).stdout);
  const waitForHealthy = () =>
    pollUntil('status succeeds', waitMsMax, async () => {
      const { code, stdout } = await first.run('coordinator', 'status');
      return code === 0 ? { value: true } : { notYet: stdout };
    });
  const expectNoLostWrites = async () => {
    for (const host of lab.hosts) {
      await application.waitForWrite(host);
      expect(await application.missingOn(host), host.name).toEqual([]);
    }
  };
  /** Runs the `install` command that `output` suggests. */
  const upgradeAsAdvised = async (output: string) => {
    const [command] = /coordinator install [\w ]+/.exec(output)!;
    await shell(command);
  };

  let application: ClientApplication;
  let pids: string[];
  afterAll(() => application?.close());

  test('the oldest release creates a cluster', async () => {
    const { deb, coordinatorDeb } = await releasedPackages(oldestRelease);
    await prepareOperatorHost(lab, first);
    for (const file of [deb, coordinatorDeb]) copyFileSync(file, first.path(`/root/${basename(file)}`));
    const topology = {
      name: 'prod',
      nodes: lab.hosts.map(({ name, address }) => ({ name, address })),
      pki: { key: { algo: 'ecdsa', size: 256 } },
    };
    first.write('/root/cluster.yaml', JSON.stringify(topology));
    await shell(`apt-get install -y ./${basename(coordinatorDeb)}
      coordinator init -f cluster.yaml
      coordinator install --package ${basename(deb)}
      coordinator bootstrap --yes`);
    // The application reads its certificate from this directory.
    cpSync(first.path('/var/lib/etcd-coordinator'), lab.stateDir, { recursive: true });
    application = new ClientApplication(lab);
    await expectNoLostWrites();
    pids = await etcdPids();
  }, 1_800_000);

  test('the new coordinator names the old agents, and still reports healthy members', async () => {
    await shell(`apt-get install -y ./${basename(await coordinatorPackage())}`);
    const { stdout } = await first.run('coordinator', 'status');
    expect(stdout).toContain('3 of 3 voters healthy');
    expect(stdout).toContain('0.1.0');
    expect(stdout).toContain('coordinator install etcd0 etcd1 etcd2 ');
  });

  test('after the upgrade of one host, a change is refused with the command that upgrades the others', async () => {
    await shell(`coordinator install etcd1 --package ${basename((await agentPackage()).deb)}`);
    const refusal = await shell('coordinator restart --yes', 6);
    expect(refusal).toContain('etcd-agent 0.1.0 on etcd0, etcd2 is too old');
    await expectNoLostWrites();
    expect(await etcdPids()).toEqual(pids);

    await upgradeAsAdvised(refusal);
    await waitForHealthy();
    const { version } = await agentPackage();
    expect((await status()).agents).toMatchObject(lab.hosts.map(({ name }) => ({ name, version })));
    await expectNoLostWrites();
    expect(await etcdPids()).toEqual(pids);
  }, 900_000);

  test('the new agents restart a killed member, and all members for a change', async () => {
    await killMainProcess(first, 'etcd');
    await waitForNewPid(first, 'etcd', pids[0]!, waitMsMax);
    await waitForHealthy();
    await shell('coordinator restart --yes');
    await expectNoLostWrites();
  }, 900_000);
}
