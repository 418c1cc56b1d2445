/**
 * Tests self-healing with real systemd, power cuts and the distribution's etcd. The tests run in order while an
 * application writes through every member, and no acknowledged write may be lost. They cover only behavior that needs
 * systemd; the agent's unit tests cover its decisions.
 */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { sleep } from '../support/wait.js';
import { damageDatabase } from '../worlds/damage/page-faults.js';
import { copyDisk, rollBackDisk, signalEtcd, wipeDataDir } from '../worlds/hosts/faults.js';
import { dataDir, fastHealing, HostsWorld } from '../worlds/hosts/hosts-world.js';
import { writtenKeyPrefix } from './lab/application.js';
import { pollUntil, waitMsMax } from './lab/commands.js';
import { flipWalBytes, treeHash, walDir } from './lab/data-dir.js';
import { agentFromPackage, type LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { eventsSince, healStatus, initCoordinator } from './lab/operator.js';
import { hostNames } from './lab/paths.js';
import { waitForRepairStage } from './lab/repair.js';
import {
  expectRefused,
  killMainProcess,
  mainPid,
  probeEquals,
  skipGracePeriod,
  unitProperty,
  waitForState,
} from './lab/services.js';

const copy = '/var/lib/etcd/copy';
const diskVerifiedFile = '/run/etcd-agent/cleared';

await hostSuite(
  (host) => {
    // A persistent journal, as on most hosts.
    host.write('/etc/systemd/journald.conf.d/lab.conf', '[Journal]\nStorage=persistent\n');
  },
  defineTests,
  { equip: () => agentFromPackage },
);

function defineTests(lab: Lab): void {
  const [etcd0, etcd1, etcd2] = lab.hosts as [LabHost, LabHost, LabHost];
  let world: HostsWorld;
  beforeAll(async () => {
    await initCoordinator(lab, fastHealing);
    world = await HostsWorld.start(lab);
  });
  afterAll(() => world?.close());

  /** Expects that `rule` replaces the host's member after the fault, and that the etcd user owns the new data. */
  async function expectReplaced(host: LabHost, rule: string, fault: () => Promise<unknown>): Promise<void> {
    await world.round(fault, { replaced: [host] });
    const status = (await healStatus(lab)).find(({ node }) => node === host.name);
    expect(status?.history.at(-1)).toMatchObject({ rule });
    expect(await host.must('stat', '-c', '%a %U:%G', dataDir)).toBe('700 etcd:etcd');
    expect(await host.must('stat', '-c', '%U:%G', walDir(dataDir))).toBe('etcd:etcd');
    expect(await unitProperty(host, 'etcd', 'ConditionResult')).toBe('yes');
    expect(await host.must('cat', '/etc/etcd/etcd.conf')).toMatch(
      /^ETCD_INITIAL_CLUSTER_STATE="?existing"?$/m,
    );
  }

  test('after SIGKILL, systemd restarts etcd and no agent intervenes', async () => {
    const atMs = Date.now();
    await world.round(() => killMainProcess(etcd1, 'etcd'));
    expect(await unitProperty(etcd1, 'etcd', 'NRestarts')).toBe('1');
    expect(
      eventsSince(lab, atMs).filter(({ kind, rule }) => kind === 'decided' && rule !== 'snapshot'),
    ).toEqual([]);
  });

  test('a disk that is rolled back during a power cut is quarantined unchanged, and the member is replaced', async () => {
    const disk = await copyDisk(etcd2, world);
    await expectReplaced(etcd2, 'rejoinRolledBack', () => rollBackDisk(etcd2, disk));
    const quarantine = await etcd2.sh(`ls -d ${dataDir}.quarantine-*`);
    // If etcd had started on the old data, it would have modified it.
    expect(treeHash(etcd2.path(quarantine))).toBe(treeHash(join(disk, dataDir)));
  });

  test('no acknowledged write is lost if one member is wiped, one is off and the third is behind', () =>
    expectReplaced(etcd0, 'rejoinDataGone', async () => {
      await etcd2.powerCut();
      for (let writes = 0; writes < 3; writes += 1) await world.application.waitForWrite(etcd0);
      await etcd1.powerCut();
      await wipeDataDir(etcd0, 'killed');
      await etcd2.boot();
      // If etcd started empty here, it would form a quorum with etcd2, which lacks those writes.
      await sleep(5_000);
      await expectRefused(etcd0);
      await etcd1.boot();
    }));

  test('without the agent, no restart, manual start or boot runs a wiped member; the agent then replaces it', () =>
    expectReplaced(etcd0, 'rejoinDataGone', async () => {
      const down = async () => {
        await expectRefused(etcd0);
        expect((await etcd0.run('test', '-e', dataDir)).code).toBe(1);
      };
      await etcd0.must('systemctl', 'disable', '--now', 'etcd-agent');
      await etcd0.must('rm', '-rf', dataDir);
      // Killing etcd also releases the deleted files that it has open.
      await killMainProcess(etcd0, 'etcd');
      await waitForState(etcd0, 'etcd', 'failed');
      await down();
      expect((await etcd0.run('systemctl', 'start', 'etcd')).code).toBe(1);
      await down();

      await etcd0.powerCut();
      await etcd0.boot();
      expect(await unitProperty(etcd0, 'etcd', 'UnitFileState')).toBe('enabled');
      await skipGracePeriod(etcd0);
      await waitForState(etcd0, 'etcd', 'failed');
      await down();
      // The start is refused even if the marker file is created manually.
      await etcd0.must(
        'sh',
        '-c',
        `mkdir -p /run/etcd-agent && touch ${diskVerifiedFile} && ! systemctl start etcd`,
      );
      await down();

      await etcd0.must('systemctl', 'enable', '--now', 'etcd-agent');
    }));

  test('a member with a corrupt WAL is quarantined and replaced, and is not started on the valid prefix', async () => {
    const atMs = Date.now();
    await expectReplaced(etcd2, 'rejoinCorrupt', async () => {
      await etcd2.must('systemctl', 'stop', 'etcd');
      flipWalBytes(etcd2.path(walDir(dataDir)), writtenKeyPrefix);
    });
    const decided = eventsSince(lab, atMs).filter(({ kind }) => kind === 'decided');
    const started = decided.find(({ rule }) => rule === 'rejoinCorrupt');
    expect(started?.evidence).toMatchObject({
      index: expect.any(String),
      rememberedIndex: expect.any(String),
    });
    expect(decided.filter(({ rule }) => rule === 'startEtcd')).toEqual([]);
    const quarantine = await etcd2.must('sh', '-c', `stat -c '%a %U:%G' ${dataDir}.quarantine-*`);
    // The earlier quarantine of the rolled-back disk is kept too.
    expect(quarantine.split('\n')).toEqual(['700 etcd:etcd', '700 etcd:etcd']);
  });

  async function expectDamagedDatabaseUnopened(stop: () => Promise<unknown>): Promise<void> {
    const unit =
      '[Unit]\nRequires=etcd.service\nAfter=etcd.service\n[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n';
    etcd1.write('/etc/systemd/system/app.service', unit);
    await etcd1.must('systemctl', 'enable', '--now', 'app');
    let damaged: Buffer = Buffer.of();
    await expectReplaced(etcd1, 'rejoinCorrupt', async () => {
      await signalEtcd(etcd1, 'STOP');
      damaged = damageDatabase(etcd1.path(dataDir), 'staleTop');
      await stop();
    });
    const quarantine = await etcd1.sh(`ls -d ${dataDir}.quarantine-* | tail -n 1`);
    expect(readFileSync(etcd1.path(`${quarantine}/member/snap/db`)).equals(damaged)).toBe(true);
    await waitForState(etcd1, 'app', 'active');
    await etcd1.must('systemctl', 'disable', '--now', 'app');
  }

  test('systemd does not start etcd on a damaged database, and a dependent unit starts after the repair', () =>
    expectDamagedDatabaseUnopened(() => killMainProcess(etcd1, 'etcd')));

  test('a boot does not start etcd on a damaged database either', { tags: 'extended' }, () =>
    expectDamagedDatabaseUnopened(() => etcd1.powerCut().then(() => etcd1.boot())),
  );

  const faults = [
    {
      what: 'is killed after its data is swapped for an older copy',
      rule: 'rejoinRolledBack',
      inject: swapForOlderCopy,
    },
    {
      what: 'is wiped and loses power twice during its repair',
      rule: 'rejoinDataGone',
      inject: interruptRepair,
    },
  ];
  for (const { what, rule, inject } of faults)
    test(`a member that ${what} is replaced`, { tags: 'extended' }, () =>
      expectReplaced(etcd1, rule, () => inject(etcd1)),
    );

  test('after a power cut on all hosts, the first agents to boot name the hosts they wait for, and etcd serves once the last is back', () =>
    world.round(async () => {
      const waits = async (host: LabHost, why: RegExp) => {
        await pollUntil(`${host.name} reports why it is waiting`, 90_000, async () => {
          const text = await unitProperty(host, 'etcd-agent', 'StatusText');
          const waitPattern =
            /waiting on startEtcd: etcd starts anyway in .*; waiting for the other agents(.*)$/.exec(
              text,
            )?.[1] ?? '';
          return why.test(waitPattern) ? { value: text } : { notYet: text };
        });
        await expectRefused(host);
      };
      await lab.onAll((host) => host.powerCut());
      await etcd1.boot();
      await waits(etcd1, /no agent is responding/);
      await etcd0.boot();
      for (const host of [etcd0, etcd1]) await waits(host, /waiting for etcd2, which/);
      await etcd2.boot();
    }));

  test("overwrites of etcd.conf, the unit and the drop-in are reported, and the agent's settings win", {
    tags: 'extended',
  }, async () => {
    const rewritten = async () =>
      JSON.parse((await lab.coordinator(['status', '-o', 'json'])).stdout).rewrittenFiles;
    // The repairs and power cuts above must not have caused a report.
    expect(await rewritten()).toEqual([]);
    const atMs = Date.now();
    const conf = '/etc/etcd/etcd.conf';
    const unit = '/etc/systemd/system/etcd.service';
    const dropIn = `${unit}.d/zz-etcd-agent.conf`;
    // A repair writes the members in the order of their IDs, but the restored file has the order of the topology.
    const texts = async () =>
      (await etcd1.run('cat', conf, dropIn)).stdout.replace(/^ETCD_INITIAL_CLUSTER=.*\n/m, '');
    const own = await texts();
    etcd1.write(conf, 'ETCD_NAME="other"\nETCD_DATA_DIR="/var/lib/etcd/other"\n');
    etcd1.write(
      unit,
      '[Service]\nExecStart=/usr/bin/etcd --data-dir /var/lib/etcd/other\n[Install]\nWantedBy=multi-user.target\n',
    );
    etcd1.write(dropIn, '[Service]\nNice=5\n');
    await etcd1.must('systemctl', 'daemon-reload');
    expect(await rewritten()).toMatchObject([
      { node: 'etcd1', path: conf, response: 'restore', settings: expect.arrayContaining(['ETCD_NAME']) },
      { node: 'etcd1', path: unit, response: 'override' },
      { node: 'etcd1', path: dropIn, response: 'restore' },
    ]);
    const events = eventsSince(lab, atMs).filter(
      ({ kind, rule }) => kind === 'operator' && rule === 'fileRewritten',
    );
    expect(events.map(({ evidence }) => evidence?.path).sort()).toEqual([conf, unit, dropIn]);
    await pollUntil('the files are restored', 60_000, async () => probeEquals(await texts(), own));
    await pollUntil('systemd has reloaded', 60_000, async () =>
      probeEquals(await unitProperty(etcd1, 'etcd', 'Nice'), '0'),
    );
    await etcd1.must('systemctl', 'restart', 'etcd');
    await world.application.waitForWrite(etcd1);
    await world.expectNothingLost();
    expect((await etcd1.run('test', '-e', '/var/lib/etcd/other')).code).toBe(1);
  });

  test.each(hostNames)('%s: the journal and the events contain no private key or token', async (name) => {
    const host = lab.host(name);
    const log = await host.must('sh', '-c', 'journalctl -o cat --no-pager; cat /var/lib/etcd-agent/events*');
    expect(log).toContain('Started etcd-agent');
    expect(log).not.toContain('PRIVATE KEY');
    const keys = await host.must('sh', '-c', 'cat $(grep -rl "PRIVATE KEY" /etc/etcd /var/lib/etcd-agent)');
    const secrets = keys.split('\n').filter((line) => /^[A-Za-z0-9+/=]{40,}$/.test(line));
    expect(secrets.length).toBeGreaterThan(3);
    expect([...secrets, ...world.tokens].filter((line) => log.includes(line))).toEqual([]);
  });
}

async function swapForOlderCopy(host: LabHost): Promise<void> {
  await host.must('cp', '-a', '--sparse=always', dataDir, copy);
  // The first new WAL position may have been read before the copy.
  const position = () => readFileSync(host.runPath(diskVerifiedFile), 'utf8');
  for (let updates = 0; updates < 2; updates += 1) {
    const previous = position();
    await expect.poll(position, { timeout: waitMsMax }).not.toBe(previous);
  }
  await host.sh(
    `mv ${dataDir} ${copy}.newer; mv ${copy} ${dataDir}; kill -KILL ${await mainPid(host, 'etcd')}`,
  );
}

async function interruptRepair(host: LabHost): Promise<void> {
  await wipeDataDir(host, 'killed');
  const late = ['joining', 'promoting'];
  for (const stages of [['removing', 'quarantining', 'adding', 'added', ...late], late]) {
    const stageReached = waitForRepairStage(host, stages, waitMsMax);
    if (!host.isRunning) await host.boot();
    await stageReached;
    await host.powerCut();
  }
  await host.boot();
}
