/** A cluster with http clients and peers, and the values of `plaintext` on its way to TLS. */

import { readFileSync } from 'node:fs';
import { expect } from 'vitest';
import { parse, stringify } from 'yaml';
import {
  type EtcdVersion,
  etcdctlTimeouts,
  freePorts,
  runProgram,
  type TestNode,
  waitFor,
} from '../../support/index.js';
import { HealingWorld } from './healing-world.js';

export const listenHttp = { listenClient: ['address'] };
export const advertiseHttp = { ...listenHttp, advertise: ['http'] };
export const allHttp = { ...advertiseHttp, peers: true };

/** A cluster of `count` nodes, of which three are bootstrapped with `allHttp`. */
export async function httpCluster(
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
    healing: { hang: '1m' },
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
    return ['apply', '-f', cluster.topologyFile, '--no-converge'];
  };
  return {
    world,
    topology,
    applyWords,
    endpoints: nodes.map(({ ports }, at) => `http://127.0.0.1:${httpPorts[at] ?? ports.client}`),
    apply: (plaintext: object | undefined, ...more: string[]) =>
      cluster.coordinator([...applyWords(topology(plaintext)), ...more], { timeoutMs: 300_000 }),
    /** Kills `apply` after its first restart. */
    async interruptApply(plaintext: object): Promise<void> {
      const running = cluster.startCoordinator([...applyWords(topology(plaintext)), '--yes']);
      const restarted = /Restart etcd\d: done/;
      running.onLine((line) => {
        if (restarted.test(line)) running.kill('SIGKILL');
      });
      expect((await running.ended).stderr).toMatch(restarted);
      await waitFor(
        'healthy members',
        async () => (await cluster.coordinator(['health'])).code === 0,
        60_000,
      );
    },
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
