/** One cluster is upgraded from etcd 3.4 to 3.6, with mistakes and faults on the way. The tests build on each other. */
import { copyFileSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import {
  createTar,
  type EtcdArchive,
  type EtcdVersion,
  etcdBinaries,
  expectExit,
  runProgram,
  waitFor,
} from '../support/index.js';
import { needs } from '../tools/needs.js';
import { changeMembers } from '../worlds/loopback/etcd-access.js';
import { UpgradeWorld } from '../worlds/loopback/upgrades.js';

describe.runIf(needs('etcd 3.4.23', 'etcd 3.5.37', 'etcd 3.6.18'))('from etcd 3.4 to 3.6', () => {
  const subject = new UpgradeWorld();
  beforeAll(() =>
    subject.start('3.4.23', 'options: { ETCD_EXPERIMENTAL_BACKEND_BBOLT_FREELIST_TYPE: map },'),
  );

  test('authentication blocks the upgrade until it is disabled', async () => {
    await subject.select('3.5.37');
    expectExit(await subject.run('auth', 'enable', '--yes'), 0);
    expectExit(await subject.upgrade('--yes'), 6, 'nothing was changed', /next: .* auth disable/);
    expectExit(await subject.run('auth', 'disable', '--yes'), 0);
  });

  test('with only one member upgraded, auth status crashes no member, auth enable is refused, and status advises finishing the upgrade', async () => {
    await subject.upgradeOnly(subject.node(0));
    // Commands ask the first follower, which has to be the canary.
    await subject.world.makeLeader(subject.node(2));
    const pids = subject.world.cluster.etcdPids();
    expectExit(await subject.run('auth', 'status'), 0);
    expectExit(await subject.run('auth', 'enable', '--yes'), 6, 'etcd 3.4 and 3.5');
    const status = await subject.run('status');
    expectExit(status, 0);
    expect(status.stdout).toMatch(/an upgrade is unfinished.*\n +next: .* upgrade/);
    expect(subject.world.cluster.etcdPids()).toEqual(pids);
  });

  test('only the upgraded member gets the new name of a renamed option', () => {
    const configured = (variable: string) => subject.world.nodes.map((node) => node.confValue(variable));
    expect(configured('ETCD_BACKEND_BBOLT_FREELIST_TYPE')).toEqual(['map', undefined, undefined]);
    expect(configured('ETCD_EXPERIMENTAL_BACKEND_BBOLT_FREELIST_TYPE')).toEqual([undefined, 'map', 'map']);
  });

  test('the upgrade completes even if etcdctl auth status has crashed the members that still run 3.4', async () => {
    await subject.world.round(async () => {
      const env = {
        ...(await subject.world.cluster.etcdctlVariables()),
        ETCDCTL_ENDPOINTS: subject.node(0).clientURL,
      };
      await runProgram(etcdBinaries('3.5.37').etcdctl, ['auth', 'status'], { env });
      await waitFor(
        'both old members to crash',
        () =>
          [subject.node(1), subject.node(2)].every((each) =>
            each.read('agent', 'etcd.log')!.includes('panic'),
          ),
        60_000,
      );
      expect((await subject.run('status')).stdout.match(/^ +next: .*/m)?.[0]).toMatch(/ upgrade/);
      expectExit(await subject.upgrade('--yes'), 0);
    });
    await subject.expectVersions('3.5.37', '3.5.37', '3.5.37');
    expect(
      readdirSync(join(subject.world.cluster.stateDir, 'safety-snapshots')),
      'the snapshot from before the upgrade',
    ).toContainEqual(expect.stringMatching(/\.db$/));
    expect(readdirSync(subject.world.cluster.dir)).not.toContainEqual(expect.stringMatching(/\.db$/));
  });

  test('rolls back the first member if it fails to start with the new version', async () => {
    await subject.select(brokenArchive(subject.world.cluster.dir, '3.6.18'));
    await subject.world.round(async () =>
      expectExit(await subject.upgrade('--yes'), 3, /etcd\d failed after the change and was rolled back/),
    );
    await subject.expectVersions('3.5.37', '3.5.37', '3.5.37');
  });

  test('a working build of the same version upgrades members without an outage', async () => {
    await subject.select('3.6.18');
    await subject.world.roundWithoutOutage(async () => {
      await subject.upgradeOnly(subject.node(0));
      await subject.upgradeOnly(subject.node(1));
    });
    await subject.expectVersions('3.6.18', '3.6.18', '3.5.37');
  });

  test('if the last member on 3.5 is removed mid-upgrade, it rejoins running 3.6', async () => {
    const id = await subject.world.memberId(subject.node(2));
    await subject.world.round(() => changeMembers(subject.world.cluster, subject.node(0), 'remove', id), {
      repaired: [subject.node(2)],
      withinMs: 120_000,
    });
    await subject.expectVersions('3.6.18', '3.6.18', '3.6.18');
  });

  test('a rerun records the new version without restarting a member', async () => {
    const { cluster } = subject.world;
    const pids = cluster.etcdPids();
    expectExit(await subject.upgrade('--yes'), 0);
    expect(cluster.record()).toMatchObject({ etcdVersion: '3.6.18' });
    expect(cluster.etcdPids()).toEqual(pids);
  });
});

/** Passes the rehearsal on an empty data directory, but exits on a real member: it expects other WAL file names. */
function brokenArchive(parent: string, version: EtcdVersion): EtcdArchive {
  const directory = join(parent, 'broken');
  mkdirSync(directory);
  const { etcd, etcdctl, etcdutl } = etcdBinaries(version);
  const binary = readFileSync(etcd);
  const format = '%016x-%016x.wal';
  for (let at = binary.indexOf(format); at >= 0; at = binary.indexOf(format, at))
    binary.write('%016x_%016x.wal', at);
  writeFileSync(join(directory, 'etcd'), binary, { mode: 0o755 });
  copyFileSync(etcdctl, join(directory, 'etcdctl'));
  copyFileSync(etcdutl!, join(directory, 'etcdutl'));
  return createTar(join(parent, 'broken.tar.gz'), parent, 'broken');
}
