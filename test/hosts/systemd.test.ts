/**
 * Bootstraps the distribution's etcd on hosts with different existing units, root-owned data volumes and a separate WAL
 * disk. The tests run in order.
 */

import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { fastHealing } from '../worlds/hosts/hosts-world.js';
import { pollUntil, pollUntilMatches } from './lab/commands.js';
import { agentFromPackage } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import {
  initCoordinator,
  openEtcdctl,
  runPreflightCheck,
  startAgents,
  unitFindingOf,
  waitForExplanation,
  waitForHealthyCluster,
  waitUntilHealthy,
} from './lab/operator.js';
import { hostNames, runDir } from './lab/paths.js';
import {
  expectRefused,
  killMainProcess,
  mainPid,
  probeEquals,
  unitProperty,
  waitForNewPid,
} from './lab/services.js';

const dataDir = '/var/lib/etcd/default.etcd';
const home = '/var/lib/etcd';
const walDir = '/mnt/wal';
const proxy = 'http://127.0.0.1:9';
const override = '/etc/systemd/system/etcd.service.d/override.conf';
const centosUnit = readFileSync(join(import.meta.dirname, 'testdata', 'centos7-etcd.service'), 'utf8');

// All hosts have Debian's etcd package. etcd0 passes a flag through /etc/default/etcd, and etcd1 has a unit with its
// own flags. etcd2 has no unit, as with an etcd from a tarball, and the unit name is masked.
await hostSuite(
  (host) => {
    // Simulates a host whose package manager needs a proxy. The proxy's port is closed.
    host.write(
      '/etc/systemd/system.conf.d/proxy.conf',
      `[Manager]\nDefaultEnvironment=HTTPS_PROXY=${proxy}\n`,
    );
    if (host.name === 'etcd0') host.write('/etc/default/etcd', 'DAEMON_ARGS="--snapshot-count=5000"\n');
    if (host.name === 'etcd1') host.write('/etc/systemd/system/etcd.service', centosUnit);
    if (host.name === 'etcd2') {
      rmSync(host.path('/lib/systemd/system/etcd.service'));
      rmSync(host.path('/etc/init.d/etcd'), { force: true });
    }
  },
  defineTests,
  { equip: () => agentFromPackage },
);

