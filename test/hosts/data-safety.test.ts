/**
 * Tests snapshots, maintenance, restore and recovery inside the sandbox of the agent's unit, with power cuts. The tests
 * share one cluster and run in order. They cover only behavior that needs booted hosts; test/integration covers the
 * rest.
 */
import { copyFileSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, describe, expect, test } from 'vitest';
import { namesIn } from '../support/names-in.js';
import { fastHealing, logProgress } from '../worlds/hosts/hosts-world.js';
import { Application } from './lab/application.js';
import { type Output, until } from './lab/commands.js';
import { fromPackage, type Host } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { enrol, eventsSince, initialise, waitForAgentPort, waitForHealthyCluster } from './lab/operator.js';
import { checkout, type HostName, runDir } from './lab/paths.js';
import { expectRefused, mainPid, property, waitForNewPid } from './lab/services.js';

const dataDir = '/var/lib/etcd/default.etcd';
const snapshots = '/var/lib/etcd-agent/snapshots';
const confirmed = ['--yes', '--confirm', 'etcd-cluster'];
const partMsMax = 120_000;

await hostSuite(
  // Restoring a snapshot needs etcdctl, which Debian ships in etcd-client and not in etcd-server.
  (host) =>
    copyFileSync(join(checkout, '.cache', 'etcd', '3.4.23', 'etcdctl'), host.path('/usr/bin/etcdctl')),
  defineTests,
  { equip: () => fromPackage },
);

