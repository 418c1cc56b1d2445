/** Fixed and random bootstrap scenarios, consisting of agent reports and the cluster record. */
import type { NodeObservation } from '@etcd-agent/protocol';
import * as fc from 'fast-check';
import type {
  BootstrapFacts,
  BootstrapNodeFacts,
} from '../operations/setup/bootstrap/plan/bootstrap-facts.js';
import type { ClusterRecord } from '../store/state/records.js';
import { expectedEtcdIds, type NodeAddress, nodeAddressesOf } from '../store/topology/node-addresses.js';
import { topologySchema } from '../store/topology/schema/schema.js';

export const ownIncarnationId = '5f6d3a55-6b6b-4f4e-9c0f-3a6b0b6f2d11';
export const otherIncarnationId = 'c0ffee00-6b6b-4f4e-9c0f-3a6b0b6f2d11';
const token = 'c1-0123456789abcdef';
const sha = 'a'.repeat(64);

/** Returns `count` nodes named n0, n1, ... with distinct addresses. */
export function nodeAddresses(count: number): NodeAddress[] {
  const nodes = Array.from({ length: count }, (_, index) => ({
    name: `n${index}`,
    address: `10.0.0.${10 + index}`,
  }));
  return nodeAddressesOf(topologySchema.parse({ name: 'c1', nodes }));
}

/** Builds the cluster record for `nodes` at generation 3. */
export function clusterRecordOf(nodes: readonly NodeAddress[], completed: boolean): ClusterRecord {
  return {
    bootstrapId: ownIncarnationId,
    token,
    ...expectedEtcdIds(nodes, token),
    etcdVersion: '3.5.16',
    generation: 3,
    specsSha256: sha,
    settingsSha256: sha,
    unwanted: [],
    replaces: [],
    previous: [],
    recordedAt: '2026-01-01T00:00:00.000Z',
    ...(completed ? { completedAt: '2026-01-01T00:01:00.000Z' } : {}),
  };
}

/** Builds the observed state of a healthy, running node in `record`, with overrides from `change`. */
export function observationOf(
  nodeAddress: NodeAddress,
  record: ClusterRecord,
  change: Partial<NodeObservation> = {},
): NodeObservation {
  const { memberId } = record.members.find(({ name }) => name === nodeAddress.name) ?? record.members[0]!;
  return {
    node: nodeAddress.name,
    observedAt: '2026-01-02T00:00:00.000Z',
    agent: { version: '0.1.0', pid: 1, startedAt: '2026-01-01T00:00:00.000Z', rssBytes: 1 },
    host: {
      hostname: nodeAddress.name,
      os: 'x',
      kernel: 'x',
      arch: 'x',
      cpus: 1,
      memoryBytes: 1,
      bootId: 'x',
    },
    spec: {
      kind: 'present',
      generation: record.generation,
      bootstrapId: record.bootstrapId,
      clusterId: record.clusterId,
      memberId,
    },
    service: { kind: 'active' },
    dataDir: {
      kind: 'ours',
      bootstrapId: record.bootstrapId,
      wal: { kind: 'present', clusterId: record.clusterId, memberId },
    },
    certificates: [
      {
        name: 'etcd',
        sha256: sha,
        notBefore: '2020-01-01T00:00:00.000Z',
        notAfter: '2036-01-01T00:00:00.000Z',
      },
      {
        name: 'peer',
        sha256: sha,
        notBefore: '2020-01-01T00:00:00.000Z',
        notAfter: '2036-01-01T00:00:00.000Z',
      },
    ],
    files: { kind: 'intact' },
    conf: { kind: 'present', initialClusterState: 'existing' },
    etcd: { kind: 'notAsked', why: 'x' },
    waiting: [],
    ...change,
  };
}

export function connectedNode(snapshot: NodeObservation, nodeAddress: NodeAddress): BootstrapNodeFacts {
  const generation = snapshot.spec.kind === 'present' ? snapshot.spec.generation : 0;
  return { nodeAddress, kind: 'linked', snapshot, generation };
}

/** A scenario in which every node is connected, running and healthy. */
export function healthyScenario(count: number, change: Partial<BootstrapFacts> = {}): BootstrapFacts {
  const all = nodeAddresses(count);
  const record = clusterRecordOf(all, true);
  return {
    nodes: all.map((nodeAddress) => connectedNode(observationOf(nodeAddress, record), nodeAddress)),
    record,
    reset: false,
    specsDiffer: false,
    settingsDiffer: false,
    quorumResponds: false,
    everStarted: [],
    toInstall: undefined,
    ...change,
  };
}

