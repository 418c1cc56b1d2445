/**
 * Runs the simulation's fault scenarios on real hosts and injects network, address and disk faults.
 * An application writes continuously, and no acknowledged write may be lost.
 */

import { existsSync, mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { scenarios } from '../scenarios/index.js';
import { mountEmptyDisk, powerCut, wipeDataDir } from '../worlds/hosts/faults.js';
import { dataDir, fastHealing, HostsWorld } from '../worlds/hosts/hosts-world.js';
import { runScenario, runsOnHosts } from '../worlds/hosts/run-scenario.js';
import { pollUntil } from './lab/commands.js';
import { walDir } from './lab/data-dir.js';
import { agentFromPackage } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import {
  agentConnectivity,
  initCoordinator,
  waitForExplanation,
  waitForHealthyCluster,
} from './lab/operator.js';
import { healPartitions, partitionNetwork } from './lab/partition.js';
import { hostNames, runDir } from './lab/paths.js';
import { repairFile } from './lab/repair.js';
import { mainPid, unitProperty } from './lab/services.js';

await hostSuite(() => {}, defineTests, { equip: () => agentFromPackage });

function defineTests(lab: Lab): void {
  let world: HostsWorld;
  afterAll(() => world?.close());

  beforeAll(async () => {
    await initCoordinator(lab, fastHealing);
    world = await HostsWorld.start(lab);
  });

  describe('a partitioned coordinator', () => {
    test('status reports all agents as unreachable, and a wiped member is repaired without the coordinator', async () => {
      const wipedHost = lab.host('etcd2');
      await world.round(
        async () => {
          await partitionNetwork(['coordinator'], hostNames);
          await wipeDataDir(wipedHost, 'killed');
          const { code, stdout } = await lab.coordinator(['status']);
          for (const name of hostNames) expect(stdout).toContain(`the agent on ${name} cannot be reached`);
          expect(code).not.toBe(0);
          await pollUntil('the new member', 60_000, async () => {
            const repaired =
              !existsSync(wipedHost.path(repairFile)) && existsSync(wipedHost.path(walDir(dataDir)));
            return repaired ? { value: undefined } : { notYet: 'not healed' };
          });
          await healPartitions();
        },
        { replaced: [wipedHost] },
      );
    });

    test('a one-way partition from one host makes only that agent unreachable, and replaces no member', async () => {
      await world.round(async () => {
        await partitionNetwork(['etcd0'], ['coordinator'], { oneWay: true });
        expect(await agentConnectivity(lab)).toEqual({ etcd0: false, etcd1: true, etcd2: true });
        await healPartitions();
      });
    });
  });

  describe('a cloned disk', () => {
    test('a clone at another address does not start etcd or affect the cluster', async () => {
      const etcd0 = lab.host('etcd0');
      const copy = join(runDir, 'copies', 'clone');
      mkdirSync(dirname(copy), { recursive: true });
      await etcd0.copyDisk(copy);
      const clone = await lab.clone(copy, 'etcd3');
      const pid = await mainPid(etcd0, 'etcd');
      await world.round(async () => {
        await clone.boot();
        const log = () => clone.must('journalctl', '-u', 'etcd-agent', '-b', '-o', 'cat');
        await pollUntil('the clone logs wrongAddress', 90_000, async () => {
          const text = await log();
          return text.includes('wrongAddress') ? { value: text } : { notYet: text.slice(-500) };
        });
        expect((await clone.run('systemctl', 'start', 'etcd')).code).toBe(1);
        expect(await unitProperty(clone, 'etcd', 'ExecMainStartTimestampMonotonic')).toBe('0');
        expect(await clone.must('etcd-agent', 'status')).toMatch(/^member +unreachable: .*may be a clone/m);
        await pollUntil('status names the clone', 90_000, async () => {
          const { code, stdout } = await lab.coordinator(['status']);
          const isNamed = stdout.includes(`a clone of etcd0 is connecting from ${clone.address}`);
          return code === 3 && isNamed ? { value: stdout } : { notYet: stdout };
        });
        await clone.powerCut();
        // This is faster than waiting for the clone's report to expire.
        await etcd0.must('systemctl', 'restart', 'etcd-agent');
        await waitForHealthyCluster(lab);
      });
      expect(await mainPid(etcd0, 'etcd')).toBe(pid);
    });
  });

  describe('a separate data volume', () => {
    const host = () => lab.host('etcd1');
    const acceptDisk = async () => {
      await waitForExplanation(lab, host(), /accept-disk/);
      await lab.expect(0, 'node', 'accept-disk', host().name);
    };

    test('a member whose volume is swapped for an empty one rejoins after the operator runs the node accept-disk command', async () => {
      await world.round(
        async () => {
          await mountEmptyDisk(host(), 512);
          await acceptDisk();
        },
        { replaced: [host()] },
      );
    });

    test('a full volume stops etcd, which resumes as the same member once space is freed', async () => {
      await world.round(async () => {
        await host().run('dd', 'if=/dev/zero', `of=${dataDir}/filler`, 'bs=1M');
        // The unit need not fail: a slow etcd stays below the start limit, and the agent restarts a failed one.
        await pollUntil('etcd exits because the disk is full', 120_000, async () => {
          const log = await host().must('journalctl', '-u', 'etcd', '-n', '2000', '-o', 'cat');
          const hasExited = /no space left on device.*Main process exited/s.test(log);
          return hasExited ? { value: undefined } : { notYet: log.slice(-500) };
        });
        await waitForExplanation(lab, host(), /space/);
        await host().must('rm', `${dataDir}/filler`);
      });
    });

    test('a member whose volume is missing after a power cut rejoins only after the operator runs the node accept-disk command', async () => {
      await world.round(
        async () => {
          await powerCut(host(), 0);
          await acceptDisk();
        },
        { replaced: [host()] },
      );
    });
  });

  const here = scenarios.filter((each) => each.nodes === 3 && runsOnHosts(each));
  for (const each of here) test(each.name, () => runScenario(world, each));
}
