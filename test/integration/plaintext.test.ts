/** A cluster with http clients and peers is fully managed, and `apply` hardens it step by step while clients write. */
import { cpSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import {
  defaultEtcdVersion,
  type EtcdVersion,
  etcdBinaries,
  etcdctlTimeouts,
  expectExit,
  freePorts,
  rotatingEtcd,
  runProgram,
  type TestNode,
  waitFor,
} from '../support/index.js';
import { wipe } from '../worlds/loopback/faults.js';
import { HealingWorld } from '../worlds/loopback/healing-world.js';
import { HttpWriter } from '../worlds/loopback/http-writer.js';

const listening = { listenClient: ['address'] };
const advertising = { ...listening, advertise: ['http'] };
const allHttp = { ...advertising, peers: true };

/** A cluster of `count` nodes, of which three are bootstrapped with `allHttp`. */
async function httpCluster(
  version: EtcdVersion,
  ports: 'shared' | 'separate',
  count = 3,
  arrange?: (node: TestNode) => void,
) {
  const httpPorts = ports === 'shared' ? [] : await freePorts(count);
  let base = '';
  const topology = (plaintext: object | undefined, nodes = 3) => {
    const document = parse(base);
    document.nodes = document.nodes.slice(0, nodes);
    if (ports === 'shared') document.etcd.plaintext = plaintext;
    else
      for (const [at, node] of document.nodes.entries())
        node.plaintext = plaintext && { ...plaintext, clientPort: httpPorts[at] };
    return stringify(document, { aliasDuplicateObjects: false });
  };
  const world = await HealingWorld.start({
    version,
    nodes: count,
    arrange(cluster) {
      base = readFileSync(cluster.topologyFile, 'utf8');
      cluster.writeTopology(topology(allHttp));
      for (const node of cluster.nodes) {
        node.peerScheme = 'http';
        arrange?.(node);
      }
    },
    initialNodes: 3,
  });
  const { cluster, nodes } = world;
  const applyWords = (text: string) => {
    cluster.writeTopology(text);
    return ['apply', '-f', cluster.topologyFile];
  };
  return {
    world,
    topology,
    applyWords,
    endpoints: nodes.map(({ ports }, at) => `http://127.0.0.1:${httpPorts[at] ?? ports.client}`),
    apply: (plaintext: object | undefined, ...more: string[]) =>
      cluster.coordinator([...applyWords(topology(plaintext)), ...more], { timeoutMs: 300_000 }),
    /** Returns the exit code of a gRPC write without TLS. */
    putOverHttp: async (endpoint: string, timeouts: object = etcdctlTimeouts) =>
      (
        await runProgram(cluster.binaries.etcdctl, ['--endpoints', endpoint, 'put', 'a', 'b'], {
          env: { ...timeouts },
        })
      ).code,
    listed: async (field: 'clientURLs' | 'peerURLs') =>
      (await world.list())?.flatMap((member) => member[field]).sort(),
    hardening: async (): Promise<string[]> => {
      const { hardening = [] } = JSON.parse((await cluster.coordinator(['status', '-o', 'json'])).stdout);
      return hardening.map(({ id }: { id: string }) => id);
    },
  };
}

const version = rotatingEtcd('3.5.30', '3.4.23', '3.7.5');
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
    await world.round(() => wipe(victim, 'killed'), { repaired: [victim] });
    expect(await subject.listed('clientURLs')).toEqual(subject.endpoints.toSorted());
    for (const endpoint of subject.endpoints) expect(await subject.putOverHttp(endpoint)).toBe(0);
    expect(await subject.hardening()).toEqual([
      'etcd.plaintext.peers',
      'etcd.plaintext.advertise',
      'etcd.plaintext',
    ]);
  });

  test('an interrupted switch of the peer URLs to https is rolled back by applying the previous topology file', async () => {
    await world.roundWithoutOutage(async () => {
      await interruptApply(advertising);
      expect((await subject.listed('peerURLs'))?.join()).toContain('https:');
      expectExit(await subject.apply(allHttp, '--yes'), 0);
    });
  });

  test('apply switches the peer URLs to https even if it is killed and rerun, and the members then advertise https client URLs', async () => {
    await world.roundWithoutOutage(async () => {
      expectExit(await subject.apply(advertising, '--yes'), 0);
      expect(await subject.listed('clientURLs')).toEqual(subject.endpoints.toSorted());
      await interruptApply(listening);
      expectExit(await subject.apply(listening, '--yes'), 0);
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
    expectExit(await subject.apply(listening, '--yes'), 0, /warning: .*http:\/\/127/);
    expect(await subject.putOverHttp(subject.endpoints[0]!)).toBe(0);
    // Only the agents and etcd itself are connected now.
    for (const node of world.nodes) world.admin(node).close();
    expectExit(await subject.apply(undefined, '--dry-run'), 0);
  });

  async function interruptApply(plaintext: object): Promise<void> {
    const running = world.cluster.startCoordinator([
      ...subject.applyWords(subject.topology(plaintext)),
      '--yes',
    ]);
    await waitFor('the first restart', () => /Restart etcd\d: done/.test(running.stderr()), 120_000, 5);
    running.kill('SIGKILL');
    await running.ended;
    await waitFor(
      'healthy members',
      async () => (await world.cluster.coordinator(['health'])).code === 0,
      60_000,
    );
  }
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
  await world.roundWithoutOutage(async () => expect((await apply(advertising, '--yes')).code).not.toBe(0));
  expectExit(await apply(allHttp, '--dry-run', '--exit-code'), 0);
});

test('maintenance commands work while clients and peers use http', async ({ onTestFinished }) => {
  const { world, topology, applyWords, endpoints, listed, putOverHttp } = await httpCluster(
    '3.4.23',
    'separate',
    4,
    (node) => {
      install(node, '3.4.23');
      node.configure({ etcdBinary: join(node.dir, 'etcd') });
    },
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

  for (const node of nodes) install(node, '3.5.30');
  await run('upgrade', '--yes', '--snapshot', join(cluster.dir, 'upgrade.db'));

  await Promise.all([first, second, third].map((node) => node.terminateAgent()));
  for (const node of [first, second, third]) await wipe(node, 'killed');
  await cluster.startAgents();
  await run('recover', '--yes', '--confirm', cluster.name);
  await expectHttp();
});

/** Replaces the node's etcd programs, as a package manager would. */
function install(node: TestNode, version: EtcdVersion): void {
  for (const tool of ['etcd', 'etcdctl'] as const) {
    rmSync(join(node.dir, tool), { force: true });
    symlinkSync(etcdBinaries(version)[tool], join(node.dir, tool));
  }
}
