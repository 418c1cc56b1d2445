/**
 * Restores and recovers etcd under Patroni, and follows the printed steps. Patroni starts as a standby cluster; after its
 * promotion, the replica always lacks rows. The tests run in order.
 */

import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { pollUntil } from './lab/commands.js';
import { installEtcdctl } from './lab/etcd-packages.js';
import { agentFromPackage, type LabHost } from './lab/host.js';
import { hostSuite } from './lab/host-suite.js';
import type { Lab } from './lab/lab.js';
import {
  initCoordinatorWith,
  openEtcdctl,
  startAgents,
  waitForAgentPort,
  waitUntilHealthy,
} from './lab/operator.js';
import { runDir } from './lab/paths.js';
import { PatroniPair } from './lab/patroni-pair.js';
import { PatroniSteps } from './lab/patroni-steps.js';

export function patroniRestoreSuite(mode: 'synchronous' | 'failsafe'): Promise<void> {
  return hostSuite(installEtcdctl, (lab) => defineTests(lab, mode === 'synchronous'), {
    equip: () => ({ ...agentFromPackage, layers: ['patroni', 'agent'] }),
  });
}

function defineTests(lab: Lab, isSynchronous: boolean): void {
  const upstream = lab.host('etcd2');
  const pair = new PatroniPair('db', 5432, lab.host('etcd0'), lab.host('etcd1'));
  const snapshot = join(runDir, 'patroni.db');
  const beforeFailover = join(runDir, 'before-failover.db');
  const slotPosition = "select confirmed_flush_lsn from pg_replication_slots where slot_name = 'cdc'";
  const inRecovery = 'select pg_is_in_recovery()';

  const restore = async (...args: string[]) =>
    (await lab.expect(0, 'restore', ...args, '--yes', '--confirm', 'etcd-cluster')).stderr;

  async function switchOverAndLag() {
    await pair.switchOver();
    await pair.insertUnreplicated(100_000);
  }

  async function loseEtcd(hosts: readonly LabHost[]) {
    await Promise.all(
      hosts.map((host) =>
        host.sh(
          'systemctl stop etcd-agent; systemctl kill -s KILL etcd; systemctl stop etcd; rm -r /var/lib/etcd/*/',
        ),
      ),
    );
    await Promise.all(hosts.map((host) => host.sh('systemctl start etcd-agent')));
  }

  /** Follows the printed steps, and expects the same primary with all its rows. */
  async function resumeAsAdvised(output: string, laterChanges: Record<string, string> = {}) {
    await new PatroniSteps(pair, output).follow(laterChanges);
    await pair.waitForPrimary();
    expect(await pair.sql(pair.primary, 'select count(*) from t')).toBe(String(pair.rows));
    await pair.waitForResult(pair.replica, inRecovery, 't');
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
    await initCoordinatorWith(lab, lab.hosts, {
      snapshots: { every: '6h', minFreeBytes: 0, continuous: true },
    });
    await startAgents(lab);
    await lab.expect(0, 'bootstrap', '--yes');
    const out = join(runDir, 'patroni');
    const { stdout } = await lab.expect(0, 'certs', 'client', 'patroni', '--for', 'patroni', '--out', out);
    for (const host of pair.hosts) cpSync(out, host.path('/etc/patroni/etcd'), { recursive: true });
    await pair.startAsStandby(upstream, stdout, { failsafe_mode: !isSynchronous });
    await lab.expect(0, 'snapshot', 'save', snapshot);
  });

  if (isSynchronous)
    test('a standby cluster gets a leader again, and keeps following its upstream server', {
      tags: 'extended',
    }, async () => {
      const steps = new PatroniSteps(pair, await restore(snapshot));
      await steps.follow();
      expect(await steps.list()).toContain('Standby Leader');
      await pair.sql(upstream, 'insert into t values (0)');
      pair.rows += 1;
      for (const host of pair.hosts) await pair.waitForResult(host, 'select count(*) from t', '1');
    });

  test('a restore keeps the running primary and its rows, and keeps a later promotion, logical slot and synchronous_mode', async () => {
    await pair.configure({ standby_cluster: null, synchronous_mode: true });
    // Both members of the standby cluster had the same LSN, so either may lead it.
    if (new RegExp(`${pair.replica.name} .*Leader`).test(await pair.patronictl('list'))) pair.swapRoles();
    else await pair.switchOver();
    await pair.waitForPrimary();
    await pair.configure({ 'slots.cdc': { database: 'postgres', plugin: 'test_decoding' } });
    // Patroni restarts the replica to copy the slot.
    await pair.waitForResult(pair.replica, `select count(*) from (${slotPosition}) slot`, '1');
    await pair.catchUp();
    await pair.insertUnreplicated(100_000);
    const position = await pair.sql(pair.primary, slotPosition);

    const output = await expectPrimaryKept(snapshot);
    expect(output).toMatch(/are not restored:\s+slots\s+standby_cluster\s+synchronous_mode\n/);
    expect(await pair.sql(pair.primary, slotPosition)).toBe(position);
    expect(await pair.patronictl('show-config')).toContain('synchronous_mode: true');
  });

  test('after a total loss of etcd, the last primary leads again with all its rows and its slot, even if it had demoted itself', async () => {
    const position = await pair.sql(pair.primary, slotPosition);
    await pair.configure({ retry_timeout: 10, 'postgresql.parameters.work_mem': '5MB' });
    await pair.waitForResult(pair.primary, 'show work_mem', '5MB');
    await loseEtcd(lab.hosts);
    // In failsafe mode, the primary does not demote itself.
    if (isSynchronous) await pair.waitForResult(pair.primary, inRecovery, 't');

    const output = await restore(snapshot);
    expect(output).toContain('its current configuration is unknown');
    expect(output).toContain(`leader now: unknown; in the restored data: ${pair.replica.name}`);
    await resumeAsAdvised(output, { standby_cluster: 'null', synchronous_mode: 'true' });
    expect(await pair.sql(pair.primary, slotPosition)).toBe(position);

    // After an outage in failsafe mode, the replica would not take over for one `ttl`.
    await pair.configure({ failsafe_mode: null, slots: null, synchronous_mode: isSynchronous });
  });

  // The two switchovers cancel out, so the later tests have the same primary in the gate.
  test('a restore to a point before a switchover keeps the running primary and its rows', {
    tags: 'extended',
  }, async () => {
    await pollUntil('a snapshot for the archive', 180_000, async () => {
      const { code, stderr } = await lab.coordinator(['restore', '--until', 'end', '--dry-run']);
      return code === 0 ? { value: true } : { notYet: stderr };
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

  test('restore undo after another switchover keeps the running primary and its rows', {
    tags: 'extended',
  }, async () => {
    await switchOverAndLag();
    await expectPrimaryKept('undo');
  });

  test('after a power loss, the dead primary is not listed, and the steps start it with all its rows', async () => {
    const failed = isSynchronous ? [pair.primary] : pair.hosts;
    await Promise.all(failed.map((host) => host.powerCut()));
    await Promise.all(failed.map((host) => host.boot()));
    await waitUntilHealthy(lab);

    const output = await restore(snapshot);
    expect(await new PatroniSteps(pair, output).list()).not.toContain(pair.primary.name);
    for (const host of failed) await pair.startPatroni(host);
    await resumeAsAdvised(output);
  });

  test('recover from a member that missed a failover keeps the new primary and its rows', async () => {
    await pair.catchUp();
    await lab.expect(0, 'snapshot', 'save', beforeFailover);
    const survivor = pair.primary;
    await survivor.powerCut();
    // This stands in for the expiry of the long lease.
    const etcdctl = await openEtcdctl(lab, upstream);
    await expect
      .poll(() => etcdctl(['del', `/service/${pair.scope}/leader`]), { timeout: 120_000 })
      .toBeDefined();
    pair.swapRoles();
    await pair.waitForPrimary();
    await pair.insertUnreplicated(100_000);
    await loseEtcd([pair.primary, upstream]);
    await survivor.boot();
    await waitForAgentPort(survivor);
    await pair.startPatroni(survivor);

    // Without --from, the other hosts' archives would supply the failover.
    const { stderr } = await lab.expect(
      0,
      'recover',
      '--from',
      survivor.name,
      '--yes',
      '--confirm',
      'etcd-cluster',
    );
    expect(stderr).toContain(`leader now: unknown; in the restored data: ${survivor.name}`);
    await resumeAsAdvised(stderr);
  });

  if (!isSynchronous)
    test('with --exact, the plan warns of lost rows, and the lagging replica is promoted', async () => {
      expect(await restore(beforeFailover, '--exact')).toContain('LOSE COMMITTED ROWS');
      await pair.waitForResult(pair.replica, inRecovery, 'f');
    });
}
