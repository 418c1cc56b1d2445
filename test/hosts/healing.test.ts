/**
 * Tests self-healing with real systemd, power cuts and the distribution's etcd. The tests run in order while an
 * application writes through every member, and no acknowledged write may be lost. They cover only behavior that needs
 * systemd; the agent's unit tests cover its decisions.
 */
import { existsSync, renameSync, rmSync, truncateSync } from 'node:fs';
import { afterAll, afterEach, describe, expect, test } from 'vitest';
import { Application, writtenKeyPrefix } from './lab/application.js';
import { until } from './lab/commands.js';
import { flipBytes, lastIndex, treeHash, walDir } from './lab/data-dir.js';
import { fromPackage, type Host } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import {
  enrol,
  eventsSince,
  healStatus,
  initialise,
  waitForAgentPort,
  waitForHealthyCluster,
} from './lab/operator.js';
import { hostNames } from './lab/paths.js';
import { repairFile, waitForRepairStage } from './lab/repair.js';
import { asExpected, expectRefused, kill, mainPid, property, skipGracePeriod } from './lab/services.js';

const dataDir = '/var/lib/etcd/default.etcd';
const copy = '/var/lib/etcd/copy';
const diskVerifiedFile = '/run/etcd-agent/cleared';
const permit = '/run/etcd-agent/may-start-empty';

/** How long the agent leaves a manually stopped etcd down. The default is one minute. */
const stoppedMs = 8_000;
/** The default is ten seconds. An agent detects a hang within five, and etcd needs a few seconds to start. */
const hangMs = 5_000;
/**
 * A repair takes two seconds on an idle machine. A newly started agent observes for five seconds before it begins one.
 */
const repairMsMax = 60_000;

await hostSuite(
  (host) => {
    // A persistent journal, as on most hosts.
    host.write('/etc/systemd/journald.conf.d/lab.conf', '[Journal]\nStorage=persistent\n');
  },
  defineTests,
  { equip: () => fromPackage },
);

