/** Uploads through an HTTP proxy, from nodes that join after the bootstrap. */
import { appendFileSync, existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { isRunning, waitFor } from '../support/index.js';
import { startConnectProxy } from '../support/s3-fault-proxy.js';
import { needs } from '../tools/needs.js';
import { waitMs, workerPid } from '../worlds/history/archived-cluster.js';
import { bucketWorld } from '../worlds/history/bucket-world.js';

test.runIf(needs('s3'))(
  'with an S3 proxy, added and reinstalled nodes receive the credentials, and repairs proceed while the bucket hangs',
  async (context) => {
    const proxy = await startConnectProxy({ auth: 'user:proxy-password' });
    context.onTestFinished(() => proxy.stop());
    const { cluster, front, recoveryFile, writeTopology, close } = await bucketWorld();
    context.onTestFinished(async () => void (await close()));
    for (const name of ['s3.ini', 'state.ini'])
      appendFileSync(join(cluster.dir, name), 'proxy_auth = user:proxy-password\n');
    writeTopology(false);
    const topology = readFileSync(cluster.topologyFile, 'utf8').replace(
      '"s3":{',
      `$&"proxy":"${proxy.url}",`,
    );
    cluster.writeTopology(topology);
    await cluster.prepare(2);
    await cluster.must(['backup', 'init', '--recovery-file', recoveryFile]);
    await cluster.must(['bootstrap', '--yes']);
    const added = cluster.nodes[2]!;
    cluster.writeTopology(topology);
    await cluster.must(['apply', '-f', cluster.topologyFile, '--yes']);
    await cluster.installTokens([added.name]);
    await added.startAgent();
    await cluster.must(['bootstrap', '--yes'], { timeoutMs: waitMs });
    expect(existsSync(join(added.stateDir, 'keys', 's3.json'))).toBe(true);

    await added.terminateAgent();
    await added.killEtcd();
    for (const path of [added.stateDir, added.dataDir, added.runDir]) rmSync(path, { recursive: true });
    await added.installJoinToken((await cluster.must(['token', added.name, '--replace'])).stdout);
    await added.startAgent();
    await cluster.must(['bootstrap', '--yes'], { timeoutMs: waitMs });
    proxy.requests.length = 0;
    await waitFor(
      'an upload',
      async () => (await cluster.coordinator(['snapshot', 'upload', '--from', added.name])).code === 0,
      waitMs,
      1_000,
    );
    expect(proxy.requests).not.toEqual([]);

    front.fault = 'hang';
    const command = cluster.startCoordinator(['snapshot', 'upload', '--from', added.name]);
    const worker = await waitFor('the worker', () => workerPid(added, 'upload'), waitMs);
    await added.killEtcd();
    await waitFor(
      'etcd to serve again',
      async () => (await cluster.etcdctl(['get', 'key'], [added])).code === 0,
      waitMs,
    );
    expect(isRunning(worker)).toBe(true);
    await added.terminateAgent();
    await waitFor('the orphaned worker to exit', () => !isRunning(worker));
    await command.ended;
  },
);