const dataDir = (record: ClusterRecord, memberId: string): fc.Arbitrary<NodeObservation['dataDir']> =>
  fc.oneof(
    fc.constant({ kind: 'missing' } as const),
    fc.constant({ kind: 'empty' } as const),
    fc.constant({ kind: 'foreign', why: 'it holds important.txt' } as const),
    fc.constant({
      kind: 'foreign',
      why: 'its WAL belongs to another',
      clusterId: 'ffffffffffffffff',
    } as const),
    fc.constant({ kind: 'unknown', why: 'no access (EACCES)' } as const),
    fc.record({
      kind: fc.constant('ours' as const),
      bootstrapId: fc.constantFrom(record.bootstrapId, record.bootstrapId, otherIncarnationId),
      wal: fc.constantFrom(
        { kind: 'none' } as const,
        { kind: 'present', clusterId: record.clusterId, memberId } as const,
        { kind: 'present', clusterId: record.clusterId, memberId } as const,
        { kind: 'unreadable', why: 'EIO' } as const,
      ),
    }),
  );

const serviceKinds = [
  'active',
  'active',
  'activating',
  'inactive',
  'failed',
  'restarting',
  'missing',
  'unknown',
] as const;

function node(nodeAddress: NodeAddress, record: ClusterRecord): fc.Arbitrary<BootstrapNodeFacts> {
  const healthyNode = observationOf(nodeAddress, record);
  const spec = healthyNode.spec.kind === 'present' ? healthyNode.spec : undefined;
  const snapshot = fc
    .record({
      spec: fc.oneof(
        fc.constant({ kind: 'none' } as const),
        fc.record({
          kind: fc.constant('present' as const),
          generation: fc.integer({ min: 1, max: 5 }),
          bootstrapId: fc.constantFrom(
            record.bootstrapId,
            record.bootstrapId,
            record.bootstrapId,
            otherIncarnationId,
          ),
          clusterId: fc.constant(record.clusterId),
          memberId: fc.constant(spec!.memberId),
        }),
      ),
      service: fc.constantFrom(...serviceKinds).map((kind) => ({ kind })),
      dataDir: dataDir(record, spec!.memberId),
      certificates: fc.subarray([...healthyNode.certificates]),
      files: fc.constantFrom({ kind: 'intact' } as const, { kind: 'lost', why: 'no keys' } as const),
    })
    .map((change) => connectedNode(observationOf(nodeAddress, record, change), nodeAddress));
  return fc.oneof(
    { weight: 4, arbitrary: snapshot },
    { weight: 2, arbitrary: fc.constant(connectedNode(healthyNode, nodeAddress)) },
    { weight: 1, arbitrary: fc.constant<BootstrapNodeFacts>({ nodeAddress, kind: 'toEnrol' }) },
  );
}

/** Randomly marks nodes as removed or reinstalled, which only happens after bootstrap completes. */
function withLaterChanges(record: ClusterRecord): fc.Arbitrary<ClusterRecord> {
  // Skip clusters with fewer than three members, because agents refuse to remove a member from them.
  if (record.completedAt === undefined || record.members.length < 3) return fc.constant(record);
  const some = fc.oneof(
    { weight: 3, arbitrary: fc.constant([]) },
    { weight: 1, arbitrary: fc.subarray([...record.members], { maxLength: 1 }) },
  );
  return fc.tuple(some, some).map(([unwanted, replaced]) => ({
    ...record,
    unwanted: unwanted.map(({ name }) => name),
    replaces: replaced.map(({ name, memberId }) => ({ node: name, memberId })),
  }));
}

/** Generates arbitrary bootstrap scenarios, including impossible ones. */
export const arbitraryScenario: fc.Arbitrary<BootstrapFacts> = fc
  .integer({ min: 1, max: 5 })
  .chain((count) => {
    const all = nodeAddresses(count);
    return fc
      .tuple(fc.boolean(), fc.constantFrom('same', 'same', 'same', 'other'), fc.boolean(), fc.boolean())
      .chain(([completed, members, specsDiffer, settingsDiffer]) => {
        const bare = clusterRecordOf(
          members === 'same' ? all : [...all.slice(1), ...nodeAddresses(count + 1).slice(count)],
          completed,
        );
        return fc.record({
          nodes: fc.tuple(...all.map((nodeAddress) => node(nodeAddress, bare))),
          record: fc.option(withLaterChanges(bare), { nil: undefined, freq: 4 }),
          reset: fc.boolean(),
          specsDiffer: fc.constant(specsDiffer),
          settingsDiffer: fc.constant(specsDiffer && settingsDiffer),
          quorumResponds: fc.boolean(),
          everStarted: fc.subarray(all.map(({ name }) => name)),
          toInstall: fc.option(fc.subarray(all.map(({ name }) => name)), { nil: undefined, freq: 3 }),
        });
      });
  });
