/** What an operator learns after an outage. The hosts are packaged, and have the shipped timers. */
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import type { Problem } from '@etcd-agent/protocol';
import { afterAll, expect, test } from 'vitest';
import { sleep } from '../support/wait.js';
import type { LoopDisk } from '../worlds/damage/loop-disk.js';
import { HostsWorld } from '../worlds/hosts/hosts-world.js';
import { listedOutages, mountDataDisk, unseenOutages } from '../worlds/hosts/listed-outages.js';
import { type OutageFaultName, outageFaults } from '../worlds/hosts/outage-faults.js';
import { installEtcdctl } from './lab/etcd-packages.js';
import { agentFromPackage, type LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { eventsSince, type HealEvent, initCoordinator, waitForHealthyCluster } from './lab/operator.js';
import { runDir } from './lab/paths.js';
import { startPatroni, waitForLockRenewal } from './lab/patroni.js';

const disks = new Map<LabHost, LoopDisk>();
const unitScript = '/etc/systemd/system/etcd.service.d/etcd-agent.sh';
const patiently = { timeout: 90_000, interval: 3_000 };

await hostSuite(
  (host) => {
    installEtcdctl(host);
    disks.set(host, mountDataDisk(host));
  },
  defineTests,
  {
    release: 'bookworm',
    equip: (name) =>
      name === 'etcd0' ? { ...agentFromPackage, layers: ['patroni', 'agent'] } : agentFromPackage,
  },
);

function defineTests(lab: Lab): void {
  const etcd0 = lab.host('etcd0');
  let world: HostsWorld;
  afterAll(() => world?.close());

  const json = async (...words: string[]) => JSON.parse((await lab.expect(0, ...words, '-o', 'json')).stdout);
  const note = async (id: string): Promise<Problem | undefined> =>
    (await json('status')).problems.find((each: Problem) => each.id === id);

  /** Returns when the fault began. */
  async function stage(fault: OutageFaultName, hosts: readonly LabHost[], forMs = 16_000): Promise<number> {
    // Every agent must have seen its member serve.
    await sleep(12_000);
    const startedMs = Date.now();
    await outageFaults[fault].run({ lab, hosts, disks: hosts.map((host) => disks.get(host)!), forMs });
    await waitForHealthyCluster(lab);
    return startedMs;
  }

  const expectListed = (sinceMs: number, row: object) =>
    expect
      .poll(() => listedOutages(lab, sinceMs), patiently)
      .toContainEqual(expect.objectContaining({ ...row, endedAt: expect.any(String) }));

  test('a bootstrap, a rolling restart and a restart of the agents are no unplanned outage', async () => {
    await initCoordinator(lab);
    world = await HostsWorld.start(lab, 100);
    await stage('planned', lab.hosts);
    await stage('agent-killed', lab.hosts, 12_000);
    await sleep(12_000);
    expect(await note('recentOutage')).toBeUndefined();
  });

  test("a killed etcd is listed with its signal, and only in that node's explanation", async () => {
    const host = await world.follower();
    const row = { scope: 'member', members: [host.name], cause: 'exit' };
    await expectListed(await stage('killed', [host]), { ...row, text: expect.stringContaining('SIGKILL') });
    for (const other of lab.hosts) {
      const { outages } = await json('explain', other.name);
      expect(outages.filter(({ cause }: { cause: string }) => cause === 'exit')).toMatchObject(
        other === host ? [row] : [],
      );
    }
  });

  test('after Patroni has demoted its primary, status is healthy and names the paused hosts', async () => {
    const out = join(runDir, 'patroni');
    const { stdout } = await lab.expect(0, 'certs', 'client', 'db', '--for', 'patroni', '--out', out);
    cpSync(out, etcd0.path('/etc/patroni/etcd'), { recursive: true });
    await startPatroni(etcd0, stdout, 30);
    await waitForLockRenewal(etcd0);
    const startedMs = await stage('paused', lab.hosts.slice(1), 30_000);
    expect(await etcd0.must('journalctl', '--unit=db', '--no-pager')).toMatch(/demot(ed|ing) self/);
    await expectListed(startedMs, { scope: 'cluster', cause: 'paused' });
    expect(await note('recentOutage')).toMatchObject({
      severity: 'note',
      cause: expect.stringMatching(/^the cluster did not serve for \d+ to \d+ s at /),
      consequence: expect.stringContaining('The host was paused'),
    });
  });

  test("Patroni's rejected connections are read from the journal", async () => {
    await etcd0.sh("systemctl stop db; sed -i '/^  \\(cert\\|key\\):/d' /etc/patroni/db.yml");
    await etcd0.must('systemd-run', '--unit=db2', '--uid=postgres', 'patroni', '/etc/patroni/db.yml');
    await expect
      .poll(async () => (await note('clientsRejected'))?.detail, patiently)
      .toContain(`${etcd0.address} sends no certificate`);
    await etcd0.must('systemctl', 'stop', 'db2');
  });

  test('a pause of all hosts is listed although no poll has failed', async () => {
    await expectListed(await stage('paused', lab.hosts), { scope: 'cluster', cause: 'paused' });
  });

  test('frozen file systems are listed as a disk stall', async () => {
    await expectListed(await stage('fsfreeze', lab.hosts), { scope: 'cluster', cause: 'disk' });
  });

  test('a power cut is listed, the earlier rows survive it, and the application saw them all', async () => {
    await expectListed(await stage('power-cut', lab.hosts), { scope: 'cluster', cause: 'reboot' });
    const rows = ((await json('events')).events as HealEvent[]).filter(({ rule }) => rule === 'outage');
    const causes = rows
      .filter(({ evidence }) => evidence?.scope === 'cluster')
      .map(({ evidence }) => evidence?.cause);
    expect(causes.filter((cause) => cause !== 'unknown' && cause !== 'unresponsive')).toEqual([
      'paused',
      'paused',
      'disk',
      'reboot',
    ]);
    expect(unseenOutages(lab, world.application, await listedOutages(lab, 0))).toEqual([]);
  });

  test("after a power cut from which two hosts return, the outage names the agents' wait for the third", async () => {
    const [, etcd1, etcd2] = lab.hosts as [LabHost, LabHost, LabHost];
    await sleep(12_000);
    const startedMs = Date.now();
    await lab.onAll((host) => host.powerCut());
    await Promise.all([etcd0.boot(), etcd1.boot()]);
    const wait = { kind: 'peers', detail: 'etcd2', ms: expect.toSatisfy((ms: number) => ms > 45_000) };
    const row = {
      scope: 'cluster',
      cause: 'reboot',
      delays: expect.arrayContaining([expect.objectContaining(wait)]),
    };
    await world.application.waitForWrite(etcd0);
    await expectListed(startedMs, row);
    await etcd2.boot();
    await waitForHealthyCluster(lab);
    await expectListed(startedMs, row);
    expect((await note('recentOutage'))?.consequence).toMatch(
      /etcd-agent spent \d+ s on .* waiting for etcd2/,
    );
  });

  test("a slow check in the unit's script is named during and after the restart, and is no hung etcd", async () => {
    const host = await world.follower();
    await sleep(12_000);
    const startedMs = Date.now();
    // The script kills the check after 65 s, which is longer than an etcd may stay unresponsive. The delay is in the
    // program, because the agent would restore the script. Only the script runs it in the database's directory.
    const checker = /\/usr\/[\w/-]+\/database-worker\.cjs/.exec(await host.must('cat', unitScript))![0];
    const delay =
      'if (process.cwd().endsWith("/snap")) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);';
    await host.must('sed', '-i.saved', `1i ${delay}`, checker);
    await host.must('systemctl', 'restart', '--no-block', 'etcd');
    await expect
      .poll(async () => (await lab.coordinator(['status'])).stdout, patiently)
      .toContain('etcd has not started yet: its unit has been checking the database');
    await world.application.waitForWrite(host);
    await host.must('mv', `${checker}.saved`, checker);
    const checks = { kind: 'checks', nodes: [host.name], ms: expect.toSatisfy((ms: number) => ms > 60_000) };
    await expectListed(startedMs, {
      scope: 'member',
      cause: 'stopped',
      delays: [expect.objectContaining(checks)],
    });
    expect(eventsSince(lab, startedMs).filter(({ rule }) => rule === 'unhang')).toEqual([]);
  });

  test('a leader that was cut off the network is named as the cause', async () => {
    const leader = await world.leader();
    await expectListed(await stage('cut-off', [leader], 12_000), {
      cause: expect.stringMatching(/^(cutOff|unreachable)$/),
      causeNodes: [leader.name],
    });
  });

  test('two suspended etcd processes are listed as unresponsive', async () => {
    const row = { scope: 'cluster', cause: 'unresponsive', causeNodes: ['etcd1', 'etcd2'] };
    await expectListed(await stage('hung', lab.hosts.slice(1), 35_000), row);
  });

  test('hosts that all lost their addresses say so', async () => {
    const row = { scope: 'cluster', cause: 'wrongAddress' };
    await expectListed(await stage('address-lost', lab.hosts, 25_000), row);
  });
}