function defineTests(lab: Lab): void {
  const [etcd0, etcd1, etcd2] = [lab.host('etcd0'), lab.host('etcd1'), lab.host('etcd2')];
  let application: Application;
  /** Member IDs by node name, as of the end of the previous test. */
  let ids: Record<string, string> = {};
  const tokens: string[] = [];
  afterEach(async ({ task }) => {
    if (task.result?.state !== 'fail') return;
    process.stderr.write(`${(await lab.coordinator(['events', '--limit', '60'])).stdout}\n`);
  });
  afterAll(() => application?.close());

  /** Waits until the cluster is healthy, and checks the invariants that must hold after every fault. */
  async function expectHealed(): Promise<void> {
    ids = await waitForHealthyCluster(lab);
    for (const host of lab.hosts) {
      // The member becomes healthy shortly before its agent records the end of the repair.
      await until(`the repair of ${host.name} is finished`, 60_000, async () => {
        const left = [host.path(repairFile), host.runPath(permit)].filter((path) => existsSync(path));
        return left.length === 0 ? { value: undefined } : { notYet: `${left}` };
      });
      expect(await application.missingOn(host), `${host.name}: acknowledged writes`).toEqual([]);
    }
  }

  /** The events in which the host's agent delays a start because etcd was stopped manually. */
  async function manualStopWaits({ name }: Host, sinceMs: number) {
    const events = await eventsSince(lab, sinceMs);
    return events.filter(
      ({ node, message }) => node === name && message.includes('stopped manually; starting it again in'),
    );
  }

  /** Expects that `rule` replaced the host's member, and that the etcd user owns the new data. */
  async function expectRejoined(host: Host, rule: string, before: string | undefined): Promise<void> {
    expect(before).toBeDefined();
    expect(ids[host.name]).not.toBe(before);
    const status = (await healStatus(lab)).find(({ node }) => node === host.name);
    expect(status?.history.at(-1)).toMatchObject({ rule, oldMemberId: before });
    expect(await host.must('stat', '-c', '%a %U:%G', dataDir)).toBe('700 etcd:etcd');
    expect(await host.must('stat', '-c', '%U:%G', walDir(dataDir))).toBe('etcd:etcd');
    expect(await property(host, 'etcd', 'ConditionResult')).toBe('yes');
    expect(await host.must('cat', '/etc/etcd/etcd.conf')).toMatch(
      /^ETCD_INITIAL_CLUSTER_STATE="?existing"?$/m,
    );
  }

  describe('a new cluster', () => {
    test('three agents bootstrap a cluster that accepts writes through every member', async () => {
      for (const host of lab.hosts) await host.must('systemctl', 'enable', '--now', 'etcd-agent');
      await initialise(lab, {
        stopped: `${stoppedMs / 1000}s`,
        hold: '0s',
        hang: `${hangMs / 1000}s`,
        hangUptime: '20s',
      });
      for (const host of lab.hosts) {
        await waitForAgentPort(host);
        tokens.push(await enrol(lab, host));
      }
      expect(await lab.coordinator(['bootstrap', '--yes'])).toMatchObject({ code: 0 });
      application = new Application(lab);
      for (const host of lab.hosts) await application.waitForWrite(host, 0, 60_000);
      await expectHealed();
    });

    test.each(hostNames)(
      '%s: the drop-in has the start checks and resets the settings of the base unit',
      async (name) => {
        const dropIn = (await lab.host(name).must('systemctl', 'cat', 'etcd')).split(
          '/etc/systemd/system/etcd.service.d/zz-etcd-agent.conf',
        )[1];
        const settings = (dropIn ?? '').split('\n').filter((line) => /^\w+=/.test(line));
        expect(settings).toEqual([
          'StartLimitIntervalSec=60',
          'StartLimitBurst=3',
          'ConditionPathExists=',
          ...['DefaultDependencies=no', 'Requires=sysinit.target', 'After=sysinit.target basic.target'],
          ...['Conflicts=shutdown.target', 'Before=shutdown.target'],
          'Type=notify',
          // These reset the base unit's values. The agent's own values follow.
          ...[
            'ExecCondition=',
            'ExecStartPre=',
            'ExecStartPost=',
            'ExecReload=',
            'ExecStop=',
            'ExecStopPost=',
          ],
          ...['PassEnvironment=', 'UnsetEnvironment=', 'RootDirectory='],
          ...['RestartPreventExitStatus=', 'RestartForceExitStatus='],
          expect.stringMatching(/^UnsetEnvironment=.*https_proxy/),
          expect.stringMatching(/^UnsetEnvironment=.*ETCD_CONFIG_FILE/),
          'DynamicUser=no',
          ...[
            ...['ExecStartPre=+wait', 'ExecStartPre=+check', 'ExecCondition=+fallback'],
            ...['ExecStop=-+stopping', 'ExecStopPost=-+stopped'],
            ...['ExecStartPre=+check-data', 'ExecStartPre=-+record'],
          ].map((hook) => hook.replace('+', '+/bin/sh /etc/systemd/system/etcd.service.d/etcd-agent.sh ')),
          'ExecStart=',
          'ExecStart=/usr/bin/etcd',
          'EnvironmentFile=',
          'EnvironmentFile=/etc/etcd/etcd.conf',
          'WorkingDirectory=/',
          'User=etcd',
          'Group=',
          `ExecStartPost=-+/bin/rm -f ${permit}`,
          expect.stringMatching(/^ExecStop=.*reset-failed/),
          'Restart=on-abnormal',
          expect.stringMatching(/^RestartForceExitStatus=0 1 2 /),
          'RestartSec=100ms',
          'TimeoutStartSec=0',
          'LimitNOFILE=65536',
        ]);
      },
    );
  });

  describe('etcd exits or hangs', () => {
    test('after SIGKILL, systemd restarts etcd and no agent intervenes', async () => {
      const [atMs, began] = [Date.now(), performance.now()];
      const before = ids;
      await kill(etcd1, 'etcd');
      const tookMs = await application.waitForWrite(etcd1, performance.now(), 60_000);
      reportDuration('killed etcd: a write through it', tookMs, application.longestGapMs(began));
      await expectHealed();
      expect(ids).toEqual(before);
      expect(await property(etcd1, 'etcd', 'NRestarts')).toBe('1');
      // The topology comes from the template, so a snapshot may be due.
      const acted = (await eventsSince(lab, atMs)).filter(
        ({ kind, rule }) => kind === 'decided' && rule !== 'snapshot',
      );
      expect(acted).toEqual([]);
    });

    test('a hung etcd is restarted on its existing data after the hang timeout', async () => {
      const before = ids;
      const pid = await mainPid(etcd1, 'etcd');
      // The agent does not restart etcd within `hangUptime` of a start.
      await until('etcd has run for a while', 60_000, async () => {
        const seconds = Number(await etcd1.must('ps', '-o', 'etimes=', '-p', pid));
        return seconds > 20 ? { value: seconds } : { notYet: `${seconds} s` };
      });
      const [atMs, began] = [Date.now(), performance.now()];
      await etcd1.must('kill', '-STOP', pid);
      const tookMs = await application.waitForWrite(etcd1, began + hangMs, 60_000);
      reportDuration('hanging etcd: a write through it', tookMs + hangMs);
      await expectHealed();
      expect(ids).toEqual(before);
      const acted = (await eventsSince(lab, atMs)).filter(
        ({ kind, rule }) => kind === 'decided' && rule !== 'snapshot',
      );
      expect(acted).toMatchObject([{ rule: 'unhang' }]);
      expect(acted[0]?.message).toMatch(/^restartEtcd: /);
      expect(acted[0]?.evidence?.silentMs).toBeGreaterThanOrEqual(hangMs);
    });

    test('a member that is killed after its data is swapped for an older copy is replaced', async () => {
      const before = ids.etcd1!;
      await etcd1.must('cp', '-a', '--sparse=always', dataDir, copy);
      const copied = performance.now();
      await application.waitForWrite(etcd1, copied + 3_000, 60_000);
      const swap = `rm -rf ${dataDir} && mv ${copy} ${dataDir}`;
      await etcd1.must('sh', '-c', `${swap} && kill -KILL ${await mainPid(etcd1, 'etcd')}`);
      const tookMs = await application.waitForWrite(etcd1, performance.now(), repairMsMax);
      reportDuration('killed on an older copy: a write through it', tookMs);
      await expectHealed();
      await expectRejoined(etcd1, 'rejoinRolledBack', before);
    });

    test('after SIGTERM, the agent restarts etcd without the delay that it applies after systemctl stop', async () => {
      const atMs = Date.now();
      const before = ids;
      const pid = await mainPid(etcd1, 'etcd');
      await etcd1.must(
        'sh',
        '-c',
        `kill -TERM ${pid}; while kill -0 ${pid} 2>/dev/null; do sleep 0.02; done`,
      );
      const tookMs = await application.waitForWrite(etcd1, performance.now(), 60_000);
      reportDuration('etcd stopped by SIGTERM: from its exit to a write through it', tookMs);
      await expectHealed();
      expect(await manualStopWaits(etcd1, atMs)).toEqual([]);
      expect(ids).toEqual(before);
    });

    test('after systemctl stop, the agent reports the manual stop and restarts etcd after the configured delay', async () => {
      const [atMs, began] = [Date.now(), performance.now()];
      await etcd2.must('systemctl', 'stop', 'etcd');
      const stoppedAtMs = performance.now();
      // A later test rolls the disk back to this copy.
      await etcd2.must('cp', '-a', '--sparse=always', dataDir, copy);
      const tookMs = await application.waitForWrite(etcd2, stoppedAtMs, 60_000);
      reportDuration('stopped etcd: from the stop to a write through it', tookMs);
      // Counted from before the stop, so load can only increase it.
      expect(stoppedAtMs - began + tookMs).toBeGreaterThan(stoppedMs - 500);
      await expectHealed();
      expect(await manualStopWaits(etcd2, atMs)).not.toEqual([]);
    });

    test('etcd stays down while its unit is disabled or masked', async () => {
      const down = async (word: string) => {
        await until(`explain says ${word}`, 60_000, async () => {
          const { stdout } = await lab.coordinator(['explain', 'etcd0']);
          return stdout.includes(`etcd.service is ${word}`) ? { value: stdout } : { notYet: stdout };
        });
        expect(await property(etcd0, 'etcd', 'ActiveState')).toBe('inactive');
      };
      await etcd0.must('systemctl', 'disable', '--now', 'etcd');
      await new Promise((resolve) => setTimeout(resolve, stoppedMs + 1_000));
      await down('disabled');
      await etcd0.must('systemctl', 'mask', 'etcd');
      await down('masked');
      await etcd0.must('systemctl', 'unmask', 'etcd');
      await down('disabled');
      await etcd0.must('systemctl', 'enable', 'etcd');
      const tookMs = await application.waitForWrite(etcd0, performance.now(), 60_000);
      reportDuration('disabled, now enabled again: a write through it', tookMs);
      await expectHealed();
    });
  });

  describe('rollbacks and power cuts', () => {
    test('a disk that is rolled back during a power cut is quarantined unchanged, and the member is replaced', async () => {
      const before = ids.etcd2!;
      const old = { hash: treeHash(etcd2.path(copy)), index: lastIndex(etcd2.path(walDir(copy))) };
      // A peer records a member's log index one or two polls later.
      await until('a peer records the progress of etcd2', 40_000, async () => {
        const peer = (await healStatus(lab)).find(({ node }) => node === 'etcd0');
        const index = peer?.view.remembered.find(({ memberId }) => memberId === before)?.index ?? '0';
        return Number(index) > old.index ? { value: index } : { notYet: `${index}, the copy ${old.index}` };
      });
      await etcd2.powerCut();
      rollBack(etcd2);
      await etcd2.boot();
      const tookMs = await application.waitForWrite(etcd2, performance.now(), repairMsMax);
      reportDuration('rolled-back disk: from the end of the boot to a write through it', tookMs);
      await expectHealed();
      await expectRejoined(etcd2, 'rejoinRolledBack', before);
      const quarantine = await etcd2.must('sh', '-c', `ls -d ${dataDir}.quarantine-*`);
      // If etcd had started on the old data, it would have modified it.
      expect(treeHash(etcd2.path(quarantine))).toBe(old.hash);
    });

    test('a manual start on rolled-back data is refused, and the agent then replaces the member', async () => {
      const before = ids.etcd1!;
      await etcd1.must('sh', '-c', `systemctl stop etcd && cp -a --sparse=always ${dataDir} ${copy}`);
      await etcd1.must('systemctl', 'start', 'etcd');
      await application.waitForWrite(etcd1, performance.now(), 60_000);
      const old = lastIndex(etcd1.path(walDir(copy)));
      await until('a peer records the progress of etcd1', 40_000, async () => {
        const peer = (await healStatus(lab)).find(({ node }) => node === 'etcd0');
        const index = peer?.view.remembered.find(({ memberId }) => memberId === before)?.index ?? '0';
        return Number(index) > old ? { value: index } : { notYet: `${index}, the copy ${old}` };
      });
      // The agent is stopped, so it does not observe the swap.
      const swap = `systemctl stop etcd-agent etcd && rm -rf ${dataDir} && mv ${copy} ${dataDir}`;
      await etcd1.must('sh', '-c', swap);
      expect((await etcd1.run('systemctl', 'start', 'etcd')).code).toBe(1);
      const began = performance.now();
      await etcd1.must('systemctl', 'start', 'etcd-agent');
      const tookMs = await application.waitForWrite(etcd1, began, repairMsMax);
      reportDuration('manual rollback: from the start of the agent to a write through it', tookMs);
      await expectHealed();
      await expectRejoined(etcd1, 'rejoinRolledBack', before);
    });

    test('the replacement of a wiped member completes despite two power cuts on its host', async () => {
      const before = ids.etcd1;
      const stages: string[] = [];
      await etcd1.must('sh', '-c', `kill -KILL ${await mainPid(etcd1, 'etcd')}; rm -rf ${dataDir}`);
      for (const stagesOfCut of [
        ['removing', 'quarantining', 'adding', 'added', 'joining', 'promoting'],
        ['joining', 'promoting'],
      ]) {
        stages.push(await waitForRepairStage(etcd1, stagesOfCut, repairMsMax));
        await etcd1.powerCut();
        await etcd1.boot();
      }
      const tookMs = await application.waitForWrite(etcd1, performance.now(), repairMsMax);
      reportDuration(
        `power cut at ${stages.join(', then at ')}: from the last boot to a write through it`,
        tookMs,
      );
      await expectHealed();
      await expectRejoined(etcd1, 'rejoinDataGone', before);
    });
  });

  describe('data loss', () => {
    test('a member that is killed and wiped is replaced', async () => {
      const before = ids.etcd1;
      const began = performance.now();
      await etcd1.must('sh', '-c', `kill -KILL ${await mainPid(etcd1, 'etcd')}; rm -rf ${dataDir}`);
      const tookMs = await application.waitForWrite(etcd1, performance.now(), repairMsMax);
      reportDuration('wiped member: a write through it', tookMs, application.longestGapMs(began));
      await expectHealed();
      await expectRejoined(etcd1, 'rejoinDataGone', before);
    });

    test('no acknowledged write is lost if one member is wiped, one is off and the third is behind', async () => {
      const before = ids.etcd0;
      await etcd2.powerCut();
      const targetCount = application.count + 40;
      await until('forty writes that etcd2 does not have', 60_000, async () =>
        application.count >= targetCount
          ? { value: undefined }
          : { notYet: `${targetCount - application.count} to go` },
      );
      await etcd0.must('sh', '-c', `rm -rf ${dataDir}; kill -KILL ${await mainPid(etcd0, 'etcd')}`);
      await etcd1.powerCut();
      await etcd2.boot();
      // If etcd started empty here, it would form a quorum with etcd2, which lacks those writes.
      await new Promise((resolve) => setTimeout(resolve, 5_000));
      await expectRefused(etcd0);
      await etcd1.boot();
      await application.waitForWrite(etcd0, performance.now(), repairMsMax);
      await expectHealed();
      await expectRejoined(etcd0, 'rejoinDataGone', before);
    });

    test('without the agent, no restart, manual start or boot runs a wiped member; the agent then replaces it', async () => {
      const before = ids.etcd0;
      const down = async () => {
        await expectRefused(etcd0);
        expect((await etcd0.run('test', '-e', dataDir)).code).toBe(1);
      };
      await etcd0.must('systemctl', 'disable', '--now', 'etcd-agent');
      await etcd0.must('rm', '-rf', dataDir);
      // Killing etcd also releases the deleted files that it has open.
      await kill(etcd0, 'etcd');
      await until('etcd.service fails', 60_000, async () =>
        asExpected(await property(etcd0, 'etcd', 'ActiveState'), 'failed'),
      );
      await down();
      expect((await etcd0.run('systemctl', 'start', 'etcd')).code).toBe(1);
      await down();

      await etcd0.powerCut();
      await etcd0.boot();
      expect(await property(etcd0, 'etcd', 'UnitFileState')).toBe('enabled');
      await skipGracePeriod(etcd0);
      await until('etcd.service fails', 60_000, async () =>
        asExpected(await property(etcd0, 'etcd', 'ActiveState'), 'failed'),
      );
      await down();
      // The start is refused even if the marker file is created manually.
      await etcd0.must(
        'sh',
        '-c',
        `mkdir -p /run/etcd-agent && touch ${diskVerifiedFile} && ! systemctl start etcd`,
      );
      await down();

      const began = performance.now();
      await etcd0.must('systemctl', 'enable', '--now', 'etcd-agent');
      const tookMs = await application.waitForWrite(etcd0, began, repairMsMax);
      reportDuration('agent started on a wiped host: a write through it', tookMs);
      await expectHealed();
      await expectRejoined(etcd0, 'rejoinDataGone', before);
    });
  });

  describe('damaged files', () => {
    test('a member with a corrupt WAL is quarantined and replaced, and is not started on the valid prefix', async () => {
      const before = ids.etcd2;
      const [atMs, began] = [Date.now(), performance.now()];
      await etcd2.must('systemctl', 'stop', 'etcd');
      flipBytes(etcd2.path(walDir(dataDir)), writtenKeyPrefix);
      const tookMs = await application.waitForWrite(etcd2, performance.now(), repairMsMax);
      reportDuration(
        'corrupt WAL: from the stop to a write through it',
        tookMs,
        application.longestGapMs(began),
      );
      await expectHealed();
      await expectRejoined(etcd2, 'rejoinCorrupt', before);
      const decided = (await eventsSince(lab, atMs)).filter(({ kind }) => kind === 'decided');
      const begun = decided.find(({ rule }) => rule === 'rejoinCorrupt');
      expect(begun?.evidence).toMatchObject({
        index: expect.any(String),
        rememberedIndex: expect.any(String),
      });
      expect(decided.filter(({ rule }) => rule === 'startEtcd')).toEqual([]);
      const quarantine = await etcd2.must('sh', '-c', `stat -c '%a %U:%G' ${dataDir}.quarantine-*`);
      // The earlier quarantine of the rolled-back disk is kept too.
      expect(quarantine.split('\n')).toEqual(['700 etcd:etcd', '700 etcd:etcd']);
    });

    test('a member whose database is truncated is replaced as corrupt', async () => {
      const before = ids.etcd2;
      const database = etcd2.path(`${dataDir}/member/snap/db`);
      const began = performance.now();
      const pid = await mainPid(etcd2, 'etcd');
      await etcd2.must('kill', '-STOP', `${pid}`);
      // Keeps both meta pages and one more. etcd reads several more at startup, however few are in use, and crashes
      // with a runtime fault.
      truncateSync(database, 3 * 4096);
      await etcd2.must('kill', '-KILL', `${pid}`);
      const tookMs = await application.waitForWrite(etcd2, performance.now(), repairMsMax);
      reportDuration('truncated database: a write through it', tookMs, application.longestGapMs(began));
      await expectHealed();
      await expectRejoined(etcd2, 'rejoinCorrupt', before);
    });

    test("overwrites of etcd.conf, the unit and the drop-in are reported, and the agent's settings win", async () => {
      const rewritten = async () =>
        JSON.parse((await lab.coordinator(['status', '-o', 'json'])).stdout).rewrittenFiles;
      // The repairs and power cuts above must not have caused a report.
      expect(await rewritten()).toEqual([]);
      const [atMs, before] = [Date.now(), ids];
      const [conf, unit] = ['/etc/etcd/etcd.conf', '/etc/systemd/system/etcd.service'];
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
      const events = (await eventsSince(lab, atMs)).filter(
        ({ kind, rule }) => kind === 'operator' && rule === 'fileRewritten',
      );
      expect(events.map(({ evidence }) => evidence?.path).sort()).toEqual([conf, unit, dropIn]);
      await until('the files are restored', 60_000, async () => asExpected(await texts(), own));
      await until('systemd has reloaded', 60_000, async () =>
        asExpected(await property(etcd1, 'etcd', 'Nice'), '0'),
      );
      await etcd1.must('systemctl', 'restart', 'etcd');
      await application.waitForWrite(etcd1, performance.now(), 60_000);
      await expectHealed();
      expect(ids).toEqual(before);
      expect((await etcd1.run('test', '-e', '/var/lib/etcd/other')).code).toBe(1);
    });

    test('a deleted /etc/etcd is recreated with its owners and modes, without restarting etcd', async () => {
      const listing = () => etcd0.must('sh', '-c', 'cd /etc/etcd && stat -c "%n %a %U:%G" . *');
      const [pid, files] = [await mainPid(etcd0, 'etcd'), await listing()];
      // Simulates drop-ins written by another agent version.
      const dropIns = '/etc/systemd/system/etcd.service.d';
      const texts = () => etcd0.must('sh', '-c', `cat ${dropIns}/*.conf`);
      const current = await texts();
      await etcd0.must('sh', '-c', `for each in ${dropIns}/*.conf; do echo '# older' >>$each; done`);
      await etcd0.must('rm', '-rf', '/etc/etcd');
      const began = performance.now();
      await until('the files are recreated', 30_000, async () => {
        const { stdout } = await etcd0.run('sh', '-c', 'cd /etc/etcd && stat -c "%n %a %U:%G" . *');
        return asExpected(stdout.trimEnd(), files);
      });
      reportDuration('/etc/etcd recreated', Math.round(performance.now() - began));
      // The drop-ins are rewritten too, which must not restart etcd.
      await until('the drop-ins are written', 60_000, async () => asExpected(await texts(), current));
      expect(await mainPid(etcd0, 'etcd')).toBe(pid);
      // etcd must be able to start with the recreated files.
      await etcd0.must('systemctl', 'restart', 'etcd');
      await expectHealed();
    });
  });

  describe('all hosts restart', () => {
    test('after a power cut on all hosts, the first agents to boot name the hosts they wait for, and etcd serves once the last is back', async () => {
      const before = ids;
      const waits = async (host: Host, why: RegExp) => {
        await until(`${host.name} reports why it is waiting`, 30_000, async () => {
          const text = await property(host, 'etcd-agent', 'StatusText');
          const said =
            /waiting on startEtcd: etcd starts anyway in .*; waiting for the other agents(.*)$/.exec(
              text,
            )?.[1] ?? '';
          return why.test(said) ? { value: text } : { notYet: text };
        });
        await expectRefused(host);
      };
      await Promise.all(lab.hosts.map((host) => host.powerCut()));
      await etcd1.boot();
      await waits(etcd1, /no agent is responding/);
      await etcd0.boot();
      for (const host of [etcd0, etcd1]) await waits(host, /waiting for etcd2, which/);
      const began = performance.now();
      await etcd2.boot();
      for (const host of lab.hosts) await application.waitForWrite(host, began, repairMsMax);
      reportDuration(
        'all hosts lost power; from the boot of the last one to a write through every member',
        Math.round(performance.now() - began),
      );
      await expectHealed();
      expect(ids).toEqual(before);
    });

    test('the members survive a clean shutdown and a boot in a different order', async () => {
      const before = ids;
      for (const host of [etcd0, etcd1, etcd2]) await host.shutDown();
      await etcd1.boot();
      await Promise.all([etcd2.boot(), etcd0.boot()]);
      const tookMs = await application.waitForWrite(etcd2, performance.now(), repairMsMax);
      reportDuration('all hosts shut down; from the last boot to a write', tookMs);
      await expectHealed();
      expect(ids).toEqual(before);
    });
  });

  test.each(hostNames)('%s: the journal and the events contain no private key or token', async (name) => {
    const host = lab.host(name);
    const log = await host.must('sh', '-c', 'journalctl -o cat --no-pager; cat /var/lib/etcd-agent/events*');
    // Confirms that the log reaches back to before the first power cut.
    expect(log).toContain('beginRepair');
    expect(log).not.toContain('PRIVATE KEY');
    const keys = await host.must('sh', '-c', 'cat $(grep -rl "PRIVATE KEY" /etc/etcd /var/lib/etcd-agent)');
    const secrets = keys.split('\n').filter((line) => /^[A-Za-z0-9+/=]{40,}$/.test(line));
    expect(secrets.length).toBeGreaterThan(3);
    expect([...secrets, ...tokens].filter((line) => log.includes(line))).toEqual([]);
  });
}

/** Replaces the data with the old copy, as reverting a VM snapshot would. The host must be off. */
function rollBack(host: Host): void {
  rmSync(host.path(dataDir), { recursive: true });
  renameSync(host.path(copy), host.path(dataDir));
}

/** Only prints the duration. There is no limit, because the machine may be busy. */
function reportDuration(what: string, tookMs: number, gapMs?: number): void {
  const gap = gapMs === undefined ? '' : `; longest pause of writes ${gapMs} ms`;
  process.stderr.write(`hosts: ${what}: ${tookMs} ms${gap}\n`);
}
