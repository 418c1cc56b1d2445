/**
 * Restores etcd under an asynchronous and a synchronous Patroni cluster. The restored data always names a lagging
 * replica as the leader. The tests run in order.
 */
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { fastHealing } from '../worlds/hosts/hosts-world.js';
import { until } from './lab/commands.js';
import { fromPackage } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { enrol, initialise, openEtcdctl, waitForAgentPort } from './lab/operator.js';
import { checkout, runDir } from './lab/paths.js';
import { PatroniPair } from './lab/patroni-pair.js';

// A restore needs etcdctl, which Debian's etcd-server package lacks.
const etcdctlFile = join(checkout, '.cache', 'etcd', '3.4.23', 'etcdctl');

await hostSuite((host) => cpSync(etcdctlFile, host.path('/usr/bin/etcdctl')), defineTests, {
  equip: (name) => (name === 'etcd2' ? fromPackage : { ...fromPackage, layers: ['patroni', 'agent'] }),
});

function defineTests(lab: Lab): void {
  const asynchronous = new PatroniPair('async', 5432, lab.hosts[0]!, lab.hosts[1]!);
  const synchronous = new PatroniPair('sync', 5433, lab.hosts[0]!, lab.hosts[1]!);
  const onBoth = (act: (pair: PatroniPair) => Promise<unknown>) =>
    Promise.all([asynchronous, synchronous].map(act));
  const snapshot = join(runDir, 'patroni.db');
  const inRecovery = 'select pg_is_in_recovery()';

  async function coordinator(...args: string[]) {
    const result = await lab.coordinator(args, { timeoutMs: 240_000 });
    expect(result.code, result.stderr).toBe(0);
    return result;
  }

  const restore = async (...args: string[]) =>
    (await coordinator('restore', ...args, '--yes', '--confirm', 'etcd-cluster')).stderr;

  async function switchOverAndLag(pair: PatroniPair) {
    await pair.switchOver();
    await pair.insertUnreplicated(100_000);
  }

  /** Pastes the printed commands, and expects the same primary with all its rows. */
  async function resumeAsAdvised(pair: PatroniPair, output: string) {
    const printed = (verb: string) =>
      new RegExp(`patronictl (${verb} ${pair.scope})\\b`).exec(output)![1]!.split(' ');
    await until('the last primary to be listed as running', 60_000, async () => {
      const list = await pair.patronictl(...printed('list'));
      expect(list).toContain('Maintenance mode: on');
      return new RegExp(`${pair.primary.name} .*running`).test(list) ? { value: true } : { notYet: list };
    });
    expect(await pair.patronictl(...printed('resume'), '--wait')).toContain('resumed');
    await pair.waitForPrimary();
    expect(await pair.sql(pair.primary, 'select count(*) from t')).toBe(String(pair.rows));
    await pair.waitForResult(pair.replica, inRecovery, 't');
    expect(Number(await pair.sql(pair.replica, 'select count(*) from t'))).toBeLessThan(pair.rows);
  }

  /** Expects a restore to leave both primaries running, without a restart. */
  async function expectPrimariesKept(...args: string[]) {
    const startTimes = () => onBoth((pair) => pair.sql(pair.primary, 'select pg_postmaster_start_time()'));
    const before = await startTimes();
    const output = await restore(...args);
    await onBoth(async (pair) => {
      expect(output).toContain(
        `/service/${pair.scope}/ (leader now: ${pair.primary.name}; in the restored data: ${pair.replica.name})`,
      );
      await pair.waitForPrimary();
      await resumeAsAdvised(pair, output);
    });
    expect(await startTimes()).toEqual(before);
    return output;
  }

  test('two Patroni clusters start, one of them with synchronous replication', async () => {
    await Promise.all(lab.hosts.map((host) => host.must('systemctl', 'enable', '--now', 'etcd-agent')));
    await initialise(lab, fastHealing);
    for (const host of lab.hosts) {
      await waitForAgentPort(host);
      await enrol(lab, host);
    }
    await coordinator('bootstrap', '--yes');
    const out = join(runDir, 'patroni');
    const { stdout } = await coordinator('certs', 'client', 'patroni', '--for', 'patroni', '--out', out);
    for (const host of lab.hosts) cpSync(out, host.path('/etc/patroni/etcd'), { recursive: true });
    await Promise.all([
      asynchronous.start(stdout, { failsafe_mode: true }),
      synchronous.start(stdout, { synchronous_mode: true }),
    ]);
    await synchronous.waitForResult(
      synchronous.primary,
      'select sync_state from pg_stat_replication',
      'sync',
    );
  });

  test('a restore to a point before a switchover keeps the running primary and its rows', async () => {
    await until('a snapshot for the archive', 120_000, async () => {
      const { stdout } = await coordinator('snapshot', 'list');
      return stdout.includes('.snapshot.db') ? { value: true } : { notYet: stdout };
    });
    const etcdctl = await openEtcdctl(lab);
    const { header } = JSON.parse(await etcdctl(['put', '/app/a', 'before', '-w', 'json']));
    await etcdctl(['put', '/app/a', 'after']);
    await onBoth(switchOverAndLag);
    await asynchronous.patronictl('pause', '--wait');
    const output = await expectPrimariesKept('--until', String(header.revision));
    expect(output).toContain('will be restored paused, without these keys: leader, sync');
    expect(await etcdctl(['get', '/app/a', '--print-value-only'])).toBe('before\n');
  });

  test('restore undo after another switchover keeps the running primary and its rows', async () => {
    await coordinator('snapshot', 'save', snapshot);
    await onBoth(switchOverAndLag);
    await expectPrimariesKept('undo');
  });

  test('after a total loss of etcd, the last primary leads again with all its rows, even if it had demoted itself', async () => {
    await onBoth(async (pair) => {
      await pair.patronictl('edit-config', '--force', '-s', 'retry_timeout=10', '-p', 'work_mem=5MB');
      await pair.waitForResult(pair.primary, 'show work_mem', '5MB');
    });
    await Promise.all(lab.hosts.map((host) => host.must('systemctl', 'stop', 'etcd-agent', 'etcd')));
    for (const host of lab.hosts) await host.must('sh', '-c', 'rm -r /var/lib/etcd/*');
    await Promise.all(lab.hosts.map((host) => host.must('systemctl', 'start', 'etcd-agent')));
    await Promise.all(lab.hosts.map(waitForAgentPort));
    await synchronous.waitForResult(synchronous.primary, inRecovery, 't');

    const output = await restore(snapshot);
    expect(output).toContain('cannot compare the leased keys');
    expect(output).toContain(`leader now: unknown; in the restored data: ${synchronous.replica.name}`);
    await onBoth((pair) => resumeAsAdvised(pair, output));
  });

  test('with --exact, the plan warns of lost rows, and the lagging replica is promoted', async () => {
    expect(await restore(snapshot, '--exact')).toContain('LOSE COMMITTED ROWS');
    await asynchronous.waitForResult(asynchronous.replica, inRecovery, 'f');
  });
}
