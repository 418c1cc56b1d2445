/**
 * Runs the routes that replace the data against every protection of the review, and counts the bytes on the
 * coordinator's link. The keys imitate the applications; hosts/patroni-restore runs real Patroni.
 */

import { mkdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { TestContext } from 'vitest';
import { beforeAll, describe, expect, test } from 'vitest';
import { pasteCommand } from '../support/advice.js';
import { CoordinatorLink } from '../support/coordinator-link.js';
import { rotatingEtcdVersion } from '../support/etcd-binaries.js';
import { expectExit } from '../support/expectations.js';
import { interruptAt } from '../support/interruption.js';
import { mockSsh } from '../support/mock-ssh.js';
import { killProcessesUsingDir } from '../support/process-table.js';
import type { TestCluster } from '../support/test-cluster.js';
import { clusterForTest } from '../support/test-cluster.js';
import { waitFor } from '../support/wait.js';
import { needs } from '../tools/needs.js';
import {
  etcdctl,
  valuesWithPrefix,
  waitForRecoveryWindows,
  waitMs,
  writeBallast,
} from '../worlds/history/archived-cluster.js';
import type { BucketWorld } from '../worlds/history/bucket-world.js';
import { bucketWorld } from '../worlds/history/bucket-world.js';
import { base64, EtcdGatewayClient } from '../worlds/history/gateway.js';
import { etcdCredentials } from '../worlds/loopback/etcd-access.js';
import { loseAddresses, wipeDataDir } from '../worlds/loopback/faults.js';

const confirmed = ['--yes', '--confirm', 'test'];
const ballastBytes = 5_000_000;
const controlBytesMax = 3_000_000;

let world: BucketWorld;
let cluster: TestCluster;
let link: CoordinatorLink;
let env: Record<string, string>;

const get = async (key: string) => (await valuesWithPrefix(cluster, key)).join();

/** Returns the revision. */
async function writeApplicationKeys(primary: string, on = cluster, config = '{"ttl":30}'): Promise<number> {
  const gateway = new EtcdGatewayClient(on.node('etcd0').clientURL, await etcdCredentials(on));
  const { ID } = await gateway.call('lease/grant', { TTL: 3600 });
  const values = [
    ['/lock', primary, ID],
    ['/registry/namespaces/default', 'k8s'],
    ['/service/db/initialize', '7312345678901234567'],
    ['/service/db/config', config],
    ['/service/db/leader', primary, ID],
    ['/service/db/members/pg1', '{"api_url":"","conn_url":""}', ID],
    ['/stolon/cluster/db/clusterdata', '{"formatVersion":1,"keepers":{}}'],
  ];
  const success = values.map(([key, value, lease]) => ({
    request_put: { key: base64(key), value: base64(value), lease },
  }));
  const { header } = await gateway.call('kv/txn', { success }).finally(() => gateway.close());
  return Number(header.revision);
}

/** Returns the output, and the bytes on the link until the cluster served. */
async function run(args: readonly string[]) {
  const before = link.bytes;
  let served: number | undefined;
  const running = cluster.startCoordinator(args, { env, timeoutMs: 2 * waitMs });
  running.onLine((line) => {
    if (line.includes('Resume the agents')) served ??= link.bytes;
  });
  const outcome = await running.ended;
  expectExit(outcome, 0);
  return { ...outcome, linkBytes: (served ?? link.bytes) - before };
}

/** Presses Ctrl-C while etcd is stopped, and follows the advice. Returns the output of both commands. */
async function interruptAndResume(args: readonly string[], title: string, variables = {}): Promise<string> {
  const options = { env: variables, timeoutMs: 2 * waitMs };
  const outcome = await interruptAt(cluster, [...args, ...confirmed], 'Stop etcd', 'SIGINT', options);
  const message = new RegExp(
    `\ninterrupted; the cluster is down, and ${title} has not finished\nnext: (.*)\n$`,
  );
  expectExit(outcome, 130, message);
  const resumed = await pasteCommand(message.exec(outcome.stderr)![1]!);
  expectExit(resumed, 0);
  const { problems } = JSON.parse((await cluster.coordinator(['status', '-o', 'json'])).stdout);
  expect(problems.filter(({ id }: { id: string }) => id.endsWith('Unfinished'))).toEqual([]);
  return outcome.stderr + resumed.stderr;
}

async function takeScheduledSnapshot(): Promise<void> {
  const upload = async () => (await cluster.coordinator(['snapshot', 'upload'])).code === 0;
  await waitFor('a snapshot', upload, waitMs, 1_000);
}

interface Route {
  readonly name: string;
  /** The copies of the database that may cross the link. */
  readonly copies: number;
  /** Starts with pg1 as the primary. Returns the command that brings that state back. */
  arrange(revision: number): Promise<string[]>;
  check?(stderr: string): Promise<void> | void;
}

/** An undo needs the restore before it. */
const routes: Route[] = [
  {
    name: 'restore --until',
    copies: 0,
    async arrange(revision) {
      await waitForRecoveryWindows(cluster, await writeApplicationKeys('pg2'));
      return ['restore', '--until', String(revision)];
    },
  },
  {
    name: 'restore latest',
    copies: 0,
    async arrange() {
      await waitForRecoveryWindows(cluster);
      await takeScheduledSnapshot();
      await writeApplicationKeys('pg2');
      await etcdctl(cluster, 'del', '/registry/namespaces/default');
      const keys = await run(['data', 'restore', '/registry/', '--from', 'latest', '--yes']);
      expect(keys.linkBytes).toBeLessThan(controlBytesMax);
      expect(await get('/registry/')).toBe('k8s');
      return ['restore', 'latest'];
    },
  },
  { name: 'restore undo', copies: 0, arrange: async () => ['restore', 'undo'] },
  {
    name: 'restore FILE',
    copies: 1,
    async arrange() {
      const file = join(cluster.dir, 'saved.db');
      await cluster.must(['snapshot', 'save', file]);
      await writeApplicationKeys('pg2');
      return ['restore', file];
    },
  },
  {
    name: 'recover',
    copies: 0,
    async arrange() {
      await wipeDataDir(cluster.node('etcd1'), 'killed');
      const isLost = async () => (await cluster.coordinator(['recover', '--dry-run'])).code === 0;
      await waitFor('the loss of quorum', isLost, waitMs, 1_000);
      return ['recover'];
    },
    check(stderr) {
      const [, file = ''] = /saved a snapshot of etcd0 .*: (\S+survivors\S+)/.exec(stderr) ?? [];
      expect(statSync(file).size).toBeGreaterThan(ballastBytes);
    },
  },
  {
    name: 'rebuild',
    copies: 2,
    async arrange() {
      await world.waitForBase();
      await takeScheduledSnapshot();
      await world.putAndUpload('in the log');
      await Promise.all(cluster.nodes.map(({ dir }) => killProcessesUsingDir(dir)));
      for (const node of cluster.nodes) {
        rmSync(node.dir, { recursive: true, maxRetries: 5 });
        mkdirSync(node.dir);
        node.configure({});
      }
      await cluster.startAgents();
      // A proxy for a client port would look like a running etcd.
      link.close();
      const otherPorts = [
        Number(new URL(world.front.endpoint).port),
        ...cluster.nodes.map(({ ports }) => ports.agent),
      ];
      link = await CoordinatorLink.start({ dir: cluster.dir, nodes: [] }, { otherPorts });
      const hosts = cluster.nodes.flatMap(({ name }) => ['--host', `${name}=${name}`]);
      return [
        'rebuild',
        '--recovery-file',
        world.recoveryFile,
        '--credentials-file',
        join(cluster.dir, 'state.ini'),
        ...hosts,
      ];
    },
    check: async () => expect(await get('/key')).toBe('in the log'),
  },
];

/** The routes share the review, so the gate runs only two. */
const gateRoutes = ['restore FILE', 'recover'];

/** `plan` is the output before the first change. */
const protections: Record<string, (output: { plan: string; all: string }) => Promise<void> | void> = {
  locks: ({ plan }) =>
    expect(plan).toMatch(/leased keys that .*:\s+\/lock\n|a lock may return to an earlier holder/),
  async Patroni({ all }) {
    expect(all).toContain('patronictl resume db');
    expect(await get('/service/db/')).toBe('{"ttl":30,"pause":true},7312345678901234567');
  },
  Stolon: ({ plan }) => expect(plan).toContain("Stolon's /stolon/cluster/db/clusterdata names the primary"),
  Kubernetes: ({ plan }) => expect(plan).toContain('stop kube-controller-manager'),
};

describe.runIf(needs('s3'))('the routes that replace the data', () => {
  beforeAll(async () => {
    world = await bucketWorld({ nodes: 2, version: rotatingEtcdVersion('3.5.30', '3.6.18') });
    cluster = world.cluster;
    await world.bootstrap({ continuous: true });
    await waitForRecoveryWindows(cluster);
    link = await CoordinatorLink.start(cluster);
    env = { ...mockSsh(cluster), ...link.env };
    await writeBallast(cluster, ballastBytes);
    return () => Promise.all([link.close(), world.close()]);
  });

  for (const route of routes)
    test(`${route.name} protects the applications, and keeps the data on the hosts`, {
      tags: gateRoutes.includes(route.name) ? [] : 'extended',
    }, async () => {
      const sizes = (await etcdctl(cluster, 'endpoint', 'status')).map(
        ({ Status }: { Status: { dbSize: number } }) => Status.dbSize,
      );
      const args = await route.arrange(await writeApplicationKeys('pg1'));
      const exact = await run([...args, '--exact', '--dry-run']);
      expect(exact.stdout).toMatch(/its keys are restored exactly|restore Patroni's keys unchanged/);
      expect(exact.stderr).not.toContain("Edit Patroni's keys");

      const { stderr, linkBytes } = await run([...args, ...confirmed]);
      const output = { plan: stderr.slice(0, stderr.indexOf('Pause the agents')), all: stderr };
      for (const check of Object.values(protections)) await check(output);
      expect(await get('/lock')).toBe(route.name === 'restore undo' ? 'pg2' : 'pg1');
      expect(linkBytes).toBeGreaterThan(route.copies * ballastBytes);
      expect(linkBytes).toBeLessThan(route.copies * Math.max(...sizes) + controlBytesMax);
      await route.check?.(stderr);
    });

  test("a survivor's snapshot whose download was postponed outlasts a restore and its undo", {
    tags: 'extended',
  }, async () => {
    const file = join(cluster.dir, 'before-recovery.db');
    await cluster.must(['snapshot', 'save', file]);
    const args = await routes.find(({ name }) => name === 'recover')!.arrange(0);
    const options = { env, timeoutMs: 2 * waitMs };
    const invitation = 'The cluster is serving again';
    const recovered = await interruptAt(cluster, [...args, ...confirmed], invitation, 'SIGINT', options);
    expectExit(recovered, 3, 'the snapshot of etcd0 was not downloaded');
    for (const restore of [file, 'undo']) {
      await run(['restore', restore, ...confirmed]);
      expect((await cluster.coordinator(['status'])).stdout).toMatch(
        /on etcd0; recover --resume has yet to download/,
      );
    }
    const { stderr } = await run(['recover', '--resume']);
    await routes.find(({ name }) => name === 'recover')!.check?.(stderr);
    expect((await cluster.coordinator(['status'])).stdout).not.toContain('has yet to download');
  });

  test('an interrupted rebuild says that the cluster is down, and its advice finishes it', {
    tags: 'extended',
  }, async () => {
    const route = routes.find(({ name }) => name === 'rebuild')!;
    await route.check?.(await interruptAndResume(await route.arrange(0), 'a rebuild', env));
  });

  const pausedConfig = '{"ttl":30,"pause":true}';
  const losslessRoutes: Record<string, (context: TestContext) => Promise<void>> = {
    async migrate(context) {
      const source = await clusterForTest(context, { nodes: 1, name: 'source', version: '3.5.30' });
      await source.prepare();
      await source.must(['bootstrap', '--yes']);
      await writeApplicationKeys('pg1', source, pausedConfig);
      await writeApplicationKeys('pg2');
      const args = ['migrate', '--replace', '--force', '--settle', '1s', ...confirmed];
      const outcome = await cluster.coordinator(args, {
        env: await source.etcdctlVariables(),
        timeoutMs: waitMs,
      });
      expectExit(outcome, 0, '/service/db/ uses the target', 'stop kube-controller-manager');
    },
    async 'an address change'(context) {
      await writeApplicationKeys('pg1');
      const stderr = await interruptAndResume(await loseAddresses(cluster, context), 'an address change');
      expect(stderr).not.toMatch(/Download|sending through this host/);
    },
  };

  test.for(Object.entries(losslessRoutes))(
    "%s loses no write, and leaves Patroni's keys unchanged",
    { tags: 'extended' },
    async ([, act], context) => {
      await act(context);
      expect(await get('/service/db/leader')).toBe('pg1');
      expect(await get('/service/db/config')).toBe(
        act === losslessRoutes.migrate ? pausedConfig : '{"ttl":30}',
      );
    },
  );
});
