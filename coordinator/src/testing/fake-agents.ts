/** Fake agent connections and a temporary state directory for testing commands without a network. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createAuthority } from '@etcd-agent/pki';
import { type AgentMethods, Fault, type RpcParams, type RpcResult } from '@etcd-agent/protocol';
import { onTestFinished } from 'vitest';
import type { AgentConnections } from '../cluster/link/connect.js';
import { toNodeFailure } from '../cluster/link/dial-error.js';
import type { NodeLink } from '../cluster/link/dial-node.js';
import { saveNodeRecord } from '../cluster/link/node-records.js';
import type { Cluster } from '../cluster/record/open-cluster.js';
import { specDigests } from '../cluster/specs/specs.js';
import type { ClusterRecord } from '../store/state/records.js';
import { StateDir } from '../store/state/state-dir.js';
import { type NodeAddress, nodeAddressesOf } from '../store/topology/node-addresses.js';
import { parseTopology } from '../store/topology/read.js';
import { clusterRecordOf } from './bootstrap-scenarios.js';
import { threeNodeTopology } from './topologies.js';

type Handlers = {
  readonly [M in keyof AgentMethods & string]?: (
    params: RpcParams<AgentMethods, M>,
  ) => RpcResult<AgentMethods, M> | Promise<RpcResult<AgentMethods, M>>;
};

/** Creates a connection to a fake agent, which responds from `handlers` and rejects all other methods as unsupported. */
export function fakeLink(nodeAddress: NodeAddress, handlers: Handlers, generation = 3): NodeLink {
  return {
    nodeAddress,
    hello: {
      cluster: 'c1',
      node: nodeAddress.name,
      version: '0.7.0',
      now: '2026-01-02T00:00:00.000Z',
      generation,
    },
    certificate: '',
    certificateSha256: 'a'.repeat(64),
    clock: { offsetMs: 0, uncertainMs: 0 },
    async call(method, params) {
      const handler = handlers[method] as ((params: unknown) => never) | undefined;
      if (handler === undefined) throw new Fault('unknownMethod', method);
      return handler(params);
    },
    reconnections: () => 0,
    close() {},
  };
}

/** Builds a connection result in which `links` are reachable and the `down` nodes are not. */
export function fakeConnections(
  links: readonly NodeLink[],
  down: readonly NodeAddress[] = [],
): AgentConnections {
  return {
    links,
    failures: down.map((nodeAddress) => ({
      nodeAddress,
      failure: toNodeFailure(nodeAddress, new Error('connect ETIMEDOUT')),
    })),
  };
}

/**
 * Creates a fully bootstrapped three-node cluster with all agents at generation 3. It is removed when the test
 * finishes.
 */
export async function bootstrappedTestCluster(): Promise<{ cluster: Cluster; record: ClusterRecord }> {
  const dir = mkdtempSync(join(tmpdir(), 'coordinator-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  const { state, lock } = await StateDir.create(join(dir, 'state'), 'test');
  await lock.release();
  const { topology } = parseTopology(threeNodeTopology, 'c.yaml', () => '');
  const nodeAddresses = nodeAddressesOf(topology);
  await state.write(threeNodeTopology, 'cluster.yaml');
  const certificateSha256 = 'a'.repeat(64);
  const { certificate } = await createAuthority({
    subject: { CN: 'a node', names: [] },
    key: { algo: 'ecdsa', size: 256 },
    expiry: '24h',
    now: new Date(),
  });
  for (const { name } of nodeAddresses)
    await saveNodeRecord(state, {
      name,
      certificateSha256,
      certificate,
      enrolledAt: '2026-01-01T00:00:00.000Z',
    });
  const certificates = new Map(
    nodeAddresses.map(({ name }) => [name, { certificateSha256, publicKeySha256: certificateSha256 }]),
  );
  const base = clusterRecordOf(nodeAddresses, true);
  const record = { ...base, ...specDigests({ topology, nodeAddresses, record: base, certificates }) };
  await state.writeJson(record, 'bootstrap.json');
  return { cluster: { state, topology, nodeAddresses }, record };
}
