/**
 * Tests defragmentation, restore and recovery inside the sandbox of the agent's unit, with power cuts. The tests
 * share one cluster and run in order. They cover only behavior that needs booted hosts; test/integration covers the
 * rest.
 */

import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { isPlanted } from '../support/foreign-files.js';
import { listDirectory } from '../support/list-directory.js';
import { sleep } from '../support/wait.js';
import { fastHealing } from '../worlds/hosts/hosts-world.js';
import { ClientApplication } from './lab/application.js';
import { type CommandOutput, pollUntil, pollUntilMatches } from './lab/commands.js';
import { installEtcdctl } from './lab/etcd-packages.js';
import { agentFromPackage, type LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import {
  createCluster,
  enrol,
  eventsSince,
  readAgentEvents,
  waitForAgentPort,
  waitForHealthyCluster,
} from './lab/operator.js';
import { agentTlsOptions, runDir } from './lab/paths.js';
import { expectRefused, unitProperty } from './lab/services.js';

const dataDir = '/var/lib/etcd/default.etcd';
const confirmed = ['--yes', '--confirm', 'etcd-cluster'];
const partMsMax = 120_000;

await hostSuite(installEtcdctl, defineTests, { equip: () => agentFromPackage });

function defineTests(lab: Lab): void {
  const etcd0 = lab.host('etcd0');
  const etcd1 = lab.host('etcd1');
  const etcd2 = lab.host('etcd2');
  const file = join(runDir, 'saved.db');
  let application: ClientApplication | undefined;
  afterAll(() => application?.close());

  /** Reads the test keys through every member, and expects the same result from each. */
  async function keys(): Promise<string> {
    const read = await lab.onAll((host) => etcdctl(host, 'get', 'app/', '--prefix'));
    expect(new Set(read).size, read.join('\n---\n')).toBe(1);
    return read[0]!.replaceAll('\n', ' ');
  }

  const reboot = async (hosts: readonly LabHost[]) => {
    await Promise.all(hosts.map((host) => host.powerCut()));
    await Promise.all(hosts.map((host) => host.boot()));
    for (const host of hosts) await waitForAgentPort(host);
  };

  /** Runs the command, and cuts the host's power while its new data directory is being created. */
  async function interruptWithPowerCut(host: LabHost, ...args: string[]): Promise<void> {
    const running = lab.coordinator(args);
    await Promise.race([waitForRestoreDir(host), running.then(throwExitedEarly)]);
    await host.powerCut();
    const { code, stderr } = await running;
    expect(code, stderr).not.toBe(0);
    expect(stderr).toContain(`coordinator ${args[0]} --resume`);
    await host.boot();
    await waitForAgentPort(host);
    expect(await unitProperty(host, 'etcd', 'MainPID')).toBe('0');
  }

  beforeAll(() => createCluster(lab, fastHealing));

  test('etcd cannot start during an offline defragmentation, the member recovers from a power cut in it, and the database keeps its owner', async () => {
    const tool = await etcd1.must('sh', '-c', 'command -v etcdutl || command -v etcdctl');
    const pauseFile = '/run/hold-defrag';
    const big = Array.from({ length: 17 }, (_, at) => `big/${at}`);
    const credentials = `${agentTlsOptions.join(' ')} --command-timeout=60s`;
    const put = `ETCDCTL_API=3 etcdctl --endpoints=https://${etcd0.address}:2379 ${credentials} put`;
    const fill = `for key; do yes | head -c 1048576 | ${put} $key || exit; done`;
    await etcd0.must('env', '-C', '/etc/etcd', 'sh', '-c', fill, 'sh', ...big);
    await etcd1.must('mv', tool, `${tool}.real`);
    const wait = `while [ "$1" = defrag ] && [ -e ${pauseFile} ]; do touch "\${2#--data-dir=}/held"; sleep 0.1; done`;
    etcd1.write(tool, `#!/bin/sh\n${wait}\nexec ${tool}.real "$@"\n`);
    await etcd1.must('sh', '-c', `chmod 755 ${tool} && touch ${pauseFile} && sync`);

    // While a unit with BindsTo= is running, the member is defragmented online.
    await etcd1.must('systemctl', 'stop', 'lab-bound.service');
    const interrupted = lab.coordinator(['defrag', etcd1.name]);
    const pausedMarker = `${dataDir}/member/defrag.tmp/held`;
    await pollUntil('the tool runs', partMsMax, async () =>
      (await etcd1.run('test', '-e', pausedMarker)).code === 0 ? { value: undefined } : { notYet: 'no' },
    );
    expect(await etcd1.must('stat', '-c', '%U', pausedMarker)).toBe('etcd');
    await etcd1.run('systemctl', 'start', 'etcd');
    expect(await unitProperty(etcd1, 'etcd', 'MainPID')).toBe('0');
    await reboot([etcd1]);
    await interrupted;
    await waitForHealthyCluster(lab);

    expect((await lab.expect(0, 'defrag', etcd1.name)).stdout).toContain('offline');
    expect(await etcd1.must('stat', '-c', '%a %U:%G', `${dataDir}/member/snap/db`)).toBe('600 etcd:etcd');
    expect(await etcd1.must('ls', `${dataDir}/member`)).toBe('snap\nwal');
    expect(await etcdctl(etcd1, 'del', 'big/', '--prefix')).toBe(String(big.length));
    await etcd1.must('mv', `${tool}.real`, tool);
  });

  describe('restore', () => {
    test('resumes after a power cut on one host', async () => {
      await etcdctl(etcd0, 'put', 'app/a', 'kept');
      await lab.expect(0, 'snapshot', 'save', file);
      await etcdctl(etcd0, 'put', 'app/a', 'later');
      await etcdctl(etcd0, 'put', 'app/z', 'later');
      await interruptWithPowerCut(etcd1, 'restore', file, ...confirmed);
      await lab.expect(0, 'restore', '--resume');
      expect(await keys()).toBe('app/a kept');
    });

    test('the restored cluster survives a power cut on all hosts', async () => {
      for (const host of lab.hosts) {
        expect(await unitProperty(host, 'etcd', 'UnitFileState')).toBe('enabled');
        expect(await host.must('stat', '-c', '%a %U:%G', dataDir)).toBe('700 etcd:etcd');
        expect(await host.must('find', `${dataDir}/member`, '!', '-user', 'etcd')).toBe('');
        const entries = (await host.must('ls', '-A', dataDir)).split('\n');
        expect(entries.filter((name) => !isPlanted(name))).toEqual(['.etcd-agent-shared', 'member']);
        expect(await quarantinedDirs(host)).toHaveLength(1);
      }
      await reboot(lab.hosts);
      await waitForHealthyCluster(lab);
      expect(await keys()).toBe('app/a kept');
    });

    test('a host that was off during the restore does not serve its old data, and rejoins after --resume', async () => {
      await etcd2.powerCut();
      await lab.expect(3, 'restore', file, '--without', 'etcd2', ...confirmed);
      await etcdctl(etcd0, 'put', 'app/z', 'of the new cluster');
      const atMs = Date.now();
      await etcd2.boot();
      await waitForEvent(etcd2, atMs, /waiting for the coordinator/);
      expect((await lab.expect(0, 'explain', 'etcd2')).stdout).toContain('waiting for the coordinator');
      // Long enough for any start in progress to take effect.
      await sleep(3_000);
      expect(await unitProperty(etcd2, 'etcd', 'UnitFileState')).toBe('enabled');
      expect(
        await unitProperty(etcd2, 'etcd', 'ExecMainStartTimestampMonotonic'),
        'started since the boot',
      ).toBe('0');
      await expectRefused(etcd2);
      await lab.expect(0, 'restore', '--resume');
      await waitForEvent(etcd2, atMs, /finishRepair/);
      await waitForHealthyCluster(lab);
      expect(await keys()).toBe('app/a kept app/z of the new cluster');
      const repairs = eventsSince(lab, atMs).filter(
        ({ node, rule }) => node === 'etcd2' && rule === 'rejoinFormer',
      );
      expect(repairs.length).toBeGreaterThan(0);
    });
  });

  describe('all hosts lose power, one is reinstalled and another loses its data', () => {
    let cutMs = 0;

    test("replacing the reinstalled host's join token and recovering the cluster are refused without --without for that host", async () => {
      const ids = await waitForHealthyCluster(lab);
      application = new ClientApplication(lab);
      for (const host of lab.hosts) await application.waitForWrite(host);
      const writtenMs = Date.now();
      // The agent persists its last served read every ten seconds, so that it survives a power cut.
      await pollUntil('etcd0 records a read after the writes', 90_000, async () => {
        const text = readFileSync(etcd0.path('/var/lib/etcd-agent/positions.json'), 'utf8');
        const { served } = JSON.parse(text) as { served?: { memberId: string; at: string } };
        const isLater = served?.memberId === ids.etcd0 && Date.parse(served!.at) > writtenMs;
        return isLater ? { value: undefined } : { notYet: text };
      });
      await lab.onAll((host) => host.powerCut());
      cutMs = Date.now();
      await etcd1.reinstall();
      rmSync(etcd2.path(dataDir), { recursive: true });
      await lab.onAll((host) => host.boot());
      await etcd1.must('systemctl', 'enable', '--now', 'etcd-agent');
      for (const host of lab.hosts) await waitForAgentPort(host);
      const token = await lab.expect(5, 'token', 'etcd1', '--replace');
      expect(token.stderr).toMatch(/coordinator --state \S+ recover --without etcd1/);
      const refused = await lab.expect(6, 'recover', ...confirmed);
      expect(refused.stdout).toContain('etcd1 cannot be reached');
    });

    test('the recover command resumes after a power cut on the only host with data, and the reinstalled host then joins', async () => {
      const recover = ['recover', '--without', 'etcd1'];
      const { stdout } = await lab.expect(0, ...recover, '--dry-run', '-o', 'json');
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
      await lab.expect(3, 'recover', '--resume');
      await enrol(lab, etcd1, { replace: true });
      await lab.expect(0, 'bootstrap', '--yes');
      await waitForHealthyCluster(lab);
      const expectedKeys = application!.acknowledgedBefore(before);
      expect(expectedKeys.length).toBeGreaterThanOrEqual(lab.hosts.length);
      for (const host of lab.hosts) {
        await application!.waitForWrite(host);
        const storedKeys = new Set(await application!.request('keys', host));
        expect(expectedKeys.filter((key) => !storedKeys.has(key))).toEqual([]);
      }
    });
  });

  test('no agent logged a permission error from its sandbox', async () => {
    for (const host of lab.hosts) await expectNoDenials(host);
  });
}

function waitForEvent(host: LabHost, sinceMs: number, pattern: RegExp): Promise<string> {
  return pollUntilMatches(pattern, () =>
    JSON.stringify(readAgentEvents(host).filter(({ at }) => Date.parse(at) >= sinceMs)),
  );
}

function etcdctl(host: LabHost, ...args: string[]): Promise<string> {
  const words = ['-C', '/etc/etcd', 'ETCDCTL_API=3', 'etcdctl', `--endpoints=https://${host.address}:2379`];
  // etcdctl's defaults are 2 s and 5 s.
  const timeoutFlags = ['--dial-timeout=20s', '--command-timeout=60s'];
  return host.must('env', ...words, ...agentTlsOptions, ...timeoutFlags, ...args);
}

async function quarantinedDirs(host: LabHost): Promise<string[]> {
  return readdirSync(host.path('/var/lib/etcd')).filter((name) =>
    name.startsWith('default.etcd.quarantine-'),
  );
}

/** Resolves as soon as a restore starts to create a data directory on the host. */
async function waitForRestoreDir(host: LabHost): Promise<void> {
  for (const untilMs = performance.now() + partMsMax; performance.now() < untilMs; await sleep(5)) {
    if (listDirectory(host.path(dataDir)).some((name) => name.startsWith('.restore-'))) return;
  }
  throw new Error(`no data directory was created on ${host.name}`);
}

function throwExitedEarly({ stdout, stderr }: CommandOutput): never {
  throw new Error(`the command exited before it created a data directory:\n${stdout}\n${stderr}`);
}

/** A sandbox denial appears in the journal as one of these errors. */
async function expectNoDenials(host: LabHost): Promise<void> {
  const log = await host.must('journalctl', '-u', 'etcd-agent', '-o', 'cat', '--no-pager');
  const denied = /\bE(PERM|ACCES|ROFS)\b|[Pp]ermission denied|[Oo]peration not permitted|[Rr]ead-only file/;
  expect(log.split('\n').filter((line) => denied.test(line))).toEqual([]);
}
