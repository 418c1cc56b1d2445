/** A host that lacks its member's address may be a clone, so its agent starts nothing until the address is present. */
import { afterAll, expect, test } from 'vitest';
import {
  addLoopbackAddress,
  expectExit,
  type LoopbackAddress,
  sleep,
  testCluster,
  waitFor,
} from '../support/index.js';
import { needs } from '../tools/needs.js';
import { eventLines, latestEventSequence } from '../worlds/loopback/agent-record.js';
import { powerOff } from '../worlds/loopback/faults.js';

/** From the network benchmarking range: otherwise unused, and not classified as loopback. */
const address = '198.18.77.1';
/** A healthy node without peers starts its etcd within a second. */
const quietMs = 3_000;

let alias: LoopbackAddress | undefined;
afterAll(() => alias?.remove());

test.runIf(needs('root'))(
  "etcd is not started while the host lacks its member's address, and starts when it returns",
  async () => {
    alias = addLoopbackAddress(address);
    const cluster = await testCluster({ nodes: 1, address });
    const node = cluster.nodes[0]!;
    await cluster.prepare();
    expectExit(await cluster.bootstrap(), 0);

    await powerOff(node);
    alias.remove();
    node.configure({ listen: `127.0.0.1:${node.ports.agent}` });
    const mark = latestEventSequence(node);
    await node.startAgent();
    const waits = `waiting wrongAddress ${node.peerURL} `;
    await waitFor('the waiting event', () => eventLines(node, mark).some((line) => line.startsWith(waits)));
    await sleep(quietMs);
    expect(eventLines(node, mark).filter((line) => /^(decided|done) /.test(line))).toEqual([]);
    expect(node.etcdPids()).toEqual([]);

    alias.add();
    await waitFor('etcd to start', () => eventLines(node, mark).includes('done startEtcd startEtcd'));
    await waitFor('a healthy member', async () => (await cluster.coordinator(['health'])).code === 0);
    await cluster.close();
  },
);
