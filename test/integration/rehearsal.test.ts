/** Settings are tested on a temporary etcd and against the real host before any member receives them. */

import { once } from 'node:events';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { etcdBinaries } from '../support/etcd-binaries.js';
import { expectExit, type TestCluster, type TestNode, testCluster, waitFor } from '../support/index.js';
import { freePorts } from '../support/ports.js';
import { processesUsingDir } from '../support/process-table.js';
import { rotatingVersion } from '../support/rotation.js';
import { needs } from '../tools/needs.js';

const isAvailable = needs('etcd 3.6.18');
const otherVersion = rotatingVersion(['3.3.25', '3.4.23', '3.5.37', '3.7.5'] as const);

let cluster: TestCluster;
let node: TestNode;
let original: string;

beforeAll(async () => {
  cluster = await testCluster({ version: '3.6.18', nodes: 1 });
  node = cluster.node('etcd0');
  original = readFileSync(cluster.topologyFile, 'utf8');
  await cluster.prepare();
  return () => cluster.close();
});

function apply(settings: string, flag = '--yes') {
  cluster.writeTopology(original.replace('electionTimeout: 1000', `electionTimeout: 1000, ${settings}`));
  return cluster.coordinator(['apply', '-f', cluster.topologyFile, '--no-converge', flag]);
}

async function useBinary(etcdBinary: string): Promise<void> {
  await node.terminateAgent();
  node.configure({ etcdBinary });
  await node.startAgent();
}

const temporaryProcesses = () => processesUsingDir(node.runDir).map(({ command }) => command);
const leftovers = () => [
  ...temporaryProcesses(),
  ...readdirSync(node.runDir).filter((name) => name.includes('rehearsal')),
];
const metricsAt = (port: number) => `options: { ETCD_LISTEN_METRICS_URLS: "http://127.0.0.1:${port}" }`;

describe.runIf(isAvailable)('bootstrap', () => {
  test.each([
    ['options: { ETCD_LOG_LEVEL: verbose }', /etcd0: etcd 3.6.18 exited: .*verbose/],
    ['options: { ETCD_MAX_TXN_OPS: 0 }', /etcd0: .*grant the lock.*: .*too many operations/],
    ['quotaBackendBytes: 8192', /etcd0: .*write a key: .*database space exceeded/],
    ['maxRequestBytes: 32', /etcd0: maxRequestBytes 32/],
    [
      'options: { ETCD_LISTEN_METRICS_URLS: "http://metrics.invalid:2381" }',
      /etcd0: cannot listen on .*expected http/,
    ],
  ])('refuses %s before a member starts', async (settings, reason) => {
    expectExit(await apply(settings), 0);
    expectExit(await cluster.bootstrap(), 6, reason);
    expect(cluster.record()).toBeUndefined();
    expect(leftovers()).toEqual([]);
  });

  test('refuses invalid settings in a dry run too', async () => {
    expectExit(await apply('quotaBackendBytes: 8192'), 0);
    expectExit(await cluster.bootstrap('--dry-run'), 6, 'database space exceeded');
  });

  test.runIf(needs(`etcd ${otherVersion}`))(
    `tests valid settings on a temporary instance of etcd ${otherVersion}, and leaves nothing behind`,
    async () => {
      await useBinary(etcdBinaries(otherVersion).etcd);
      expectExit(
        await apply(`quotaBackendBytes: 0, maxRequestBytes: 32768, ${metricsAt((await freePorts(1))[0]!)}`),
        0,
      );
      const outcome = await cluster.bootstrap('--dry-run');
      expectExit(outcome, 0, 'Test the etcd settings on etcd0: done');
      expect(outcome.stderr).not.toContain('not tested in advance');
      expect(leftovers()).toEqual([]);
    },
  );

  test.each(['coordinator', 'agent'])(
    'leaves nothing behind if the %s is killed while settings are tested on a temporary etcd',
    async (victim) => {
      const hanging = join(node.dir, 'hanging-etcd');
      writeFileSync(hanging, `#!/bin/sh\n[ $# = 0 ] && exec sleep 600\nexec ${node.etcd} "$@"\n`, {
        mode: 0o755,
      });
      await useBinary(hanging);
      const running = cluster.startCoordinator(['bootstrap', '--dry-run']);
      await waitFor('the throwaway etcd', () => temporaryProcesses().includes('sleep 600'), 60_000);
      if (victim === 'agent') await node.terminateAgent();
      else running.kill('SIGKILL');
      await running.ended;
      await waitFor('the exit of etcd', () => !temporaryProcesses().includes('sleep 600'), 30_000);
      if (victim === 'agent') await node.startAgent();
      await waitFor('the cleanup', () => leftovers().length === 0, 30_000);
    },
  );
});

describe.runIf(isAvailable)('apply on a running member', () => {
  let metrics: string;

  beforeAll(async () => {
    await useBinary(node.etcd);
    metrics = metricsAt((await freePorts(1))[0]!);
    expectExit(await apply(metrics), 0);
    expectExit(await cluster.bootstrap(), 0);
  });

  test('accepts the ports that the member already uses, and tests the settings on a temporary etcd without disturbing the member', async () => {
    const before = [node.etcdPid(), node.read('etc', 'etcd.conf')];
    expectExit(
      await apply(`snapshotCount: 5000, ${metrics}`, '--dry-run'),
      0,
      'Test the etcd settings on etcd0: done',
    );
    expect([node.etcdPid(), node.read('etc', 'etcd.conf')]).toEqual(before);
  });

  test("refuses a port that another program or the member's client listener uses", async ({
    onTestFinished,
  }) => {
    const [port] = await freePorts(1);
    const server = createServer().listen(port, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    expectExit(await apply(metricsAt(port!)), 6, 'in use by another program');
    expectExit(await apply(metricsAt(node.ports.client)), 6, 'uses the same port');
  });

  test.each([
    ['listenClient: [192.0.2.1]', 'the address is not on this host'],
    ['options: { ETCD_MAX_LEARNERS: 0 }', 'learner'],
    ['options: { ETCD_FEATURE_GATES: AllAlpha=true }', 'InitialCorruptCheck'],
    ['options: { ETCD_MAX_TXN_OPS: many }', 'ETCD_MAX_TXN_OPS: invalid value "many"'],
    ['options: { ETCD_NO_SUCH: 1 }', 'ETCD_NO_SUCH: flag provided but not defined'],
    ['quotaBackendBytes: 1000000', 'minimum quota'],
  ])('refuses the unusable setting %s with the reason, and changes nothing', async (settings, reason) => {
    expectExit(await apply(settings), 6, reason, 'nothing was changed');
  });
});
