/** A cluster with http clients and peers is fully managed, and `apply` hardens it step by step while clients write. */

import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { expectExit, rotatingEtcdVersion, type TestNode } from '../support/index.js';
import { wipeDataDir } from '../worlds/loopback/faults.js';
import type { HealingWorld } from '../worlds/loopback/healing-world.js';
import { advertiseHttp, httpCluster, listenHttp } from '../worlds/loopback/http-cluster.js';
import { HttpWriter } from '../worlds/loopback/http-writer.js';

const version = rotatingEtcdVersion('3.5.30', '3.4.23', '3.7.5');
// Only etcd 3.5 and later serve http and https on the same port.
const ports = version >= '3.5' ? 'shared' : 'separate';

describe(`etcd ${version}, ${ports} ports`, () => {
  let subject: Awaited<ReturnType<typeof httpCluster>>;
  let world: HealingWorld;
  let writer: HttpWriter;

  beforeAll(async () => {
    subject = await httpCluster(version, ports);
    ({ world } = subject);
    writer = new HttpWriter(subject.endpoints, 'http/');
  });
  afterAll(async () => {
    await writer?.stop();
    await world?.close();
  });

  test('a wiped member is repaired over http peer URLs', async () => {
    const [victim] = (await world.followers()) as [TestNode];
    await world.round(() => wipeDataDir(victim, 'killed'), { repaired: [victim] });
    expect(await subject.listed('clientURLs')).toEqual(subject.endpoints.toSorted());
    for (const endpoint of subject.endpoints) expect(await subject.putOverHttp(endpoint)).toBe(0);
    expect(await subject.hardening()).toEqual([
      'etcd.plaintext.peers',
      'etcd.plaintext.advertise',
      'etcd.plaintext',
    ]);
  });

  test('apply switches the peer URLs to https even if it is killed and rerun, and the members then advertise https client URLs', async () => {
    await world.roundWithoutOutage(async () => {
      await subject.interruptApply(advertiseHttp);
      expectExit(await subject.apply(advertiseHttp, '--yes'), 0);
      expect(await subject.listed('clientURLs')).toEqual(subject.endpoints.toSorted());
      expectExit(await subject.apply(listenHttp, '--yes'), 0);
      for (const node of world.nodes) node.peerScheme = 'https';
    });
    expect(await subject.listed('clientURLs')).toEqual(world.nodes.map(({ clientURL }) => clientURL).sort());
    expect(await subject.hardening()).toEqual(['etcd.plaintext']);
  });

  test('apply refuses to close the http port while clients are connected to it, then closes it without losing a write', async () => {
    await writer.waitForWrites();
    // On a shared port, this test's own https connections are counted too, and their number varies.
    const users = new RegExp(
      `etcd\\d: .*127\\.0\\.0\\.1.* has ${ports === 'shared' ? '\\d+' : 1} connection`,
    );
    const pids = world.cluster.etcdPids();
    expectExit(await subject.apply(undefined, '--yes'), 6, users);
    const forced = await subject.apply(undefined, '--converge', '--dry-run', '--disconnect-clients');
    expectExit(forced, 0, users);
    expect(world.cluster.etcdPids()).toEqual(pids);

    const written = await writer.stop();
    const override = ports === 'shared' ? ['--disconnect-clients'] : [];
    await world.roundWithoutOutage(async () =>
      expectExit(await subject.apply(undefined, '--yes', ...override), 0),
    );
    await world.expectWritesKept(written);
    expect(await subject.putOverHttp(subject.endpoints[0]!, { ETCDCTL_COMMAND_TIMEOUT: '1s' })).not.toBe(0);
    for (const node of world.nodes) expect(node.confValue('ETCD_LISTEN_CLIENT_URLS')).toBe(node.clientURL);
    expect(await subject.hardening()).toEqual([]);
  });

  test('plaintext can be enabled again, with a warning', async () => {
    expectExit(await subject.apply(listenHttp, '--yes'), 0, /warning: .*http:\/\/127/);
    expect(await subject.putOverHttp(subject.endpoints[0]!)).toBe(0);
    // Only the agents and etcd itself are connected now.
    for (const node of world.nodes) world.admin(node).close();
    expectExit(await subject.apply(undefined, '--dry-run'), 0);
  });
});
