/** Tests the bootstrap planner with both typical and randomly generated situations. */
import type { NodeObservation } from '@etcd-agent/protocol';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  arbitraryScenario,
  clusterRecordOf,
  connectedNode,
  healthyScenario,
  nodeAddresses,
  observationOf,
  otherIncarnationId,
  ownIncarnationId,
} from '../../../../testing/bootstrap-scenarios.js';
import type { BootstrapFacts, BootstrapNodeFacts } from './bootstrap-facts.js';
import { type BootstrapStep, planBootstrap } from './plan.js';

const runs = { numRuns: 1_000 };

/** Returns the planned steps, or an empty list if the bootstrap is refused. */
function steps(situation: BootstrapFacts): readonly BootstrapStep[] {
  const plan = planBootstrap(situation);
  return plan.kind === 'steps' ? plan.steps : [];
}
function refusals(situation: BootstrapFacts): readonly string[] {
  const plan = planBootstrap(situation);
  return plan.kind === 'refuse' ? plan.refusals.map(({ node, what }) => `${node ?? ''} ${what}`) : [];
}
const kinds = (situation: BootstrapFacts) => steps(situation).map(({ kind }) => kind);
const nodesOf = (situation: BootstrapFacts, kind: BootstrapStep['kind']): readonly string[] =>
  steps(situation).flatMap((step) => (step.kind === kind && 'nodes' in step ? step.nodes : []));

const running = (node: BootstrapNodeFacts) =>
  node.kind === 'linked' && ['active', 'activating'].includes(node.snapshot.service.kind);
const hasWal = (node: BootstrapNodeFacts) =>
  node.kind === 'linked' &&
  node.snapshot.dataDir.kind === 'ours' &&
  node.snapshot.dataDir.wal.kind === 'present';

/** Nodes that are allowed to have no data: deliberately removed nodes, and reinstalled nodes waiting to rejoin. */
const allowedWithoutData = ({ record }: BootstrapFacts): readonly string[] => [
  ...(record?.unwanted ?? []),
  ...(record?.replaces ?? []).map(({ node }) => node),
];

