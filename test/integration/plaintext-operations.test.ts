/** Rollbacks and maintenance commands on a cluster with http clients and peers. */

import { cpSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { defaultEtcdVersion, expectExit, type TestNode, waitFor } from '../support/index.js';
import { needs } from '../tools/needs.js';
import { wipeDataDir } from '../worlds/loopback/faults.js';
import { advertiseHttp, allHttp, httpCluster } from '../worlds/loopback/http-cluster.js';
import { installBinaries } from '../worlds/loopback/upgrades.js';

test('an interrupted switch of the peer URLs to https is rolled back by applying the previous topology file', async ({
  onTestFinished,
}) => {
  const { world, apply, interruptApply, listed } = await httpCluster(defaultEtcdVersion, 'separate');
  onTestFinished(() => world.close());
  await world.roundWithoutOutage(async () => {
    await interruptApply(advertiseHttp);
    expect((await listed('peerURLs'))?.join()).toContain('https:');
    expectExit(await apply(allHttp, '--yes'), 0);
  });
  expect((await waitFor('the peer URLs', () => listed('peerURLs'))).join()).not.toContain('https:');
});

test('a member that cannot start with https peer URLs returns to http', async ({ onTestFinished }) => {
  const { world, apply } = await httpCluster(defaultEtcdVersion, 'separate', 3, (node) => {
    const etcdBinary = join(node.dir, 'etcd');
    const script = `#!/bin/sh\ncase "$ETCD_LISTEN_PEER_URLS" in ${node.peerURL.replace('http:', 'https:')}) export ETCD_MAX_WALS=invalid;; esac\nexec ${node.etcd} "$@"\n`;
    writeFileSync(etcdBinary, script, { mode: 0o755 });
    for (const tool of ['etcdctl', 'etcdutl'])
      symlinkSync(join(dirname(node.etcd), tool), join(node.dir, tool));
    node.configure({ etcdBinary });
  });
  onTestFinished(() => world.close());
  await world.roundWithoutOutage(async () =>
    expectExit(await apply(advertiseHttp, '--yes'), 3, 'failed after the change and was rolled back'),
  );
  expectExit(await apply(allHttp, '--dry-run', '--exit-code'), 0);
});

if (needs('etcd 3.4.23', 'etcd 3.5.30'))
  test('maintenance commands work while clients and peers use http', async ({ onTestFinished }) => {
    const { world, topology, applyWords, endpoints, listed, putOverHttp } = await httpCluster(
      '3.4.23',
      'separate',
      4,
      (node) => installBinaries(node, '3.4.23'),
    );
    onTestFinished(() => world.close());
    const { cluster, nodes } = world;
    const [first, second, third, fourth] = nodes as [TestNode, TestNode, TestNode, TestNode];
    const run = (...words: string[]) => cluster.must(words, { timeoutMs: 300_000 });
    const expectHttp = async () => {
      await world.waitUntilHealthy(120_000);
      expect(await listed('clientURLs')).toEqual(endpoints.toSorted());
      for (const endpoint of endpoints) expect(await putOverHttp(endpoint)).toBe(0);
    };
    const stale = join(cluster.dir, 'stale');
    cpSync(cluster.stateDir, stale, { recursive: true });

    const shared = topology(allHttp).replace(/(peers: true\n) +clientPort: \d+\n/g, '$1');
    expectExit(await cluster.coordinator([...applyWords(shared), '--yes']), 6, '3.4.23');

    await run(...applyWords(topology(allHttp, 4)), '--yes');
    await cluster.installTokens([fourth.name]);
    await fourth.startAgent();
    expectExit(await cluster.bootstrap(), 0, /plaintext/);
    await expectHttp();

    const refreshed = await cluster.must(['state', 'refresh', '--dry-run'], { stateDir: stale });
    expect(refreshed.stdout).toContain(`"clientPort":${new URL(endpoints[3]!).port}`);

    await world.round(async () => void (await run('member', 'replace', second.name, '--yes')), {
      repaired: [second],
    });
    await run('certs', 'renew');
    await run('certs', 'client', 'patroni', '--for', 'patroni', '--out', join(cluster.dir, 'patroni'));

    const snapshot = join(cluster.dir, 'snapshot.db');
    await run('snapshot', 'save', snapshot);
    await run('restore', snapshot, '--yes', '--confirm', cluster.name);

    for (const node of nodes) installBinaries(node, '3.5.30');
    await run('upgrade', '--yes', '--snapshot', join(cluster.dir, 'upgrade.db'));

    await Promise.all([first, second, third].map((node) => node.terminateAgent()));
    for (const node of [first, second, third]) await wipeDataDir(node, 'killed');
    await cluster.startAgents();
    await run('recover', '--yes', '--confirm', cluster.name);
    await expectHttp();
  });
