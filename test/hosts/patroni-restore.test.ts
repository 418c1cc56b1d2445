/**
 * Restores etcd under a synchronous or an asynchronous Patroni cluster. The restored data always names a lagging
 * replica as the leader. The tests run in order.
 */

import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { rotatingVariant } from '../support/rotation.js';
import { pollUntil } from './lab/commands.js';
import { installEtcdctl } from './lab/etcd-packages.js';
import { agentFromPackage } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import { initCoordinatorWith, openEtcdctl, startAgents } from './lab/operator.js';
import { runDir } from './lab/paths.js';
import { PatroniPair } from './lab/patroni-pair.js';

// The Debian release alternates, so each mode runs twice in a row.
const isSynchronous = rotatingVariant([true, true, false, false]);

await hostSuite(installEtcdctl, defineTests, {
  names: ['etcd0', 'etcd1'],
  equip: () => ({ ...agentFromPackage, layers: ['patroni', 'agent'] }),
});

function defineTests(lab: Lab): void {
  const member = lab.host('etcd0');
  const pair = new PatroniPair('db', 5432, member, lab.host('etcd1'));
  const snapshot = join(runDir, 'patroni.db');
  const inRecovery = 'select pg_is_in_recovery()';

  const restore = async (...args: string[]) =>
    (await lab.expect(0, 'restore', ...args, '--yes', '--confirm', 'etcd-cluster')).stderr;

  async function switchOverAndLag() {
    await pair.switchOver();
    await pair.insertUnreplicated(100_000);
  }

  /** Pastes the printed commands, and expects the same primary with all its rows. */
  async function resumeAsAdvised(output: string) {
    const printed = (verb: string) =>
      new RegExp(`patronictl (${verb} ${pair.scope})\\b`).exec(output)![1]!.split(' ');
    await pollUntil('the last primary to be listed as running', 60_000, async () => {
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

  /** Expects a restore to leave the primary running, without a restart. */
  async function expectPrimaryKept(...args: string[]) {
    const startTime = () => pair.sql(pair.primary, 'select pg_postmaster_start_time()');
    const before = await startTime();
    const output = await restore(...args);
    expect(output).toContain(
      `/service/${pair.scope}/ (leader now: ${pair.primary.name}; in the restored data: ${pair.replica.name})`,
    );
    await pair.waitForPrimary();
    await resumeAsAdvised(output);
    expect(await startTime()).toEqual(before);
    return output;
  }

  beforeAll(async () => {
    await initCoordinatorWith(lab, [member], {
      snapshots: { every: '6h', minFreeBytes: 0, continuous: true },
    });
    await startAgents(lab, [member]);
    await lab.expect(0, 'bootstrap', '--yes');
    const out = join(runDir, 'patroni');
    const { stdout } = await lab.expect(0, 'certs', 'client', 'patroni', '--for', 'patroni', '--out', out);
    for (const host of lab.hosts) cpSync(out, host.path('/etc/patroni/etcd'), { recursive: true });
    await pair.start(stdout, isSynchronous ? { synchronous_mode: true } : { failsafe_mode: true });
  });

  test('a restore to a point before a switchover keeps the running primary and its rows', async () => {
    await pollUntil('a snapshot for the archive', 120_000, async () => {
      const { stdout } = await lab.expect(0, 'snapshot', 'list');
      return stdout.includes('.snapshot.db') ? { value: true } : { notYet: stdout };
    });
    const etcdctl = await openEtcdctl(lab);
    const { header } = JSON.parse(await etcdctl(['put', '/app/a', 'before', '-w', 'json']));
    await etcdctl(['put', '/app/a', 'after']);
    await switchOverAndLag();
    if (!isSynchronous) await pair.patronictl('pause', '--wait');
    const output = await expectPrimaryKept('--until', String(header.revision));
    if (isSynchronous) expect(output).toContain('will be restored paused, without these keys: leader, sync');
    expect(await etcdctl(['get', '/app/a', '--print-value-only'])).toBe('before\n');
  });

  test('restore undo after another switchover keeps the running primary and its rows', async () => {
    await lab.expect(0, 'snapshot', 'save', snapshot);
    await switchOverAndLag();
    await expectPrimaryKept('undo');
  });

  test('after a total loss of etcd, the last primary leads again with all its rows, even if it had demoted itself', async () => {
    await pair.patronictl('edit-config', '--force', '-s', 'retry_timeout=10', '-p', 'work_mem=5MB');
    await pair.waitForResult(pair.primary, 'show work_mem', '5MB');
    await member.sh('systemctl stop etcd-agent etcd; rm -r /var/lib/etcd/*; systemctl start etcd-agent');
    // In failsafe mode, the primary does not demote itself.
    if (isSynchronous) await pair.waitForResult(pair.primary, inRecovery, 't');

    const output = await restore(snapshot);
    expect(output).toContain('cannot compare the leased keys');
    expect(output).toContain(`leader now: unknown; in the restored data: ${pair.replica.name}`);
    await resumeAsAdvised(output);
  });

  if (!isSynchronous)
    test('with --exact, the plan warns of lost rows, and the lagging replica is promoted', async () => {
      expect(await restore(snapshot, '--exact')).toContain('LOSE COMMITTED ROWS');
      await pair.waitForResult(pair.replica, inRecovery, 'f');
    });
}