describe('a bootstrap plan for any situation', () => {
  it('either refuses, with a next step for each reason, or ends with verification', async () => {
    await fc.assert(
      fc.property(arbitraryScenario, (situation) => {
        const plan = planBootstrap(situation);
        if (plan.kind === 'refuse') {
          expect(plan.refusals.length).toBeGreaterThan(0);
          for (const { what, next } of plan.refusals) expect([what, next]).not.toContain('');
        } else {
          expect(plan.steps.at(-1)?.kind).toBe('verify');
          expect(plan).not.toHaveProperty('refusals');
        }
      }),
      runs,
    );
  });

  it('is deterministic and serializable as JSON', async () => {
    await fc.assert(
      fc.property(arbitraryScenario, (situation) => {
        const plan = planBootstrap(situation);
        expect(planBootstrap(structuredClone(situation))).toEqual(plan);
        expect(JSON.parse(JSON.stringify(plan))).toEqual(plan);
      }),
      { numRuns: 300 },
    );
  });

  it('refuses if any node has a foreign data directory', async () => {
    await fc.assert(
      fc.property(arbitraryScenario, (situation) => {
        const foreign = situation.nodes.some(
          (node) => node.kind === 'linked' && node.snapshot.dataDir.kind === 'foreign',
        );
        if (foreign) expect(planBootstrap(situation).kind).toBe('refuse');
      }),
      runs,
    );
  });

  it('never starts a member of a bootstrapped cluster without its data', async () => {
    await fc.assert(
      fc.property(arbitraryScenario, (situation) => {
        if (situation.record?.completedAt === undefined) return;
        const lost = situation.nodes.filter(
          (node) => node.kind === 'linked' && !hasWal(node) && !running(node),
        );
        for (const { nodeAddress } of lost)
          expect(nodesOf(situation, 'start')).not.toContain(nodeAddress.name);
        if (lost.some(({ nodeAddress }) => !allowedWithoutData(situation).includes(nodeAddress.name)))
          expect(planBootstrap(situation).kind).toBe('refuse');
      }),
      runs,
    );
  });

  it('never starts a member without its data if its peers report that it has started before', async () => {
    await fc.assert(
      fc.property(arbitraryScenario, (situation) => {
        if (situation.record === undefined || situation.reset) return;
        for (const node of situation.nodes) {
          const served = situation.everStarted.includes(node.nodeAddress.name);
          if (node.kind !== 'linked' || !served || hasWal(node) || running(node)) continue;
          expect(nodesOf(situation, 'start')).not.toContain(node.nodeAddress.name);
          if (!allowedWithoutData(situation).includes(node.nodeAddress.name))
            expect(planBootstrap(situation).kind).toBe('refuse');
        }
      }),
      runs,
    );
  });

  it('never resets a bootstrapped cluster', async () => {
    await fc.assert(
      fc.property(arbitraryScenario, (situation) => {
        if (situation.record?.completedAt !== undefined && situation.reset)
          expect(planBootstrap(situation).kind).toBe('refuse');
      }),
      runs,
    );
  });

  it('moves data directories aside only with --reset, and only those created by the bootstrap that is being reset', async () => {
    await fc.assert(
      fc.property(arbitraryScenario, (situation) => {
        for (const step of steps(situation)) {
          if (step.kind !== 'quarantine') continue;
          expect(situation.reset).toBe(true);
          expect(step.bootstrapId).toBe(situation.record?.bootstrapId);
          for (const node of situation.nodes) {
            if (node.kind === 'linked' && node.snapshot.dataDir.kind === 'ours')
              expect(node.snapshot.dataDir.bootstrapId).toBe(situation.record?.bootstrapId);
          }
        }
      }),
      runs,
    );
  });

  it('orders its steps from enrollment to verification, and saves the cluster record before configuring the nodes', async () => {
    const order: BootstrapStep['kind'][] = [
      'enrol',
      'quarantine',
      'install',
      'preflight',
      'certify',
      'configure',
      'start',
      'verify',
    ];
    await fc.assert(
      fc.property(arbitraryScenario, (situation) => {
        const found = kinds(situation);
        // Nodes that already have a spec receive the current identities first. The others are configured after the
        // checks.
        const first = found.indexOf('configure');
        const checks = found.findIndex((kind) => kind === 'preflight' || kind === 'certify');
        const early = checks === -1 || first < checks ? first : -1;
        const ranks = found
          .filter((kind, index) => kind !== 'record' && index !== early)
          .map((kind) => order.indexOf(kind));
        expect(ranks).toEqual([...new Set(ranks)].sort((a, b) => a - b));
        if (found.includes('record'))
          expect(found.indexOf('record')).toBeLessThan(found.indexOf('configure'));
      }),
      runs,
    );
  });

  it('creates a cluster record for a new cluster, and runs preflight checks on every node if it starts any member', async () => {
    await fc.assert(
      fc.property(arbitraryScenario, (situation) => {
        const found = kinds(situation);
        if ((situation.record === undefined || situation.reset) && found.length > 0)
          expect(found).toContain('record');
        const removed = situation.reset ? [] : (situation.record?.unwanted ?? []);
        if (found.includes('start'))
          expect(nodesOf(situation, 'preflight')).toEqual(
            situation.nodes
              .map(({ nodeAddress }) => nodeAddress.name)
              .filter((name) => !removed.includes(name)),
          );
      }),
      runs,
    );
  });

  it('never starts etcd on a node where it is running, except in a new bootstrap', async () => {
    await fc.assert(
      fc.property(arbitraryScenario, (situation) => {
        if (situation.record === undefined || situation.reset) return;
        for (const node of situation.nodes.filter(running))
          expect(nodesOf(situation, 'start')).not.toContain(node.nodeAddress.name);
      }),
      runs,
    );
  });

  it('generates a new cluster token only for a new cluster or with --reset', async () => {
    await fc.assert(
      fc.property(arbitraryScenario, (situation) => {
        const hasNewToken = steps(situation).some((step) => step.kind === 'record' && step.what === 'new');
        if (hasNewToken) expect(situation.record === undefined || situation.reset).toBe(true);
      }),
      runs,
    );
  });

  it('refuses if a node has a newer configuration than the coordinator or belongs to another bootstrap', async () => {
    await fc.assert(
      fc.property(arbitraryScenario, (situation) => {
        const { record } = situation;
        if (record === undefined || situation.reset) return;
        const hasConflict = situation.nodes.some(
          (node) =>
            node.kind === 'linked' &&
            (node.generation > record.generation ||
              (node.snapshot.spec.kind === 'present' &&
                node.snapshot.spec.bootstrapId !== record.bootstrapId &&
                node.snapshot.spec.generation >= record.generation)),
        );
        if (hasConflict) expect(planBootstrap(situation).kind).toBe('refuse');
      }),
      runs,
    );
  });
});

describe('a node that an operator removed', () => {
  it('is never enrolled, issued certificates, started or verified, and its missing data does not block the bootstrap', async () => {
    await fc.assert(
      fc.property(arbitraryScenario, (situation) => {
        for (const name of situation.record?.unwanted ?? []) {
          for (const kind of ['enrol', 'certify', 'start', 'verify'] as const)
            expect(nodesOf(situation, kind)).not.toContain(name);
          const data = refusals(situation).filter((line) =>
            line.startsWith(`${name} previously ran as a member`),
          );
          expect(data).toEqual([]);
        }
      }),
      runs,
    );
  });

  it('does not block configuring and verifying the other nodes if its host is gone', () => {
    const record = { ...clusterRecordOf(nodeAddresses(3), true), unwanted: ['n2'] };
    const nodes = healthyScenario(3).nodes.map(
      (node): BootstrapNodeFacts =>
        node.nodeAddress.name === 'n2' ? { nodeAddress: node.nodeAddress, kind: 'absent' } : node,
    );
    const situation = healthyScenario(3, { nodes, record, specsDiffer: true });
    expect(kinds(situation)).toEqual(['record', 'configure', 'verify']);
    expect(nodesOf(situation, 'configure')).toEqual(['n0', 'n1']);
    expect(nodesOf(situation, 'verify')).toEqual(['n0', 'n1']);
  });
});

