/** When a boot waits for other agents, and what ends that wait. The hosts are packaged, and have the shipped timers. */
import type { Problem } from '@etcd-agent/protocol';
import { afterAll, expect, test } from 'vitest';
import { sleep } from '../support/wait.js';
import { copyDisk, reboot } from '../worlds/hosts/faults.js';
import { HostsWorld } from '../worlds/hosts/hosts-world.js';
import { pollUntil, waitMsMax } from './lab/commands.js';
import { agentFromPackage, type LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { eventsSince, initCoordinator } from './lab/operator.js';
import { blockPort, healPartitions } from './lab/partition.js';
import { unitProperty } from './lab/services.js';

await hostSuite(() => {}, defineTests, { equip: () => agentFromPackage });

function defineTests(lab: Lab): void {
  const [etcd0, etcd1, etcd2] = lab.hosts as [LabHost, LabHost, LabHost];
  let world: HostsWorld;
  afterAll(() => world?.close());

  const pidOf = (host: LabHost) => unitProperty(host, 'etcd', 'MainPID');
  const startsSince = (ms: number) =>
    eventsSince(lab, ms).flatMap(({ kind, rule, node, message }) =>
      kind === 'decided' && rule === 'startEtcd' ? `${node}: ${message}` : [],
    );

  /** Asks the coordinator, or the agent's own command on `host`. */
  function waitForProblem(id: string, nodes: readonly LabHost[], host?: LabHost): Promise<Problem> {
    const words = ['status', '-o', 'json'];
    return pollUntil(id, waitMsMax, async () => {
      const { stdout } = await (host?.run('etcd-agent', ...words) ?? lab.coordinator(words));
      const diagnosis: Problem[] = JSON.parse(stdout)[host ? 'diagnosis' : 'problems'];
      const value = diagnosis.find(
        (each) => each.id === id && each.nodes.length === nodes.length && each.alternatives.length > 0,
      );
      return value ? { value } : { notYet: JSON.stringify(diagnosis) };
    });
  }

  async function revert(copies: ReadonlyMap<LabHost, string>): Promise<void> {
    await Promise.all([...copies.keys()].map((host) => host.powerCut()));
    for (const [host, copy] of copies) await host.restoreDisk(copy);
    await Promise.all([...copies.keys()].map((host) => host.boot()));
  }

  test('three agents bootstrap a cluster', async () => {
    await initCoordinator(lab);
    world = await HostsWorld.start(lab);
  });

  test('a rebooted member does not wait for a host that was already down', async () => {
    await world.round(async () => {
      await etcd2.powerCut();
      await world.application.waitForWrite(etcd1);
      // A recorded position takes two polls, as does the proof that a host was absent.
      await copyDisk(etcd1, world, [etcd0]);
      await copyDisk(etcd1, world, [etcd0]);
      const rebootedMs = Date.now();
      await reboot(etcd1);
      await world.application.waitForWrite(etcd1);
      expect(startsSince(rebootedMs)).toEqual([
        expect.stringContaining("etcd0 served in this member's last quorum"),
      ]);
      await etcd2.boot();
    });
  });

  test("if the agents' port is blocked after a power cut, status names that, and the wait ends or can be skipped", async () => {
    await world.round(async () => {
      await lab.onAll((host) => host.powerCut());
      await blockPort(2400);
      const bootedMs = Date.now();
      await lab.onAll((host) => host.boot());
      await waitForProblem('agentPortBlocked', lab.hosts);
      const { detail, alternatives } = await waitForProblem('etcdStopped', [etcd0], etcd0);
      expect(detail).toMatch(/starts anyway in \d+ s.*port is blocked/);
      await etcd0.sh(alternatives[0]!.command!);
      await world.waitUntilHealthy();
      const timedOut = expect.stringMatching(/^etcd[12]: .*no other agent could be reached/);
      await expect.poll(() => startsSince(bootedMs)).toEqual([timedOut, timedOut]);
      await healPartitions();
    });
  });

  test('if all hosts are reverted to different times, the suggested override keeps the newest log', async () => {
    const copies = new Map<LabHost, string>();
    for (const host of [etcd0, etcd1]) copies.set(host, await copyDisk(host, world));
    const newestKeys = await world.application.request('keys', etcd2);
    copies.set(etcd2, await copyDisk(etcd2, world, []));
    await revert(copies);
    const { action, alternatives } = await waitForProblem('diskRolledBack', [etcd0, etcd1]);
    expect(action.command).toMatch(/ recover$/);
    expect(alternatives).toMatchObject([{ hosts: ['etcd1'] }]);
    await etcd1.sh(alternatives[0]!.command!);
    await world.waitUntilHealthy();
    expect(await world.application.request('keys', etcd0)).toEqual(expect.arrayContaining([...newestKeys]));
  });

  test('two reverted members stay stopped without the intact host, also after a reboot, until the override', async () => {
    const reverted = [etcd0, etcd1];
    // The copies must know the member that the previous test has added.
    await copyDisk(etcd0, world, lab.hosts);
    await revert(
      new Map(await Promise.all(reverted.map(async (host) => [host, await copyDisk(host, world)] as const))),
    );
    await waitForProblem('diskRolledBack', reverted);
    await etcd2.powerCut();
    await Promise.all(reverted.map(reboot));
    await waitForProblem('diskRolledBack', reverted);
    await sleep(65_000);
    expect(await Promise.all(reverted.map(pidOf))).toEqual(['0', '0']);
    const overriddenMs = Date.now();
    for (const [at, host] of reverted.entries()) {
      const { alternatives } = await waitForProblem('diskRolledBack', reverted.slice(at));
      expect(alternatives[0]!.hosts).toContain(host.name);
      await host.sh(alternatives[0]!.command!);
      // The agent polls several times while its member waits for the other one.
      await sleep(12_000);
    }
    await world.application.waitForWrite(etcd0);
    expect(eventsSince(lab, overriddenMs).filter(({ kind }) => kind === 'operator')).toMatchObject([
      { node: 'etcd0' },
      { node: 'etcd1' },
    ]);
  });
}