function defineTests(lab: Lab): void {
  const etcd0 = lab.host('etcd0');
  const etcd1 = lab.host('etcd1');
  const etcd2 = lab.host('etcd2');
  const topology = join(runDir, 'cluster.yaml');
  const apply = async (edit: (text: string) => string) => {
    writeFileSync(topology, edit(readFileSync(topology, 'utf8')));
    await lab.expect(0, 'apply', '-f', topology, '--no-converge', '--yes');
  };

  describe('before the bootstrap', () => {
    test('the check command enrolls the three agents with their join tokens and reports the problems of each etcd.service', async () => {
      await etcd2.must('systemctl', 'mask', 'etcd.service');
      await lab.onAll((host) => host.sh(`mount -t tmpfs -o size=8g,mode=755 data ${home}`));
      await initCoordinator(lab, fastHealing);
      await startAgents(lab);
      const { code, findings } = await runPreflightCheck(lab);
      expect(unitFindingOf(findings, 'etcd0')).toMatchObject({
        result: 'warn',
        message: expect.stringContaining('--snapshot-count'),
      });
      expect(unitFindingOf(findings, 'etcd1')).toMatchObject({
        result: 'warn',
        message: expect.stringContaining('--name --data-dir --listen-client-urls'),
      });
      expect(unitFindingOf(findings, 'etcd2')).toMatchObject({
        result: 'fail',
        message: expect.stringContaining('masked'),
        next: expect.stringContaining('systemctl unmask etcd'),
      });
      expect(code).toBe(6);
    });

    test('the check command reports a directory that the etcd user cannot access, and the suggested chmod fixes it', async () => {
      await etcd2.must('sh', '-c', 'chown root:root /var/lib/etcd && chmod 700 /var/lib/etcd');
      const accountOf = async () =>
        (await runPreflightCheck(lab)).findings.find(
          (each) => each.node === 'etcd2' && each.check === 'account',
        );
      const found = await accountOf();
      expect(found).toMatchObject({ result: 'fail', next: 'on etcd2: chmod a+x /var/lib/etcd' });
      await etcd2.must('sh', '-c', found!.next!.replace('on etcd2: ', ''));
      expect(await accountOf()).toMatchObject({ result: 'ok' });
    });

    test("the simulated hosts are isolated: an agent's control group contains no process from another host", async () => {
      for (const host of lab.hosts) {
        const pids = await host.must('cat', '/sys/fs/cgroup/system.slice/etcd-agent.service/cgroup.procs');
        expect(pids.split('\n')).toContain(await mainPid(host, 'etcd-agent'));
        // The kernel shows a process of another host as 0.
        expect(pids.split('\n')).not.toContain('0');
      }
    });

    test('bootstrap is refused while an etcd.service is masked, and changes no host', async () => {
      const { code, stderr } = await lab.coordinator(['bootstrap', '--yes']);
      expect(stderr).toContain('masked');
      expect(code).toBe(6);
      for (const host of lab.hosts) {
        expect((await host.run('test', '-e', '/etc/systemd/system/etcd.service.d')).code).toBe(1);
        expect(await unitProperty(host, 'etcd.service', 'ActiveState')).toBe('inactive');
      }
      await etcd2.must('systemctl', 'unmask', 'etcd.service');
    });

    test("the check command fails on a host where the distribution's etcd is already running", async () => {
      await etcd0.sh(`install -d -m 700 -o etcd ${home}/default; systemctl start etcd`);
      const { code, findings } = await runPreflightCheck(lab);
      expect(unitFindingOf(findings, 'etcd0')).toMatchObject({
        result: 'fail',
        message: expect.stringContaining('already running'),
        next: expect.stringContaining('systemctl disable --now etcd'),
      });
      expect(unitFindingOf(findings, 'etcd2')).toMatchObject({ result: 'ok' });
      expect(code).toBe(6);
      await etcd0.must('systemctl', 'stop', 'etcd.service');
    });
  });

  describe('bootstrap', () => {
    test('the check command reports an ineffective variable in a custom drop-in, and a proxy that etcd does not use', async () => {
      etcd0.write(override, '[Service]\nEnvironment=GOMAXPROCS=3 ETCD_NAME=other\n');
      await etcd0.must('systemctl', 'daemon-reload');
      const environment = (await runPreflightCheck(lab)).findings.filter(
        (each) => each.check === 'environment',
      );
      expect(environment).toMatchObject([
        { node: 'etcd0', result: 'warn', message: expect.stringContaining(`ETCD_NAME in ${override};`) },
        { node: 'etcd1', result: 'ok', message: expect.stringContaining('HTTPS_PROXY') },
        { node: 'etcd2', result: 'ok' },
      ]);
    });

    test('an unmounted WAL disk is refused, and the check command suggests how to make the mounted one accessible', async () => {
      await apply((text) => text.replace(/^ {2}- name: etcd0\b.*$/m, `$&\n    walDir: ${walDir}`));
      await etcd0.must('mkdir', walDir);
      await lab.expect(6, 'bootstrap', '--yes');
      expect(await etcd0.must('ls', '-A', walDir)).toBe('');
      await etcd0.sh(`mount -t tmpfs -o size=2g,mode=700 wal ${walDir}`);
      const closed = (await runPreflightCheck(lab)).findings.filter(
        ({ check, result }) => check === 'wal-dir' && result === 'fail',
      );
      expect(closed).toMatchObject([{ node: 'etcd0' }]);
      await etcd0.sh(closed[0]!.next!.replace('on etcd0: ', ''));
    });

    test('creates three healthy members even though systemd sets a proxy for every service', async () => {
      await lab.expect(0, 'bootstrap', '--yes');
      await waitUntilHealthy(lab);
      expect(await etcd0.must('realpath', `${dataDir}/member/wal`)).toMatch(/^\/mnt\/wal\//);
      expect(await unitProperty(etcd0, 'etcd', 'RequiresMountsFor')).toContain(walDir);
    });

    test('etcd gets additional variables from a custom drop-in, but no proxy', async () => {
      const running = await etcd0.must(
        'sh',
        '-c',
        `tr '\\0' '\\n' </proc/${await mainPid(etcd0, 'etcd')}/environ`,
      );
      expect(running.split('\n')).toEqual(expect.arrayContaining(['GOMAXPROCS=3', 'ETCD_NAME=etcd0']));
      expect(running).not.toMatch(/proxy/i);
      await etcd0.must('rm', override);
      await etcd0.must('systemctl', 'daemon-reload');
    });

    test.each(hostNames)(
      "%s: only the agent's drop-in determines etcd's command and environment",
      async (name) => {
        const host = lab.host(name);
        const started = await host.must('systemctl', 'show', '-p', 'ExecStart', '--value', 'etcd.service');
        expect(started.match(/argv\[\]=[^;]*/g)).toEqual(['argv[]=/usr/bin/etcd ']);
        expect(await unitProperty(host, 'etcd.service', 'Environment')).toBe('');
        expect(await unitProperty(host, 'etcd.service', 'EnvironmentFiles')).toBe(
          '/etc/etcd/etcd.conf (ignore_errors=no)',
        );
        expect(await unitProperty(host, 'etcd.service', 'DropInPaths')).toContain(
          '/etcd.service.d/zz-etcd-agent.conf',
        );
        expect(await unitProperty(host, 'etcd.service', 'NeedDaemonReload')).toBe('no');
        expect(await unitProperty(host, 'etcd.service', 'UnitFileState')).toBe('enabled');
        expect(await host.must('systemctl', 'cat', 'etcd.service')).toContain('# BEGIN disk verification');
      },
    );

    test.each(hostNames)(
      '%s: both units are valid and within their systemd-analyze exposure limits',
      async (name) => {
        const host = lab.host(name);
        const exposure = async (unit: string) => {
          const { stdout } = await host.run('systemd-analyze', 'security', '--no-pager', unit);
          const score = /Overall exposure level for \S+: (\d+\.\d)/.exec(stdout)?.[1];
          return Number(score);
        };
        expect(await exposure('etcd-agent.service')).toBeLessThanOrEqual(3.2);
        expect(await exposure('etcd.service')).toBeLessThanOrEqual(2);
        // systemd must not reject or ignore any setting in these units.
        const verified = await host.run(
          'systemd-analyze',
          'verify',
          '--man=no',
          'etcd-agent.service',
          'etcd.service',
        );
        expect(verified).toMatchObject({ code: 0, stderr: expect.not.stringMatching(/etcd/) });
        const loaded = await host.must('journalctl', '--no-pager', '-o', 'cat', '_PID=1');
        expect(loaded.split('\n').filter((line) => /etcd.*(ignoring|Unknown)/.test(line))).toEqual([]);
      },
    );

    test.each(hostNames)(
      '%s: etcd runs as the etcd user, and only root and its group can read the keys',
      async (name) => {
        const host = lab.host(name);
        expect(await host.must('stat', '-c', '%U', `/proc/${await mainPid(host, 'etcd')}`)).toBe('etcd');
        const modes = await host.must('sh', '-c', 'cd /etc/etcd && stat -c "%n %a %U:%G" . *');
        expect(modes.split('\n')).toEqual(
          expect.arrayContaining([
            '. 750 root:etcd',
            'etcd-key.pem 640 root:etcd',
            'peer-key.pem 640 root:etcd',
          ]),
        );
        expect(await host.must('stat', '-c', '%a %U', dataDir)).toBe('700 etcd');
        expect(await host.must('stat', '-c', '%a %U', '/var/lib/etcd-agent')).toBe('700 root');
      },
    );

    test.each(hostNames)(
      '%s: etcd.conf sets the initial cluster state to existing, and the marker file that allows a start without data is removed',
      async (name) => {
        const host = lab.host(name);
        await pollUntil('the initial cluster state is existing', 60_000, async () => {
          const conf = await host.must('cat', '/etc/etcd/etcd.conf');
          return probeEquals(/^ETCD_INITIAL_CLUSTER_STATE="?(\w+)/m.exec(conf)?.[1] ?? conf, 'existing');
        });
        expect((await host.run('test', '-e', '/run/etcd-agent/may-start-empty')).code).toBe(1);
      },
    );
  });

  describe('a separate WAL disk', () => {
    test('data top, inside the sandbox, finds a write in the separate WAL and a slow read in the journal', async () => {
      const etcdctl = await openEtcdctl(lab, etcd0);
      const signalOthers = (signal: string) =>
        Promise.all(lab.hosts.slice(1).map((host) => host.run('systemctl', 'kill', '-s', signal, 'etcd')));
      await etcdctl(['put', 'written', '1']);
      await pollUntil('a write and a slow read', 120_000, async () => {
        // Without quorum, the read waits until it times out.
        await signalOthers('STOP');
        await etcdctl(['get', 'awaited', '--command-timeout=1s']).catch(() => {});
        await signalOthers('CONT');
        const { stdout } = await lab.coordinator(['data', 'top', '--sample', '1s']);
        return / written$/m.test(stdout) && /^etcd0 .* awaited$/m.test(stdout)
          ? { value: stdout }
          : { notYet: stdout };
      });
      await waitForHealthyCluster(lab);
    });

    test('systemd restarts a crashed etcd only while its original data directory and separate WAL directory are in place', async () => {
      await pollUntil('a WAL mark', 30_000, async () =>
        probeEquals(await etcd0.must('sh', '-c', 'grep -c "\\.wal " /run/etcd-agent/cleared; true'), '1'),
      );
      await etcd0.must('systemctl', 'stop', 'etcd-agent');
      const crashed = await mainPid(etcd0, 'etcd');
      await killMainProcess(etcd0, 'etcd');
      await waitForNewPid(etcd0, 'etcd', crashed);
      const cleared = await etcd0.must('cat', '/run/etcd-agent/cleared');
      const wal = await etcd0.must('realpath', `${dataDir}/member/wal`);
      await etcd0.must('systemctl', 'stop', 'etcd');
      const faults = [
        [`mv ${dataDir} ${dataDir}.x`, `mv ${dataDir}.x ${dataDir}`],
        [`mv ${wal} ${wal}.x`, `mv ${wal}.x ${wal}`],
        [`mount -t tmpfs empty ${walDir}`, `umount ${walDir}`],
        // Another data directory that links to the same WAL.
        [
          `mv ${dataDir} ${dataDir}.x && cp -a ${dataDir}.x ${dataDir}`,
          `rm -r ${dataDir} && mv ${dataDir}.x ${dataDir}`,
        ],
      ] as const;
      const start = async () => {
        await etcd0.runWith({ input: `${cleared}\n` }, 'tee', '/run/etcd-agent/cleared');
        // Without the stop mark, the start depends on the same check as a restart after a crash.
        await etcd0.run('sh', '-c', 'rm -f /run/etcd-agent/stop-mark; systemctl start etcd');
      };
      for (const [fault, undo] of faults) {
        await etcd0.must('sh', '-c', fault);
        await start();
        await expectRefused(etcd0);
        await etcd0.must('sh', '-c', undo);
      }
      await start();
      expect(await unitProperty(etcd0, 'etcd', 'ActiveState')).toBe('active');
      await etcd0.must('systemctl', 'start', 'etcd-agent');
      await waitForHealthyCluster(lab);
    });

    test('the agent, inside its systemd sandbox, repairs a member that lost its WAL and moves the WAL to a new directory', async () => {
      const before = await waitForHealthyCluster(lab);
      await etcd0.must('sh', '-c', `rm -r ${walDir}/etcd-wal-*`);
      await pollUntil('a new member', 120_000, async () => {
        const { etcd0: id } = await waitForHealthyCluster(lab);
        return id === before.etcd0 ? { notYet: `${id}` } : { value: id };
      });
      await apply((text) => text.replace(`    walDir: ${walDir}`, '$&/new'));
      expect(await etcd0.must('realpath', `${dataDir}/member/wal`)).toMatch(/^\/mnt\/wal\/new\//);
      await waitForHealthyCluster(lab);
    });
  });

  describe('ownership', () => {
    test("a cluster on root-owned file systems survives an upgrade of Debian's package", async () => {
      const before = await waitForHealthyCluster(lab);
      for (const host of lab.hosts) {
        await host.must('sh', '-c', 'dpkg -i /var/cache/apt/archives/etcd-server_*.deb');
        expect(await unitProperty(host, 'etcd', 'ActiveState')).toBe('active');
        expect(await host.must('stat', '-c', '%U %a', home)).toBe('etcd 700');
      }
      expect(await waitForHealthyCluster(lab)).toEqual(before);
    });

    test("a repair leaves root's directory behind the etcd user's symlink unchanged until root approves the symlink", async () => {
      const before = await waitForHealthyCluster(lab);
      const target = `${home}/private`;
      await etcd1.must('mkdir', '-m', '755', target);
      await etcd1.must(
        'runuser',
        '-u',
        'etcd',
        '--',
        'sh',
        '-c',
        `mv ${dataDir} ${dataDir}.old; ln -s ${target} ${dataDir}`,
      );
      const approval = `chown -h root ${dataDir}`;
      await waitForExplanation(lab, etcd1, new RegExp(approval));
      expect(await etcd1.must('find', target, '-printf', '%u %m')).toBe('root 755');
      await etcd1.must('sh', '-c', approval);
      expect((await waitForHealthyCluster(lab)).etcd1).not.toBe(before.etcd1);
    });

    test('status names the parent directory that etcd cannot enter', async () => {
      await etcd1.must('sh', '-c', `chown root: ${home}; chmod 750 ${home}; systemctl kill -s KILL etcd`);
      await pollUntilMatches(/chmod o\+x \/var\/lib\/etcd /, async () => {
        const { stdout, stderr } = await lab.coordinator(['status']);
        return (stdout + stderr).replace(/\s+/g, ' ');
      });
      await etcd1.sh(`chmod o+x ${home}`);
      await waitForHealthyCluster(lab);
    });
  });
}