function defineTests(lab: Lab): void {
  const [etcd0, etcd1, etcd2] = [lab.host('etcd0'), lab.host('etcd1'), lab.host('etcd2')];
  const file = join(runDir, 'saved.db');
  let application: Application | undefined;
  afterEach(async ({ task }) => {
    if (task.result?.state !== 'fail') return;
    process.stderr.write(`${(await lab.coordinator(['events', '--limit', '60'])).stdout}\n`);
  });
  afterAll(() => application?.close());

  async function coordinator(code: number, ...args: string[]): Promise<Output> {
    const output = await lab.coordinator(args);
    expect(output, `coordinator ${args.join(' ')}`).toMatchObject({ code });
    return output;
  }

  /** Changes the snapshot interval in the topology and applies it. */
  async function apply(every: string): Promise<void> {
    const topology = join(runDir, 'cluster.yaml');
    writeFileSync(topology, readFileSync(topology, 'utf8').replace(/^( *every:).*$/m, `$1 ${every}`));
    await coordinator(0, 'apply', '-f', topology);
  }

  /** Reads the test keys through every member, and expects the same result from each. */
  async function keys(): Promise<string> {
    const read = await Promise.all(lab.hosts.map((host) => etcdctl(host, 'get', 'app/', '--prefix')));
    expect(new Set(read).size, read.join('\n---\n')).toBe(1);
    return read[0]!.replaceAll('\n', ' ');
  }

  const reboot = async (hosts: readonly Host[]) => {
    await Promise.all(hosts.map((host) => host.powerCut()));
    await Promise.all(hosts.map((host) => host.boot()));
    for (const host of hosts) await waitForAgentPort(host);
  };

  /** Runs the command, and cuts the host's power while its new data directory is being created. */
  async function interruptWithPowerCut(host: Host, ...args: string[]): Promise<void> {
    const running = lab.coordinator(args);
    await Promise.race([waitForRestoreDir(host), running.then(throwExitedEarly)]);
    await host.powerCut();
    const { code, stderr } = await running;
    expect(code, stderr).not.toBe(0);
    expect(stderr).toContain(`coordinator ${args[0]} --resume`);
    await host.boot();
    await waitForAgentPort(host);
    expect(await property(host, 'etcd', 'MainPID')).toBe('0');
  }

  test('three agents bootstrap a cluster', async () => {
    await Promise.all(lab.hosts.map((host) => host.must('systemctl', 'enable', '--now', 'etcd-agent')));
    await initialise(lab, fastHealing);
    for (const host of lab.hosts) {
      await waitForAgentPort(host);
      await enrol(lab, host);
    }
    await coordinator(0, 'bootstrap', '--yes');
  });

  describe('scheduled snapshots', () => {
    test('agents take and verify snapshots one at a time, on more than one host', async () => {
      const agents = await Promise.all(lab.hosts.map((host) => mainPid(host, 'etcd-agent')));
      await etcdctl(etcd0, 'put', 'app/a', 'early');
      const atMs = Date.now();
      await apply('10s');
      const hosts = await until('verified snapshots on two hosts', partMsMax, async () => {
        const found = lab.hosts.filter(hasVerified);
        return found.length > 1 ? { value: found } : { notYet: `${found.map(({ name }) => name)}` };
      });
      expect(await Promise.all(lab.hosts.map((host) => mainPid(host, 'etcd-agent')))).toEqual(agents);
      expect(await snapshotProblems(atMs), 'overlapping or failed snapshots').toMatchObject({
        overlaps: [],
        failed: [],
      });
      const listed = await list(lab);
      for (const { name } of hosts)
        expect(listed.find(({ node }) => node === name)?.stored).toContainEqual(
          expect.objectContaining({ origin: 'scheduled', verified: expect.any(Object) }),
        );
    });

    test('the trial restore that verifies a snapshot leaves no files behind, even if the agent is killed during it', async () => {
      const host = await until('a test restore', partMsMax, async () => {
        const found = lab.hosts.find((each) => existsSync(each.path(`${snapshots}/trial/data/member`)));
        return found === undefined ? { notYet: 'none' } : { value: found };
      });
      const killed = await mainPid(host, 'etcd-agent');
      await host.must('systemctl', 'kill', '--signal=KILL', '--kill-whom=main', 'etcd-agent');
      await waitForNewPid(host, 'etcd-agent', killed);
      await until('the test restore directory is removed', 30_000, async () => {
        const left = existsSync(host.path(`${snapshots}/trial`));
        return left ? { notYet: 'it still exists' } : { value: undefined };
      });
      await waitForAgentPort(host);
      await apply('6h');
      await waitForIdleAgents();
      expect(await property(host, 'etcd-agent', 'NRestarts')).toBe('1');
      for (const each of lab.hosts.filter(hasVerified)) {
        // A test replay follows each snapshot, and uses the same directory.
        const others = () =>
          namesIn(each.path(snapshots))
            .filter((name) => !/^etcd-cluster-.*\.snapshot\.(db|json)$/.test(name))
            .sort();
        await expect.poll(others, { timeout: partMsMax }).toEqual(['incoming', 'log']);
        const shown = await each.must(
          'sh',
          '-c',
          `cd ${snapshots} && stat -c '%a %U:%G' . incoming log *.db`,
        );
        expect(new Set(shown.split('\n'))).toEqual(new Set(['700 root:root', '600 root:root']));
      }
    });

    /** Waits until each agent has a snapshot and no test directory, and runs only its archive worker. */
    async function waitForIdleAgents(): Promise<void> {
      for (const host of lab.hosts)
        await until(`the agent on ${host.name} is idle`, partMsMax, async () => {
          const pids = await host.must('cat', '/sys/fs/cgroup/system.slice/etcd-agent.service/cgroup.procs');
          const names = namesIn(host.path(snapshots));
          const isIdle = pids.split('\n').length === 2 && hasVerified(host) && !names.includes('trial');
          return isIdle ? { value: undefined } : { notYet: `${pids} ${names}` };
        });
    }

    async function snapshotProblems(sinceMs: number) {
      const events = (await eventsSince(lab, sinceMs)).filter(({ rule }) => rule === 'snapshot');
      const overlaps: unknown[] = [];
      let taking: string | undefined;
      for (const event of events.sort((a, b) => (a.at < b.at ? -1 : 1))) {
        if (event.kind === 'decided') {
          if (taking !== undefined) overlaps.push(event);
          taking = event.node;
        } else if (taking === event.node) taking = undefined;
      }
      return { overlaps, failed: events.filter(({ kind }) => kind === 'failed') };
    }
  });

  describe('maintenance', () => {
    test('the compact and defrag commands restart no member, and the quota set command restarts every member', async () => {
      for (const each of ['b', 'b', 'b']) await etcdctl(etcd0, 'put', 'app/a', each);
      const before = await Promise.all(lab.hosts.map((host) => mainPid(host, 'etcd')));
      await coordinator(0, 'compact', '--yes');
      await coordinator(0, 'defrag');
      expect(await Promise.all(lab.hosts.map((host) => mainPid(host, 'etcd')))).toEqual(before);
      await coordinator(0, 'quota', 'set', '64MiB', '--yes');
      const { stdout } = await coordinator(0, 'quota', '-o', 'json');
      for (const { quotaBytes } of (JSON.parse(stdout) as { members: { quotaBytes: number }[] }).members)
        expect(quotaBytes).toBe(64 * 1024 ** 2);
      for (const [at, host] of lab.hosts.entries()) expect(await mainPid(host, 'etcd')).not.toBe(before[at]);
      expect(await keys()).toBe('app/a b');
    });

    test('etcd cannot start during an offline defragmentation, the member recovers from a power cut in it, and the database keeps its owner', async () => {
      const tool = await etcd1.must('sh', '-c', 'command -v etcdutl || command -v etcdctl');
      const hold = '/run/hold-defrag';
      const big = Array.from({ length: 17 }, (_, at) => `big/${at}`);
      const credentials =
        '--cacert=etcd-root-ca.pem --cert=etcd.pem --key=etcd-key.pem --command-timeout=60s';
      const put = `ETCDCTL_API=3 etcdctl --endpoints=https://${etcd0.address}:2379 ${credentials} put`;
      const fill = `for key; do yes | head -c 1048576 | ${put} $key || exit; done`;
      await etcd0.must('env', '-C', '/etc/etcd', 'sh', '-c', fill, 'sh', ...big);
      await etcd1.must('mv', tool, `${tool}.real`);
      const wait = `while [ "$1" = defrag ] && [ -e ${hold} ]; do touch "\${2#--data-dir=}/held"; sleep 0.1; done`;
      etcd1.write(tool, `#!/bin/sh\n${wait}\nexec ${tool}.real "$@"\n`);
      await etcd1.must('sh', '-c', `chmod 755 ${tool} && touch ${hold} && sync`);

      // While a unit with BindsTo= is running, the member is defragmented online.
      await etcd1.must('systemctl', 'stop', 'lab-bound.service');
      const interrupted = lab.coordinator(['defrag', etcd1.name]);
      const held = `${dataDir}/member/defrag.tmp/held`;
      await until('the tool runs', partMsMax, async () =>
        (await etcd1.run('test', '-e', held)).code === 0 ? { value: undefined } : { notYet: 'no' },
      );
      expect(await etcd1.must('stat', '-c', '%U', held)).toBe('etcd');
      await etcd1.run('systemctl', 'start', 'etcd');
      expect(await property(etcd1, 'etcd', 'MainPID')).toBe('0');
      await reboot([etcd1]);
      await interrupted;
      await waitForHealthyCluster(lab);

      expect((await coordinator(0, 'defrag', etcd1.name)).stdout).toContain('offline');
      expect(await etcd1.must('stat', '-c', '%a %U:%G', `${dataDir}/member/snap/db`)).toBe('600 etcd:etcd');
      expect(await etcd1.must('ls', `${dataDir}/member`)).toBe('snap\nwal');
      expect(await etcdctl(etcd1, 'del', 'big/', '--prefix')).toBe(String(big.length));
      await etcd1.must('mv', `${tool}.real`, tool);
      expect(await keys()).toBe('app/a b');
    });
  });

  describe('restore', () => {
    test('resumes after a power cut on one host', async () => {
      await etcdctl(etcd0, 'put', 'app/a', 'kept');
      await coordinator(0, 'snapshot', 'save', file);
      await etcdctl(etcd0, 'put', 'app/a', 'later');
      await etcdctl(etcd0, 'put', 'app/z', 'later');
      await interruptWithPowerCut(etcd1, 'restore', file, ...confirmed);
      await coordinator(0, 'restore', '--resume');
      expect(await keys()).toBe('app/a kept');
    });

    test('the restored cluster survives a power cut on all hosts', async () => {
      for (const host of lab.hosts) {
        expect(await property(host, 'etcd', 'UnitFileState')).toBe('enabled');
        expect(await host.must('stat', '-c', '%a %U:%G', dataDir)).toBe('700 etcd:etcd');
        expect(await host.must('find', dataDir, '!', '-user', 'etcd')).toBe('');
        expect(await host.must('ls', '-A', dataDir)).toBe('member');
        expect(await quarantinedDirs(host)).toHaveLength(1);
      }
      await reboot(lab.hosts);
      await waitForHealthyCluster(lab);
      expect(await keys()).toBe('app/a kept');
    });

    test('the restore undo command brings back the writes made after the snapshot', async () => {
      await coordinator(0, 'restore', 'undo', ...confirmed);
      expect(await keys()).toBe('app/a later app/z later');
    });

    test('after the undo, a sandboxed agent replays its archive up to the newest write', async () => {
      await etcdctl(etcd0, 'put', 'archived', 'yes');
      await until('the replay has the newest key', partMsMax, async () => {
        const args = ['data', 'restore', 'archived', '--until', 'end', '--dry-run'];
        const { stdout, stderr } = await lab.coordinator(args);
        return /^1 +identical/m.test(stdout) ? { value: undefined } : { notYet: stdout + stderr };
      });
    });

    test('a host that was off during the restore does not serve its old data, and rejoins after --resume', async () => {
      await etcd2.powerCut();
      await coordinator(3, 'restore', file, '--without', 'etcd2', ...confirmed);
      await etcdctl(etcd0, 'put', 'app/z', 'of the new cluster');
      const atMs = Date.now();
      await etcd2.boot();
      await waitForEvent(etcd2, atMs, 'waiting for the coordinator');
      expect((await coordinator(0, 'explain', 'etcd2')).stdout).toContain('waiting for the coordinator');
      // Long enough for any start in progress to take effect.
      await sleep(3_000);
      expect(await property(etcd2, 'etcd', 'UnitFileState')).toBe('enabled');
      expect(await property(etcd2, 'etcd', 'ExecMainStartTimestampMonotonic'), 'started since the boot').toBe(
        '0',
      );
      await expectRefused(etcd2);
      await coordinator(0, 'restore', '--resume');
      await waitForEvent(etcd2, atMs, 'finishRepair');
      await waitForHealthyCluster(lab);
      expect(await keys()).toBe('app/a kept app/z of the new cluster');
      const repairs = (await eventsSince(lab, atMs)).filter(
        ({ node, rule }) => node === 'etcd2' && rule === 'rejoinFormer',
      );
      expect(repairs.length).toBeGreaterThan(0);
    });
  });

  describe('all hosts lose power, one is reinstalled and another loses its data', () => {
    let cutMs = 0;

    test("replacing the reinstalled host's join token and recovering the cluster are refused without --without for that host", async () => {
      const ids = await waitForHealthyCluster(lab);
      application = new Application(lab, { pauseMs: 250 });
      for (const host of lab.hosts) await application.waitForWrite(host, 0, 60_000);
      const writtenMs = Date.now();
      // The agent persists its last served read every ten seconds, so that it survives a power cut.
      await until('etcd0 records a read after the writes', 30_000, async () => {
        const text = readFileSync(etcd0.path('/var/lib/etcd-agent/positions.json'), 'utf8');
        const { served } = JSON.parse(text) as { served?: { memberId: string; at: string } };
        const isLater = served?.memberId === ids.etcd0 && Date.parse(served!.at) > writtenMs;
        return isLater ? { value: undefined } : { notYet: text };
      });
      await Promise.all(lab.hosts.map((host) => host.powerCut()));
      cutMs = Date.now();
      await etcd1.reinstall();
      rmSync(etcd2.path(dataDir), { recursive: true });
      await Promise.all(lab.hosts.map((host) => host.boot()));
      await etcd1.must('systemctl', 'enable', '--now', 'etcd-agent');
      for (const host of lab.hosts) await waitForAgentPort(host);
      const token = await coordinator(5, 'token', 'etcd1', '--replace');
      expect(token.stderr).toMatch(/coordinator --state \S+ recover --without etcd1/);
      const refused = await coordinator(6, 'recover', ...confirmed);
      expect(refused.stdout).toContain('etcd1 cannot be reached');
    });

    test('the recover command resumes after a power cut on the only host with data, and the reinstalled host then joins', async () => {
      const recover = ['recover', '--without', 'etcd1'];
      const { stdout } = await coordinator(0, ...recover, '--dry-run', '-o', 'json');
      const plan = JSON.parse(stdout) as {
        survivors: { node: string; etcd: string }[];
        losses: { kept: { before: string } };
      };
      // Either the agent still waits for etcd1's agent, or it has started etcd, which does not respond without quorum.
      expect(plan.survivors).toMatchObject([
        { node: 'etcd0', etcd: expect.stringMatching(/^(stopped|silent)$/) },
      ]);
      const before = Date.parse(plan.losses.kept.before);
      expect(before).toBeLessThan(cutMs);
      await interruptWithPowerCut(etcd0, ...recover, ...confirmed);
      await coordinator(3, 'recover', '--resume');
      await enrol(lab, etcd1, { replace: true });
      await coordinator(0, 'bootstrap', '--yes');
      await waitForHealthyCluster(lab);
      const expectedKeys = application!.acknowledgedBefore(before);
      expect(expectedKeys.length).toBeGreaterThanOrEqual(lab.hosts.length);
      logProgress(
        `recover: all ${expectedKeys.length} writes from before ${plan.losses.kept.before} are kept`,
      );
      const sinceMs = performance.now();
      for (const host of lab.hosts) {
        await application!.waitForWrite(host, sinceMs, 60_000);
        const storedKeys = new Set(await application!.answer('keys', host));
        expect(expectedKeys.filter((key) => !storedKeys.has(key))).toEqual([]);
      }
    });
  });

  test('no agent logged a permission error from its sandbox', async () => {
    for (const host of lab.hosts) await expectNoDenials(host);
  });
}

