/**
 * Cipher suites, alternative spellings of settings and `member move-leader` on one cluster with RSA keys. The default
 * is etcd 3.4, which uses TLS 1.2 for every connection.
 */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { expectExit, rotatingEtcdVersion, runProgram, type TestNode, waitFor } from '../support/index.js';
import { wipeDataDir } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';

const aes128 = 'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256';
const aes256 = 'TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384';
const ecdsa = 'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256';
const opensslNames = { [aes128]: 'ECDHE-RSA-AES128-GCM-SHA256', [aes256]: 'ECDHE-RSA-AES256-GCM-SHA384' };
const version = rotatingEtcdVersion('3.4.23', '3.7.5', '3.3.25', '3.6.18');

describe(`etcd ${version}`, () => {
  let world: HealingWorld;
  let plain: string;
  const topology = (settings: string) => plain.replace(/^etcd: .*$/m, `etcd: { ${settings} }`);
  const suites = (...names: string[]) =>
    `heartbeatInterval: 100ms, electionTimeout: 1s, autoCompactionMode: periodic, autoCompactionRetention: 7d, quotaBackendBytes: 1Gi, options: { cipher-suites: [${names.join(', ')}] }`;
  const run = (...args: string[]) => world.cluster.coordinator(args);
  const state = () => [world.cluster.etcdPids(), world.nodes.map((node) => node.read('etc', 'etcd.conf'))];

  function apply(settings: string, ...flags: string[]) {
    world.cluster.writeTopology(topology(settings));
    return run('apply', '-f', world.cluster.topologyFile, '--no-converge', '--yes', ...flags);
  }

  /** Returns the suites that OpenSSL can negotiate on each client and peer port. */
  async function negotiable(nodes: readonly TestNode[] = world.nodes): Promise<string[]> {
    const found: string[] = [];
    for (const port of nodes.flatMap(({ ports }) => [ports.client, ports.peer])) {
      const accepted: string[] = [];
      for (const [name, cipher] of Object.entries(opensslNames)) {
        const args = ['s_client', '-connect', `127.0.0.1:${port}`, '-tls1_2', '-cipher', cipher];
        if ((await runProgram('openssl', args)).stdout.includes(`Cipher is ${cipher}`)) accepted.push(name);
      }
      found.push(accepted.join());
    }
    return [...new Set(found)];
  }

  beforeAll(async () => {
    world = await HealingWorld.start({
      healing: { hang: '1m' },
      version,
      arrange(cluster) {
        plain = readFileSync(cluster.topologyFile, 'utf8').replace('ecdsa, size: 256', 'rsa, size: 2048');
        cluster.writeTopology(topology(suites(aes128)));
      },
    });
    return () => world.close();
  });

  test('members enforce the cipher suites after bootstrap', async () => {
    expect(await negotiable()).toEqual([aes128]);
  });

  test('apply treats equivalent spellings of a value as unchanged', async () => {
    const before = state();
    const same = `heartbeatInterval: 100, electionTimeout: 1000, autoCompactionMode: periodic, autoCompactionRetention: 168, quotaBackendBytes: 1024 MiB, options: { ETCD_CIPHER_SUITES: ${aes128} }`;
    expectExit(await apply(same, '--dry-run', '--exit-code'), 0);
    expectExit(await apply(same), 0);
    expect(state()).toEqual(before);
  });

  test('apply refuses suites for another key type, or with no overlap with the running members', async () => {
    const before = state();
    expectExit(await apply(suites(ecdsa)), 2);
    expectExit(await apply(suites(ecdsa, aes256)), 6);
    expect(state()).toEqual(before);
  });

  test('a repair keeps the suites', async () => {
    const [victim] = await world.followers();
    await world.round(() => wipeDataDir(victim!, 'killed'), { repaired: [victim!] });
    expect(await negotiable()).toEqual([aes128]);
  });

  test('a snapshot can be verified, and a restore keeps the suites', async () => {
    const file = join(world.cluster.dir, 'backup.db');
    expectExit(await run('snapshot', 'save', file, '--verify'), 0);
    expectExit(await run('restore', file, '--yes', '--confirm', world.cluster.name), 0);
    await world.waitUntilHealthy(60_000);
    expect(await negotiable()).toEqual([aes128]);
  });

  test('apply changes the suites without an outage', async () => {
    await world.roundWithoutOutage(async () => {
      expectExit(await apply(suites(aes128, aes256)), 0);
      expectExit(await apply(suites(ecdsa, aes256)), 0);
    });
    expect(await negotiable()).toEqual([aes256]);
  });

  test('member move-leader transfers leadership with authentication enabled, and records it', async () => {
    expectExit(await run('auth', 'enable', '--yes'), 0);
    const move = async (node: TestNode, ...flags: string[]) => {
      const { code, stdout } = await run('member', 'move-leader', node.name, '-o', 'json', ...flags);
      return code === 0 ? (JSON.parse(stdout) as { outcome: string }).outcome : code;
    };
    // An election on a busy machine can move the leader at any time, so repeat the sequence until it is undisturbed.
    await waitFor(
      'a dry run, a transfer and a repeated transfer',
      async () => {
        const [node] = (await world.followers()) as [TestNode];
        const outcomes = [await move(node, '--dry-run'), await move(node), await move(node)];
        return outcomes.join() === 'planned,done,nothingToDo' && (await world.leader()) === node;
      },
      120_000,
    );
    const { stdout } = await run('audit', 'list', '--action', 'member move-leader', '-o', 'json');
    expect(JSON.parse(stdout).operations).toContainEqual(expect.objectContaining({ outcome: 'ok' }));
  });
});