describe('a reinstalled host', () => {
  const all = nodeAddresses(3);
  const fresh: Partial<NodeObservation> = {
    spec: { kind: 'none' },
    service: { kind: 'inactive' },
    certificates: [],
    dataDir: { kind: 'unknown', why: 'no spec' },
  };
  const record = clusterRecordOf(all, true);
  const situation = (change: Partial<BootstrapFacts>): BootstrapFacts => ({
    ...healthyScenario(3),
    nodes: all.map((nodeAddress, index) =>
      connectedNode(observationOf(nodeAddress, record, index === 1 ? fresh : {}), nodeAddress),
    ),
    ...change,
  });

  it('is refused with advice to run token --replace if no replacement is recorded', () => {
    const plan = planBootstrap(situation({}));
    expect(plan.kind === 'refuse' && plan.refusals[0]?.next).toMatch(
      /^if it still has its data: coordinator apply .*\nif .* --package .*\nwithout ssh: coordinator token n1 --replace, /,
    );
  });

  it('gets preflight checks, certificates and configuration if it replaces a member, and starting etcd is left to its agent', () => {
    const replaces = [{ node: 'n1', memberId: record.members[1]!.memberId }];
    const replaced = situation({ record: { ...record, replaces }, specsDiffer: true });
    expect(kinds(replaced)).toEqual(['record', 'configure', 'preflight', 'certify', 'configure', 'verify']);
    expect(nodesOf(replaced, 'certify')).toEqual(['n1']);
    expect(nodesOf(replaced, 'verify')).toEqual(['n0', 'n1', 'n2']);
  });
});

it('bootstrap is refused as unnecessary if one node of a running cluster has lost its data, because its agent repairs it', () => {
  const all = nodeAddresses(3);
  const record = clusterRecordOf(all, true);
  const gone: Partial<NodeObservation> = {
    service: { kind: 'conditionFailed' },
    dataDir: { kind: 'missing' },
  };
  const nodes = all.map((nodeAddress, index) =>
    connectedNode(observationOf(nodeAddress, record, index === 2 ? gone : {}), nodeAddress),
  );
  const plan = planBootstrap(healthyScenario(3, { nodes }));
  expect(plan.kind === 'refuse' && plan.refusals.map(({ next }) => next)).toEqual([
    expect.stringMatching(/no bootstrap is needed.*coordinator explain n2$/),
  ]);
});

it('bootstrap is refused with advice to run the recover command if a majority of a bootstrapped cluster has lost its data', () => {
  const all = nodeAddresses(3);
  const record = clusterRecordOf(all, true);
  const gone: Partial<NodeObservation> = {
    service: { kind: 'conditionFailed' },
    dataDir: { kind: 'missing' },
  };
  const nodes = all.map((nodeAddress, index) =>
    connectedNode(observationOf(nodeAddress, record, index > 0 ? gone : {}), nodeAddress),
  );
  const plan = planBootstrap(healthyScenario(3, { nodes }));
  expect(plan.kind === 'refuse' && plan.refusals.map(({ next }) => next)).toEqual([
    expect.stringContaining('coordinator recover --dry-run'),
    expect.stringContaining('coordinator recover --dry-run'),
  ]);
});