/** Checks on the host's disk whether its agent has taken and verified a snapshot. */
function hasVerified(host: Host): boolean {
  const directory = host.path(snapshots);
  const notes = namesIn(directory).filter((name) => name.endsWith('.snapshot.json'));
  return notes.some((name) => !/"verified": null/.test(readFileSync(join(directory, name), 'utf8')));
}

/**
 * Waits until the host's agent has recorded an event that contains `text`. Polls the disk, which is cheaper than the
 * CLI.
 */
async function waitForEvent(host: Host, sinceMs: number, words: string): Promise<void> {
  await until(`${host.name} records: ${words}`, 60_000, async () => {
    const directory = host.path('/var/lib/etcd-agent');
    const names = readdirSync(directory).filter((name) => name.startsWith('events'));
    const lines = names.flatMap((name) => readFileSync(join(directory, name), 'utf8').split('\n'));
    const last = lines.filter((line) => Date.parse(/"at":"([^"]+)"/.exec(line)?.[1] ?? '') >= sinceMs);
    return last.some((line) => line.includes(words)) ? { value: undefined } : { notYet: last.join('\n') };
  });
}

interface Listed {
  readonly node: HostName;
  readonly stored: readonly { readonly name: string; readonly verified: object | null }[];
}

async function list(lab: Lab): Promise<Listed[]> {
  const { stdout } = await lab.coordinator(['snapshot', 'list', '-o', 'json']);
  const { nodes } = JSON.parse(stdout) as { nodes: { node: HostName; snapshots: Listed['stored'] }[] };
  return nodes.map(({ node, snapshots: stored }) => ({ node, stored }));
}

