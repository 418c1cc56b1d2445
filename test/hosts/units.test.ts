/** Tests the systemd adapter, the sandboxes and the watchdog under real systemd. The tests run in order. */

import { copyFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { etcdBinaries, etcdVersions } from '../support/etcd-binaries.js';
import { rotatingSample } from '../support/rotation.js';
import { needs } from '../tools/needs.js';
import { pollUntil } from './lab/commands.js';
import type { LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import {
  initCoordinator,
  probeAgent,
  startAgents,
  waitForAgentPort,
  waitUntilHealthy,
} from './lab/operator.js';
import { checkoutInHost, hostNames, nodeInHost, runDir } from './lab/paths.js';
import {
  expectRefused,
  killMainProcess,
  mainPid,
  probeEquals,
  runWithSystemdAdapter,
  unitProperty,
  waitForNewPid,
} from './lab/services.js';

const dataDir = '/var/lib/etcd/default.etcd';
const ignoredSignalDropIn = '/etc/systemd/system/etcd.service.d/90-deaf.conf';
const etcdConf = '/etc/etcd/etcd.conf';
const watchdogDropIn = '/etc/systemd/system/etcd-agent.service.d/90-watchdog.conf';
const brokenDropIn = '/etc/systemd/system/etcd.service.d/zzz-broken.conf';
const override = '/etc/systemd/system/etcd.service.d/override.conf';
const verifyAndStart = "writeFileSync('/run/etcd-agent/cleared', ''); await services.start();";

if (needs('etcd 3.6.18'))
  await hostSuite(() => {}, defineTests, { equip: () => ({ layers: ['agent'], checkout: 'aside' }) });

function defineTests(lab: Lab): void {
  const etcd0 = lab.host('etcd0');
  const etcd1 = lab.host('etcd1');
  const etcd2 = lab.host('etcd2');

  beforeAll(async () => {
    await initCoordinator(lab);
    await startAgents(lab);
    // This enrols the agents, which a dry run does not.
    await lab.expect(0, 'check');
  });

  test.each([
    ['an unknown setting', 'listne: 0.0.0.0:2400', 'listne'],
    ['the container-only process manager', 'serviceManager: process', 'serviceManager'],
  ])(
    'a configuration with %s fails the service without a restart, and logs the reason',
    async (_what, line, reason) => {
      etcd0.write('/etc/etcd-agent/agent.yaml', `${line}\n`);
      await etcd0.must('systemctl', 'reset-failed', 'etcd-agent');
      await etcd0.run('systemctl', 'restart', 'etcd-agent');
      await pollUntil('the unit fails', 60_000, async () =>
        probeEquals(await unitProperty(etcd0, 'etcd-agent', 'ActiveState'), 'failed'),
      );
      expect(await unitProperty(etcd0, 'etcd-agent', 'NRestarts')).toBe('0');
      await etcd0.must('journalctl', '--sync');
      expect(await etcd0.must('journalctl', '-u', 'etcd-agent', '-o', 'cat')).toContain(reason);
      await etcd0.must('rm', '/etc/etcd-agent/agent.yaml');
      await etcd0.must('systemctl', 'start', 'etcd-agent');
    },
  );

  describe('the trial start of a temporary etcd before bootstrap', () => {
    const etcd36 = '/usr/local/bin/etcd-3.6';
    const topology = join(runDir, 'cluster.yaml');
    const dryRun = () => lab.coordinator(['bootstrap', '--dry-run']);
    const units = "systemctl list-units --all --plain --no-legend 'etcd-temporary-*'";
    const leftovers = (host: LabHost) =>
      host.must(
        'sh',
        '-c',
        `${units}; ls /run/etcd-agent /run/systemd/system /var/lib/etcd-agent | grep -e rehearsal -e etcd-temporary; true`,
      );

    async function useBinary(host: LabHost, binary: string): Promise<void> {
      host.write('/etc/etcd-agent/agent.yaml', `etcdBinary: ${binary}\n`);
      await host.must('systemctl', 'restart', 'etcd-agent');
      await waitForAgentPort(host);
    }

    test('rejects ETCD_MEMORY_MLOCK, because the limits of etcd.service do not allow locking the database in memory', async () => {
      for (const host of lab.hosts) copyFileSync(etcdBinaries('3.6.18').etcd, host.path(etcd36));
      await lab.onAll((host) => useBinary(host, etcd36));
      const edited = join(runDir, 'mlock.yaml');
      writeFileSync(
        edited,
        readFileSync(topology, 'utf8').replace(/^etcd:.*\n/m, '$&  options: { ETCD_MEMORY_MLOCK: true }\n'),
      );
      await lab.expect(0, 'apply', '-f', edited, '--no-converge');
      const { code, stderr } = await dryRun();
      expect(code, stderr).toBe(6);
      for (const host of lab.hosts) {
        expect(stderr).toMatch(new RegExp(`${host.name}: etcd 3.6.18 .*mlock`));
        await pollUntil('the cleanup', 60_000, async () => probeEquals(await leftovers(host), ''));
      }
      await lab.expect(0, 'apply', '-f', topology, '--no-converge');
    });

    test('runs with the user, sandbox and drop-ins of etcd.service, and leaves nothing behind if the agent is killed', async () => {
      const hanging = '/usr/local/bin/hanging-etcd';
      etcd2.write(hanging, `#!/bin/sh\n[ $# = 0 ] && exec sleep 600\nexec ${etcd36} "$@"\n`);
      etcd2.write(override, '[Service]\nLimitMEMLOCK=32K\n');
      await etcd2.must('chmod', '755', hanging);
      await useBinary(etcd2, hanging);
      const running = dryRun();
      const pid = await pollUntil('the rehearsal etcd runs', 60_000, async () => {
        const [unit] = (await etcd2.must('sh', '-c', units)).split(' ');
        const value = unit ? await mainPid(etcd2, unit).catch(() => '0') : '0';
        const { stdout } = await etcd2.run('cat', `/proc/${value}/comm`);
        return stdout.startsWith('sleep') ? { value } : { notYet: stdout };
      });
      expect(await etcd2.must('stat', '-c', '%U', `/proc/${pid}`)).toBe('etcd');
      expect(await etcd2.must('cat', `/proc/${pid}/status`)).toMatch(/CapBnd:\s+0+\n/);
      expect(await etcd2.must('cat', `/proc/${pid}/limits`)).toMatch(/locked memory +32768 /);
      expect(await etcd2.must('cat', `/proc/${pid}/mountinfo`)).not.toContain('systemd-private');
      await killMainProcess(etcd2, 'etcd-agent');
      await running;
      for (const host of lab.hosts) {
        await pollUntil('the cleanup', 60_000, async () => probeEquals(await leftovers(host), ''));
        await useBinary(host, 'auto');
      }
      await etcd2.must('rm', hanging, override);
    });
  });

  test('bootstrap succeeds after the interrupted trial start', async () => {
    await lab.expect(0, 'bootstrap', '--yes');
  });

  test.each(rotatingSample(etcdVersions, 3))(
    'etcd %s writes, defragments and restarts in the sandbox',
    async (version) => {
      const unit = `etcd-${version}`;
      const directory = `${checkoutInHost}/.cache/etcd/${version}`;
      const client = 'http://127.0.0.1:1379';
      const peer = 'http://127.0.0.1:1380';
      const flags = [
        ...['--data-dir', `/var/lib/etcd/${version}`],
        ...['--listen-client-urls', client, '--advertise-client-urls', client],
        ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
        ...['--initial-cluster', `default=${peer}`],
      ];
      const units = '/etc/systemd/system';
      etcd2.write(
        `${units}/${unit}.service`,
        `[Service]\nType=notify\nUser=etcd\nExecStart=${directory}/etcd ${flags.join(' ')}\n`,
      );
      await etcd2.must(
        ...['sh', '-c'],
        `mkdir ${units}/${unit}.service.d && cp ${units}/etcd.service.d/00-* ${units}/${unit}.service.d/`,
      );
      // The etcd user may not be able to write to the parent directory.
      await etcd2.must('install', '-d', '-o', 'etcd', '-m', '700', `/var/lib/etcd/${version}`);
      await etcd2.must('systemctl', 'daemon-reload');
      const etcdctl = (words: string) =>
        etcd2.must(
          'env',
          'ETCDCTL_API=3',
          `${directory}/etcdctl`,
          '--endpoints',
          client,
          '--command-timeout=60s',
          ...words.split(' '),
        );
      await etcd2.must('systemctl', 'start', unit);
      await etcdctl('put kept yes');
      await etcdctl('defrag');
      await etcd2.must('systemctl', 'restart', unit);
      expect(await etcdctl('get kept --print-value-only')).toBe('yes');
      await etcd2.must('systemctl', 'stop', unit);
      await etcd2.must('rm', '-rf', `${units}/${unit}.service`, `${units}/${unit}.service.d`);
    },
  );

  describe('the systemd adapter on a real host', () => {
    // Otherwise the agent would react to what these tests do.
    beforeAll(async () => {
      await etcd2.must('systemctl', 'stop', 'etcd-agent');
    });
    afterAll(async () => {
      await etcd2.must('systemctl', 'start', 'etcd-agent');
    });

    test('stops etcd gracefully, reports a clean stop, and starts it again', async () => {
      const states = await runWithSystemdAdapter(
        etcd2,
        `await see('running');
         await services.stop(15_000);
         await see('stopped');
         await services.stop(15_000);
         // As the agent does it once it has compared the disk: a stop has taken the clearance away.
         seen.cleared = existsSync('/run/etcd-agent/cleared');
         writeFileSync('/run/etcd-agent/cleared', '');
         await services.start();
         await see('started');`,
      );
      expect(states).toEqual({
        running: expect.objectContaining({ kind: 'active', pid: expect.any(Number) }),
        stopped: { kind: 'inactive', result: 'success', stoppedCleanly: true, enabled: 'yes' },
        cleared: false,
        started: expect.objectContaining({ kind: expect.stringMatching(/^(activating|active)$/) }),
      });
      await waitUntilHealthy(lab);
    });

    test('kills an etcd that does not exit by the deadline, and leaves the unit stopped instead of failed', async () => {
      // etcd ignores this signal.
      etcd2.write(ignoredSignalDropIn, '[Service]\nKillSignal=SIGWINCH\n');
      await etcd2.must('systemctl', 'daemon-reload');
      const states = await runWithSystemdAdapter(etcd2, `await services.stop(500); await see('killed');`);
      expect(states.killed).toEqual({
        kind: 'inactive',
        result: 'success',
        stoppedCleanly: true,
        enabled: 'yes',
      });
      expect(await unitProperty(etcd2, 'etcd', 'ExecMainStatus'), 'the number of SIGKILL').toBe('9');
      await etcd2.must('rm', ignoredSignalDropIn);
      await etcd2.must('systemctl', 'daemon-reload');
      await runWithSystemdAdapter(etcd2, verifyAndStart);
      await waitUntilHealthy(lab);
    });

    test('reports an etcd that hit the start limit as failed, reads its log tail, and can start it again', async () => {
      etcd2.write(
        brokenDropIn,
        '[Service]\nExecStart=\nExecStart=/bin/sh -c "echo no space left >&2; exit 7"\n',
      );
      await etcd2.must('systemctl', 'daemon-reload');
      // Otherwise the previous test's start counts toward the limit. systemd 252 forgets it at a reload, but 257 does not.
      await etcd2.must('systemctl', 'reset-failed', 'etcd');
      await killMainProcess(etcd2, 'etcd');
      await pollUntil('etcd.service fails', 60_000, async () =>
        probeEquals(await unitProperty(etcd2, 'etcd', 'ActiveState'), 'failed'),
      );
      const observed = await runWithSystemdAdapter(
        etcd2,
        `await see('state'); seen.words = await services.logTail(2_000);`,
      );
      expect(observed.state).toMatchObject({
        kind: 'failed',
        lastExit: { kind: 'exited', code: 7 },
        // The kill and the three restart attempts.
        exitsInARow: 4,
      });
      expect(observed.words).toContain('no space left');
      const tries = async () => {
        await etcd2.must('journalctl', '--sync');
        return (await etcd2.must('journalctl', '-u', 'etcd', '-o', 'cat')).split('no space left').length - 1;
      };
      expect(await tries()).toBe(3);
      // The start limit now rejects a manual start. The adapter's start resets the counter.
      expect((await etcd2.run('systemctl', 'start', 'etcd')).code).toBe(1);
      expect(await tries()).toBe(3);
      const rerun = await runWithSystemdAdapter(
        etcd2,
        `${verifyAndStart}
         for (let n = 0; n < 600 && (await services.observe()).kind !== 'failed'; n++) await pause(100);
         await see('state');`,
      );
      expect(rerun.state).toMatchObject({ kind: 'failed', exitsInARow: 3 });
      expect(await tries()).toBe(6);
      await etcd2.must('rm', brokenDropIn);
      await etcd2.must('systemctl', 'daemon-reload');
      await runWithSystemdAdapter(etcd2, verifyAndStart);
      await waitUntilHealthy(lab);
    });

    test('reports a start that is refused for missing data as conditionFailed', async () => {
      await etcd2.must('systemctl', 'stop', 'etcd');
      await etcd2.must('mv', dataDir, `${dataDir}.away`);
      const states = await runWithSystemdAdapter(
        etcd2,
        `await services.start();
         for (let n = 0; n < 600 && (await services.observe()).kind !== 'conditionFailed'; n++) await pause(100);
         await see('refused');`,
      );
      expect(states.refused).toMatchObject({ kind: 'conditionFailed' });
      await etcd2.must('mv', `${dataDir}.away`, dataDir);
      await etcd2.must('systemctl', 'start', 'etcd');
      await waitUntilHealthy(lab);
    });
  });

  describe("the agent's unit", () => {
    test('the sandbox allows data directories and disks mounted later, and for a blocked path the responsible systemd setting is named', async () => {
      const closed = `
        import { sandboxRestrictionOn } from '@etcd-agent/platform';
        const seen = {};
        for (const path of ['/home/x', '/root/x', '/tmp/x', '/usr/x', '/usr/local/lib/etcd-agent/x', '/var/lib/etcd/x', '/data/x', '/srv/x'])
          seen[path] = (await sandboxRestrictionOn(path))?.setting ?? 'open';
        process.stdout.write(JSON.stringify(seen));`;
      const inItsMounts = ['nsenter', '-t', await mainPid(etcd0, 'etcd-agent'), '-m'];
      const inTests = ['env', '-C', `${checkoutInHost}/test`, nodeInHost, '--input-type=module', '-e'];
      expect(JSON.parse(await etcd0.must('env', ...inItsMounts, ...inTests, closed))).toEqual({
        '/home/x': 'ProtectHome',
        '/root/x': 'ProtectHome',
        '/tmp/x': 'TemporaryFileSystem',
        '/usr/x': 'ProtectSystem',
        '/usr/local/lib/etcd-agent/x': 'open',
        '/var/lib/etcd/x': 'open',
        '/data/x': 'open',
        '/srv/x': 'open',
      });
      // The agent also sees file systems that are mounted after it started, such as a data disk.
      await etcd0.must('sh', '-c', 'mkdir /data && mount -t tmpfs tmpfs /data && touch /data/seen');
      await etcd0.must('env', ...inItsMounts, 'sh', '-c', 'rm /data/seen && mkdir -p /data/etcd');
      expect(await etcd0.must('ls', '/data')).toBe('etcd');
      await etcd0.must('umount', '/data');
      // Programs that cannot run in the sandbox, such as a package installation, run through systemd.
      await etcd0.must(
        'env',
        ...inItsMounts,
        'systemd-run',
        '--quiet',
        '--wait',
        '--pipe',
        '/bin/touch',
        '/usr/made',
      );
      await etcd0.must('rm', '/usr/made');
    });

    test("systemctl status shows the node's name, cluster, configuration generation and health", async () => {
      await pollUntil('the status text', 60_000, async () =>
        probeEquals(
          await unitProperty(etcd1, 'etcd-agent', 'StatusText'),
          'etcd1 of etcd-cluster, generation 1: healthy',
        ),
      );
      expect((await etcd1.run('systemctl', 'status', '--no-pager', 'etcd-agent')).stdout).toContain(
        'Status: "etcd1 of etcd-cluster, generation 1: healthy"',
      );
    });

    test('the watchdog restarts a suspended agent and one with a stalled loop, but not etcd', async () => {
      const shortenWatchdog = async (host: LabHost) => {
        host.write(watchdogDropIn, '[Service]\nWatchdogSec=8s\n');
        await host.must('systemctl', 'daemon-reload');
        await host.must('systemctl', 'restart', 'etcd-agent');
        expect(await unitProperty(host, 'etcd-agent', 'WatchdogUSec')).toBe('8s');
      };
      const expectWatchdogRestart = async (
        host: LabHost,
        faultCommand: (pid: string) => string,
        limitMs: number,
      ) => {
        await shortenWatchdog(host);
        const agent = await mainPid(host, 'etcd-agent');
        const etcd = await mainPid(host, 'etcd');
        await host.must('sh', '-c', faultCommand(agent));
        await waitForNewPid(host, 'etcd-agent', agent, limitMs);
        await host.must('sh', '-c', `[ ! -p ${etcdConf} ] || rm ${etcdConf}`);
        await pollUntil('the agent is back', 60_000, async () => probeAgent(lab, host.name));
        expect(await mainPid(host, 'etcd')).toBe(etcd);
        expect(await unitProperty(host, 'etcd-agent', 'NRestarts')).toBe('1');
        const log = await host.must('journalctl', '-u', 'etcd-agent', '-o', 'cat');
        expect(log).toContain('Watchdog timeout');
        await host.must('rm', watchdogDropIn);
        await host.must('systemctl', 'daemon-reload');
        await host.must('systemctl', 'restart', 'etcd-agent');
        return log;
      };
      const [, log] = await Promise.all([
        expectWatchdogRestart(etcd0, (pid) => `kill -STOP ${pid}`, 60_000),
        // Reading the FIFO blocks forever, so the agent's loop stalls while the event loop keeps running.
        expectWatchdogRestart(etcd1, () => `rm ${etcdConf} && mkfifo ${etcdConf}`, 120_000),
      ]);
      expect(log).toContain('the agent is hung');
      await pollUntil('etcd.conf is recreated', 30_000, async () =>
        probeEquals(`${(await etcd1.run('test', '-f', etcdConf)).code}`, '0'),
      );
      for (const name of hostNames)
        await pollUntil('the agent is back', 60_000, async () => probeAgent(lab, name));
    });
  });

  test('a setting that passes the trial start but fails on the first real member is rolled back, and no other member restarts', async () => {
    await waitUntilHealthy(lab);
    const check = `[ "$ETCD_DATA_DIR $ETCD_MAX_WALS" != "${dataDir} 7" ]\n`;
    etcd1.write('/usr/local/bin/reject-setting', check);
    etcd1.write(brokenDropIn, '[Service]\nExecStartPre=/bin/sh /usr/local/bin/reject-setting\n');
    await etcd1.must('systemctl', 'daemon-reload');
    const pids = () => Promise.all([etcd0, etcd2].map((host) => mainPid(host, 'etcd')));
    const before = await pids();
    const edited = join(runDir, 'rejected.yaml');
    const { stdout } = await lab.coordinator(['topology']);
    writeFileSync(edited, stdout.replace(/^etcd:.*\n/m, '$&  options: { ETCD_MAX_WALS: 7 }\n'));
    const { code, stderr } = await lab.coordinator([
      'apply',
      '-f',
      edited,
      '--no-converge',
      '--canary',
      'etcd1',
      '--yes',
    ]);
    expect(stderr).toContain('etcd1 failed after the change and was rolled back');
    expect(code).toBe(3);
    await waitUntilHealthy(lab);
    expect(await pids()).toEqual(before);
    for (const host of lab.hosts) expect(await host.must('cat', etcdConf)).not.toContain('ETCD_MAX_WALS');
    await etcd1.must('rm', brokenDropIn);
    await etcd1.must('systemctl', 'daemon-reload');
  });

  describe('restarts and crashes', () => {
    test('etcd keeps running while its agent is restarted or killed', async () => {
      const before = await mainPid(etcd1, 'etcd');
      await etcd1.must('systemctl', 'restart', 'etcd-agent');
      await killMainProcess(etcd1, 'etcd-agent');
      await pollUntil('the agent is back', 60_000, async () => probeAgent(lab, 'etcd1'));
      expect(await unitProperty(etcd1, 'etcd-agent', 'NRestarts')).toBe('1');
      expect(await mainPid(etcd1, 'etcd')).toBe(before);
    });

    test('after a boot, etcd does not start before the agent has checked its data directory', async () => {
      await etcd0.must('systemctl', 'disable', 'etcd-agent');
      await etcd0.powerCut();
      await etcd0.boot();
      expect(await unitProperty(etcd0, 'etcd', 'UnitFileState')).toBe('enabled');
      await expectRefused(etcd0);
      expect((await runWithSystemdAdapter(etcd0, `await see('state');`)).state).toMatchObject({
        kind: 'conditionFailed',
        why: expect.stringContaining('waiting for the agent'),
        isRequested: true,
      });
      await etcd0.must('systemctl', 'enable', '--now', 'etcd-agent');
      await waitUntilHealthy(lab);
    });
  });
}
