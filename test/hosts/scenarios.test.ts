/**
 * Runs the simulation's fault scenarios on real hosts with the runbook's addresses, cfssl files, RSA keys and timings.
 * An application writes continuously, and no acknowledged write may be lost.
 */
import { copyFileSync, existsSync, mkdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { scenarios } from '../scenarios/index.js';
import { newDisk, powerCut, wipe } from '../worlds/hosts/faults.js';
import { dataDir, fastHealing, HostsWorld, logProgress } from '../worlds/hosts/hosts-world.js';
import { isRunHere, runScenario } from '../worlds/hosts/run-scenario.js';
import { Application } from './lab/application.js';
import { until } from './lab/commands.js';
import { walDir } from './lab/data-dir.js';
import { fromPackage, type Host } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { connected, initialiseAsRunbook, waitForAgentPort, waitForHealthyCluster } from './lab/operator.js';
import { newerAgentPackage } from './lab/packages.js';
import { healPartitions, partitionNetwork } from './lab/partition.js';
import { hostNames, runDir } from './lab/paths.js';
import { repairFile } from './lab/repair.js';
import { mainPid, property } from './lab/services.js';

await hostSuite(() => {}, defineTests, { equip: () => fromPackage });

function defineTests(lab: Lab): void {
  let world: HostsWorld;
  afterAll(() => world?.close());

  test('a cluster bootstraps with the Raft timeouts and unmodified cfssl files of a manual etcd setup', async () => {
    await initialiseAsRunbook(lab, fastHealing);
    world = await HostsWorld.start(lab);
    for (const name of hostNames) {
      const conf = await lab.host(name).must('cat', '/etc/etcd/etcd.conf');
      expect(conf).toMatch(/^ETCD_HEARTBEAT_INTERVAL="?500"?$/m);
      expect(conf).toMatch(/^ETCD_ELECTION_TIMEOUT="?2500"?$/m);
    }
  });

  describe('a partitioned coordinator', () => {
    test('status reports all agents as unreachable, and a wiped member is repaired without the coordinator', async () => {
      const wipedHost = lab.host('etcd2');
      await world.round(
        async () => {
          await partitionNetwork(['coordinator'], hostNames);
          await wipe(wipedHost, 'killed');
          const { code, stdout } = await lab.coordinator(['status']);
          for (const name of hostNames) expect(stdout).toContain(`the agent on ${name} cannot be reached`);
          expect(code).not.toBe(0);
          await until('the new member', 60_000, async () => {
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
        expect(await connected(lab)).toEqual({ etcd0: false, etcd1: true, etcd2: true });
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
        await until('the clone logs wrongAddress', 30_000, async () => {
          const text = await log();
          return text.includes('wrongAddress') ? { value: text } : { notYet: text.slice(-500) };
        });
        expect((await clone.run('systemctl', 'start', 'etcd')).code).toBe(1);
        expect(await property(clone, 'etcd', 'ExecMainStartTimestampMonotonic')).toBe('0');
        await waitForHealthyCluster(lab);
      });
      expect(await mainPid(etcd0, 'etcd')).toBe(pid);
      await clone.powerCut();
    });
  });

  describe('a separate data volume', () => {
    const host = () => lab.host('etcd1');
    const acceptDisk = async () => {
      await waitForExplanation(lab, host(), /accept-disk/);
      expect(await lab.coordinator(['node', 'accept-disk', host().name])).toMatchObject({ code: 0 });
    };

    test('a member whose volume is swapped for an empty one rejoins after the operator runs the node accept-disk command', async () => {
      await world.round(
        async () => {
          await newDisk(host(), 512);
          await acceptDisk();
        },
        { replaced: [host()] },
      );
    });

    test('a full volume stops etcd, which resumes as the same member once space is freed', async () => {
      await world.round(async () => {
        await host().run('dd', 'if=/dev/zero', `of=${dataDir}/filler`, 'bs=1M');
        // The unit need not fail: a slow etcd stays below the start limit, and the agent restarts a failed one.
        await until('etcd exits because the disk is full', 120_000, async () => {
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

  test('a rolling upgrade of the agent package restarts no etcd and loses no write', async () => {
    const { deb, version } = await newerAgentPackage();
    const pids = (unit: string) => Promise.all(lab.hosts.map((host) => mainPid(host, unit)));
    const [agents, etcds] = [await pids('etcd-agent'), await pids('etcd')];
    const dropIn = '/etc/systemd/system/etcd.service.d/zz-etcd-agent.conf';
    const text = readFileSync(lab.host('etcd0').path(dropIn), 'utf8');
    // Simulates a drop-in written by another agent version.
    lab.host('etcd0').write(dropIn, `${text}LimitNOFILE=4096\n`);
    const busy = new Application(lab, { pauseMs: 20, prefix: 'upgrade/' });
    onTestFinished(() => busy.close());
    await world.round(async () => {
      const beganMs = performance.now();
      for (const host of lab.hosts) {
        copyFileSync(deb, host.path('/root/newer.deb'));
        await host.runWith({ timeoutMs: 300_000 }, 'dpkg', '-i', '/root/newer.deb');
        expect(await host.must('etcd-agent', '--version')).toBe(version);
        await waitForAgentPort(host);
      }
      for (const host of lab.hosts) await busy.waitForWrite(host, performance.now(), 60_000);
      logProgress(`upgrade: ${busy.count} writes, longest pause ${busy.longestGapMs(beganMs)} ms`);
    });
    for (const host of lab.hosts) expect(await busy.missingOn(host)).toEqual([]);
    expect(await pids('etcd')).toEqual(etcds);
    expect(readFileSync(lab.host('etcd0').path(dropIn), 'utf8')).toBe(text);
    expect(await property(lab.host('etcd0'), 'etcd', 'NeedDaemonReload')).toBe('no');
    for (const [at, pid] of (await pids('etcd-agent')).entries()) expect(pid).not.toBe(agents[at]);
  });

  const here = scenarios.filter((each) => each.nodes === 3 && isRunHere(each));
  for (const each of here) test(each.name, () => runScenario(world, each));
}

/** Waits until `explain` for the host matches the pattern. */
async function waitForExplanation(lab: Lab, host: Host, what: RegExp): Promise<void> {
  await until(`explain says ${what}`, 60_000, async () => {
    const { stdout } = await lab.coordinator(['explain', host.name]);
    return what.test(stdout) ? { value: undefined } : { notYet: stdout };
  });
}