function etcdctl(host: Host, ...args: string[]): Promise<string> {
  const tlsFiles = ['--cacert=etcd-root-ca.pem', '--cert=etcd.pem', '--key=etcd-key.pem'];
  const words = ['-C', '/etc/etcd', 'ETCDCTL_API=3', 'etcdctl', `--endpoints=https://${host.address}:2379`];
  // etcdctl's defaults are 2 s and 5 s.
  const timeoutFlags = ['--dial-timeout=20s', '--command-timeout=60s'];
  return host.must('env', ...words, ...tlsFiles, ...timeoutFlags, ...args);
}

async function quarantinedDirs(host: Host): Promise<string[]> {
  return readdirSync(host.path('/var/lib/etcd')).filter((name) =>
    name.startsWith('default.etcd.quarantine-'),
  );
}

/** Resolves as soon as a restore starts to create a data directory on the host. */
async function waitForRestoreDir(host: Host): Promise<void> {
  for (const untilMs = performance.now() + partMsMax; performance.now() < untilMs; await sleep(5)) {
    if (namesIn(host.path(dataDir)).some((name) => name.startsWith('.restore-'))) return;
  }
  throw new Error(`no data directory was created on ${host.name}`);
}

function throwExitedEarly({ stdout, stderr }: Output): never {
  throw new Error(`the command exited before it created a data directory:\n${stdout}\n${stderr}`);
}

/** A sandbox denial appears in the journal as one of these errors. */
async function expectNoDenials(host: Host): Promise<void> {
  const log = await host.must('journalctl', '-u', 'etcd-agent', '-o', 'cat', '--no-pager');
  const denied = /\bE(PERM|ACCES|ROFS)\b|[Pp]ermission denied|[Oo]peration not permitted|[Rr]ead-only file/;
  expect(log.split('\n').filter((line) => denied.test(line))).toEqual([]);
}

function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
