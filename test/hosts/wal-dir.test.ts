/** The start guards and the sandbox with a WAL on a second file system, under real systemd. The tests run in order. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { etcdBinaries } from '../support/etcd-binaries.js';
import { fastHealing } from '../worlds/hosts/hosts-world.js';
import { run, until } from './lab/commands.js';
import { fromPackage } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { check, enrol, initialise, waitForAgentPort, waitForHealthyCluster } from './lab/operator.js';
import { labNamespace, runDir } from './lab/paths.js';
import { asExpected, expectRefused, kill, mainPid, property, waitForNewPid } from './lab/services.js';

const dataDir = '/var/lib/etcd/default.etcd';
const walDir = '/mnt/wal';

await hostSuite(() => {}, defineTests, { equip: () => fromPackage });

function defineTests(lab: Lab): void {
  const [etcd0, etcd1] = [lab.host('etcd0'), lab.host('etcd1')];
  const topology = join(runDir, 'cluster.yaml');
  const apply = async (edit: (text: string) => string) => {
    writeFileSync(topology, edit(readFileSync(topology, 'utf8')));
    expect(await lab.coordinator(['apply', '-f', topology, '--yes'])).toMatchObject({ code: 0 });
  };

  test('bootstrap refuses an unmounted WAL disk, and succeeds once it is mounted', async () => {
    await Promise.all(lab.hosts.map((host) => host.must('systemctl', 'enable', '--now', 'etcd-agent')));
    await initialise(lab, fastHealing);
    await apply((text) => text.replace(/^etcd:.*$/m, `$&\n  walDir: ${walDir}`));
    for (const host of lab.hosts) {
      await host.must('mkdir', '-p', walDir);
      await waitForAgentPort(host);
      await enrol(lab, host);
    }
    expect(await lab.coordinator(['bootstrap', '--yes'])).toMatchObject({ code: 6 });
    expect(
      await etcd0.must('sh', '-c', `ls -A ${walDir} ${dataDir}/member 2>/dev/null | grep -c wal-; true`),
    ).toBe('0');
    for (const host of lab.hosts)
      await host.must('mount', '-t', 'tmpfs', '-o', 'size=2g,mode=700', 'wal', walDir);
    const { findings } = await check(lab);
    const closed = findings.filter(({ check, result }) => check === 'wal-dir' && result === 'fail');
    expect(closed).toHaveLength(lab.hosts.length);
    for (const { node, next } of closed)
      await lab.hosts.find(({ name }) => name === node)!.must('sh', '-c', next!.replace(/^on \w+: /, ''));
    expect(await lab.coordinator(['bootstrap', '--yes'])).toMatchObject({ code: 0 });
    expect(await etcd0.must('realpath', `${dataDir}/member/wal`)).toMatch(/^\/mnt\/wal\//);
    expect(await property(etcd0, 'etcd', 'RequiresMountsFor')).toContain(walDir);
  });

  test('data top, inside the sandbox, finds a write in the separate WAL and a slow read in the journal', async () => {
    const { variables } = JSON.parse((await lab.coordinator(['env', '-o', 'json'])).stdout);
    const env = Object.entries({ ...variables, ETCDCTL_ENDPOINTS: `https://${etcd0.address}:2379` }).map(
      (pair) => pair.join('='),
    );
    const etcdctl = (...args: string[]) =>
      run('ip', ['netns', 'exec', labNamespace, 'env', ...env, etcdBinaries('3.5.30').etcdctl, ...args]);
    const signalOthers = (signal: string) =>
      Promise.all(lab.hosts.slice(1).map((host) => host.run('systemctl', 'kill', '-s', signal, 'etcd')));
    expect(await etcdctl('put', 'written', '1', '--command-timeout=60s')).toMatchObject({ code: 0 });
    await until('a write and a slow read', 120_000, async () => {
      // Without quorum, the read waits until it times out.
      await signalOthers('STOP');
      await etcdctl('get', 'awaited', '--command-timeout=1s');
      await signalOthers('CONT');
      const { stdout } = await lab.coordinator(['data', 'top', '--sample', '1s']);
      return / written$/m.test(stdout) && /^etcd0 .* awaited$/m.test(stdout)
        ? { value: stdout }
        : { notYet: stdout };
    });
    await waitForHealthyCluster(lab);
  });

  test('systemd restarts a crashed etcd only while its original data directory and separate WAL directory are in place', async () => {
    await until('a WAL mark', 30_000, async () =>
      asExpected(await etcd0.must('sh', '-c', 'grep -c "\\.wal " /run/etcd-agent/cleared; true'), '1'),
    );
    await etcd0.must('systemctl', 'stop', 'etcd-agent');
    const crashed = await mainPid(etcd0, 'etcd');
    await kill(etcd0, 'etcd');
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
    expect(await property(etcd0, 'etcd', 'ActiveState')).toBe('active');
    await etcd0.must('systemctl', 'start', 'etcd-agent');
    await waitForHealthyCluster(lab);
  });

  test('the agent, inside its systemd sandbox, repairs a member that lost its WAL and moves the WAL to a new directory', async () => {
    const before = await waitForHealthyCluster(lab);
    await etcd1.must('sh', '-c', `rm -r ${walDir}/*`);
    await until('a new member', 120_000, async () => {
      const { etcd1: id } = await waitForHealthyCluster(lab);
      return id === before.etcd1 ? { notYet: `${id}` } : { value: id };
    });
    await apply((text) => text.replace(/^ {2}- name: etcd1\b.*$/m, `$&\n    walDir: ${walDir}/new`));
    expect(await etcd1.must('realpath', `${dataDir}/member/wal`)).toMatch(/^\/mnt\/wal\/new\//);
    await waitForHealthyCluster(lab);
  });
}