describe('the bootstrap plan', () => {
  const three = nodeAddresses(3);
  const unfinished = clusterRecordOf(three, false);
  const fresh: Partial<NodeObservation> = {
    spec: { kind: 'none' },
    service: { kind: 'inactive' },
    certificates: [],
    dataDir: { kind: 'unknown', why: 'no spec' },
  };
  const situation = (
    nodes: readonly BootstrapNodeFacts[],
    change: Partial<BootstrapFacts>,
  ): BootstrapFacts => ({
    ...healthyScenario(3),
    nodes,
    ...change,
  });

  it('runs every step in order for new hosts with join tokens', () => {
    const nodes = three.map((nodeAddress): BootstrapNodeFacts => ({ nodeAddress, kind: 'toEnrol' }));
    expect(kinds(situation(nodes, { record: undefined }))).toEqual([
      'enrol',
      'preflight',
      'certify',
      'record',
      'configure',
      'start',
      'verify',
    ]);
  });

  it('only verifies a healthy bootstrapped cluster', () => {
    for (const count of [1, 3, 5]) expect(kinds(healthyScenario(count))).toEqual(['verify']);
  });

  it.each<[string, Partial<NodeObservation>]>([
    ['whose agent has lost a key', { files: { kind: 'lost', why: 'this node has no keys' } }],
    [
      'whose certificate has expired',
      {
        certificates: ['etcd', 'peer'].map((name) => ({
          name,
          sha256: 'a'.repeat(64),
          notBefore: '2020-01-01T00:00:00.000Z',
          notAfter: name === 'peer' ? '2026-01-01T23:59:59.000Z' : '2036-01-01T00:00:00.000Z',
        })),
      },
    ],
    ['that has no peer certificate', { certificates: [] }],
  ])('issues certificates, without restarting etcd, to a running node %s', (_what, change) => {
    const nodes = three.map((nodeAddress, index) =>
      connectedNode(
        observationOf(nodeAddress, clusterRecordOf(three, true), index === 1 ? change : {}),
        nodeAddress,
      ),
    );
    const resumed = situation(nodes, {});
    expect(kinds(resumed)).toEqual(['certify', 'verify']);
    expect(nodesOf(resumed, 'certify')).toEqual(['n1']);
  });

  it('only verifies the cluster if nodes have damaged certificate files, because their agents can rewrite them', () => {
    const damaged: Partial<NodeObservation> = { files: { kind: 'damaged', which: ['/etc/etcd/etcd.pem'] } };
    const nodes = three.map((nodeAddress) =>
      connectedNode(observationOf(nodeAddress, clusterRecordOf(three, true), damaged), nodeAddress),
    );
    expect(kinds(situation(nodes, {}))).toEqual(['verify']);
  });

  it('starts only the stopped member of a bootstrapped cluster', () => {
    const nodes = three.map((nodeAddress, index) =>
      connectedNode(
        observationOf(
          nodeAddress,
          clusterRecordOf(three, true),
          index === 1 ? { service: { kind: 'inactive' } } : {},
        ),
        nodeAddress,
      ),
    );
    const resumed = situation(nodes, {});
    expect(kinds(resumed)).toEqual(['preflight', 'certify', 'start', 'verify']);
    expect(nodesOf(resumed, 'start')).toEqual(['n1']);
  });

  it('resumes an interrupted bootstrap and configures only the nodes that have not received their configuration', () => {
    const nodes = three.map((nodeAddress, index) =>
      connectedNode(
        observationOf(nodeAddress, unfinished, {
          ...fresh,
          ...(index === 0
            ? { spec: observationOf(nodeAddress, unfinished).spec, dataDir: { kind: 'missing' } }
            : {}),
        }),
        nodeAddress,
      ),
    );
    const resumed = situation(nodes, { record: unfinished });
    expect(kinds(resumed)).toEqual(['preflight', 'certify', 'configure', 'start', 'verify']);
    expect(nodesOf(resumed, 'configure')).toEqual(['n1', 'n2']);
  });

  it('refuses and names a node that another coordinator bootstrapped', () => {
    const record = { ...clusterRecordOf(three, false), bootstrapId: otherIncarnationId };
    const nodes = three.map((nodeAddress, index) =>
      connectedNode(observationOf(nodeAddress, record, index === 2 ? {} : fresh), nodeAddress),
    );
    expect(refusals(situation(nodes, { record: undefined }))).toEqual([
      'n2 is already configured (generation 3) by a bootstrap that is not recorded in this state directory',
    ]);
  });

  it('refuses if the members in the topology differ from the record', () => {
    const record = clusterRecordOf(nodeAddresses(4).slice(1), false);
    const [only, ...more] = refusals(healthyScenario(3, { record }));
    expect(more).toEqual([]);
    expect(only).toContain('members or peer URLs in the topology differ');
  });

  it('quarantines the data and starts over when an unfinished bootstrap is reset', () => {
    const nodes = three.map((nodeAddress) =>
      connectedNode(
        observationOf(nodeAddress, unfinished, { service: { kind: 'failed' }, conf: { kind: 'missing' } }),
        nodeAddress,
      ),
    );
    const hasNewToken = situation(nodes, { record: unfinished, reset: true });
    expect(kinds(hasNewToken)).toEqual([
      'quarantine',
      'preflight',
      'certify',
      'record',
      'configure',
      'start',
      'verify',
    ]);
    expect(steps(hasNewToken)[0]).toEqual({
      kind: 'quarantine',
      nodes: ['n0', 'n1', 'n2'],
      bootstrapId: ownIncarnationId,
    });
  });

  it('refuses to reset a bootstrapped cluster and explains the consequence', () => {
    expect(refusals(healthyScenario(3, { reset: true }))[0]).toContain('would destroy a live cluster');
  });
});
