/** Tests the bootstrap planner with both typical and randomly generated situations. */
import type { NodeObservation } from '@etcd-agent/protocol';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  anySituation,
  healthy,
  linked,
  nodeAddresses,
  otherBootstrap,
  ourBootstrap,
  recordOf,
  snapshotOf,
} from '../../../testing/situations.js';
import { type BootstrapStep, planBootstrap } from './plan.js';
import type { NodeSituation, Situation } from './situation.js';

const runs = { numRuns: 1_000 };

/** Returns the planned steps, or an empty list if the bootstrap is refused. */
function steps(situation: Situation): readonly BootstrapStep[] {
  const plan = planBootstrap(situation);
  return plan.kind === 'steps' ? plan.steps : [];
}
function refusals(situation: Situation): readonly string[] {
  const plan = planBootstrap(situation);
  return plan.kind === 'refuse' ? plan.refusals.map(({ node, what }) => `${node ?? ''} ${what}`) : [];
}
const kinds = (situation: Situation) => steps(situation).map(({ kind }) => kind);
const nodesOf = (situation: Situation, kind: BootstrapStep['kind']): readonly string[] =>
  steps(situation).flatMap((step) => (step.kind === kind && 'nodes' in step ? step.nodes : []));

const running = (node: NodeSituation) =>
  node.kind === 'linked' && ['active', 'activating'].includes(node.snapshot.service.kind);
const hasWal = (node: NodeSituation) =>
  node.kind === 'linked' &&
  node.snapshot.dataDir.kind === 'ours' &&
  node.snapshot.dataDir.wal.kind === 'present';

/** Nodes that are allowed to have no data: deliberately removed nodes, and reinstalled nodes waiting to rejoin. */
const excused = ({ record }: Situation): readonly string[] => [
  ...(record?.unwanted ?? []),
  ...(record?.replaces ?? []).map(({ node }) => node),
];

describe('a bootstrap, whatever it finds', () => {
  it('either refuses with reasons and a next step for each, or has steps that end in a proof', () => {
    fc.assert(
      fc.property(anySituation, (situation) => {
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

  it('is the same for the same situation, and plain JSON', () => {
    fc.assert(
      fc.property(anySituation, (situation) => {
        const plan = planBootstrap(situation);
        expect(planBootstrap(structuredClone(situation))).toEqual(plan);
        // JSON drops undefined values, such as the `node` of a cluster-wide refusal.
        expect(JSON.parse(JSON.stringify(plan))).toEqual(JSON.parse(JSON.stringify(structuredClone(plan))));
      }),
      { numRuns: 300 },
    );
  });

  it('refuses a data dir that is not its own, on whichever node', () => {
    fc.assert(
      fc.property(anySituation, (situation) => {
        const foreign = situation.nodes.some(
          (node) => node.kind === 'linked' && node.snapshot.dataDir.kind === 'foreign',
        );
        if (foreign) expect(planBootstrap(situation).kind).toBe('refuse');
      }),
      runs,
    );
  });

  it('never starts empty what was a member of a finished cluster', () => {
    fc.assert(
      fc.property(anySituation, (situation) => {
        if (situation.record?.completedAt === undefined) return;
        const lost = situation.nodes.filter(
          (node) => node.kind === 'linked' && !hasWal(node) && !running(node),
        );
        for (const { nodeAddress } of lost)
          expect(nodesOf(situation, 'start')).not.toContain(nodeAddress.name);
        if (lost.some(({ nodeAddress }) => !excused(situation).includes(nodeAddress.name)))
          expect(planBootstrap(situation).kind).toBe('refuse');
      }),
      runs,
    );
  });

  it('never starts empty what the running members know as started', () => {
    fc.assert(
      fc.property(anySituation, (situation) => {
        if (situation.record === undefined || situation.reset) return;
        for (const node of situation.nodes) {
          const served = situation.everStarted.includes(node.nodeAddress.name);
          if (node.kind !== 'linked' || !served || hasWal(node) || running(node)) continue;
          expect(nodesOf(situation, 'start')).not.toContain(node.nodeAddress.name);
          if (!excused(situation).includes(node.nodeAddress.name))
            expect(planBootstrap(situation).kind).toBe('refuse');
        }
      }),
      runs,
    );
  });

  it('never resets a finished cluster', () => {
    fc.assert(
      fc.property(anySituation, (situation) => {
        if (situation.record?.completedAt !== undefined && situation.reset)
          expect(planBootstrap(situation).kind).toBe('refuse');
      }),
      runs,
    );
  });

  it('moves data aside only for a reset, and only that of the recorded bootstrap', () => {
    fc.assert(
      fc.property(anySituation, (situation) => {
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

  it('enrols, moves aside, installs, checks, certifies, configures, starts and verifies in this order, and records before it configures', () => {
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
    fc.assert(
      fc.property(anySituation, (situation) => {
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

  it('has a record before it configures or starts, and checks every node before it starts any', () => {
    fc.assert(
      fc.property(anySituation, (situation) => {
        const found = kinds(situation);
        if ((situation.record === undefined || situation.reset) && found.length > 0)
          expect(found).toContain('record');
        const unwanted = situation.reset ? [] : (situation.record?.unwanted ?? []);
        if (found.includes('start'))
          expect(nodesOf(situation, 'preflight')).toEqual(
            situation.nodes
              .map(({ nodeAddress }) => nodeAddress.name)
              .filter((name) => !unwanted.includes(name)),
          );
      }),
      runs,
    );
  });

  it('never starts a second etcd where one runs, but for a bootstrap that begins anew', () => {
    fc.assert(
      fc.property(anySituation, (situation) => {
        if (situation.record === undefined || situation.reset) return;
        for (const node of situation.nodes.filter(running))
          expect(nodesOf(situation, 'start')).not.toContain(node.nodeAddress.name);
      }),
      runs,
    );
  });

  it('takes a new token only where there is no record or the old one was given up', () => {
    fc.assert(
      fc.property(anySituation, (situation) => {
        const anew = steps(situation).some((step) => step.kind === 'record' && step.what === 'new');
        if (anew) expect(situation.record === undefined || situation.reset).toBe(true);
      }),
      runs,
    );
  });

  it('starts nothing on a node that knows a newer generation or another bootstrap', () => {
    fc.assert(
      fc.property(anySituation, (situation) => {
        const { record } = situation;
        if (record === undefined || situation.reset) return;
        const stranger = situation.nodes.some(
          (node) =>
            node.kind === 'linked' &&
            (node.generation > record.generation ||
              (node.snapshot.spec.kind === 'present' &&
                node.snapshot.spec.bootstrapId !== record.bootstrapId &&
                node.snapshot.spec.generation >= record.generation)),
        );
        if (stranger) expect(planBootstrap(situation).kind).toBe('refuse');
      }),
      runs,
    );
  });
});

describe('a node that was removed on purpose', () => {
  it('is never enrolled, certified, started or waited for, and what it has lost stops nobody', () => {
    fc.assert(
      fc.property(anySituation, (situation) => {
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

  it('and whose host is gone leaves the others to be started and verified', () => {
    const record = { ...recordOf(nodeAddresses(3), true), unwanted: ['n2'] };
    const nodes = healthy(3).nodes.map(
      (node): NodeSituation =>
        node.nodeAddress.name === 'n2' ? { nodeAddress: node.nodeAddress, kind: 'absent' } : node,
    );
    const situation = healthy(3, { nodes, record, specsDiffer: true });
    expect(kinds(situation)).toEqual(['record', 'configure', 'verify']);
    expect(nodesOf(situation, 'configure')).toEqual(['n0', 'n1']);
    expect(nodesOf(situation, 'verify')).toEqual(['n0', 'n1']);
  });
});

describe('a host that was reinstalled', () => {
  const all = nodeAddresses(3);
  const fresh: Partial<NodeObservation> = {
    spec: { kind: 'none' },
    service: { kind: 'inactive' },
    certificates: [],
    dataDir: { kind: 'unknown', why: 'no spec' },
  };
  const record = recordOf(all, true);
  const situation = (change: Partial<Situation>): Situation => ({
    ...healthy(3),
    nodes: all.map((nodeAddress, index) =>
      linked(snapshotOf(nodeAddress, record, index === 1 ? fresh : {}), nodeAddress),
    ),
    ...change,
  });

  it('is refused without a word of its member, and the way back is named', () => {
    const plan = planBootstrap(situation({}));
    expect(plan.kind === 'refuse' && plan.refusals[0]?.next).toMatch(
      /^if .*: coordinator token n1 --replace, /,
    );
  });

  it('and is to take its place is checked, certified and configured, and left to start by itself', () => {
    const replaces = [{ node: 'n1', memberId: record.members[1]!.memberId }];
    const replaced = situation({ record: { ...record, replaces }, specsDiffer: true });
    expect(kinds(replaced)).toEqual(['record', 'configure', 'preflight', 'certify', 'configure', 'verify']);
    expect(nodesOf(replaced, 'certify')).toEqual(['n1']);
    expect(nodesOf(replaced, 'verify')).toEqual(['n0', 'n1', 'n2']);
  });
});

it('a finished cluster whose node has lost its data is left to the agent there', () => {
  const all = nodeAddresses(3);
  const record = recordOf(all, true);
  const gone: Partial<NodeObservation> = {
    service: { kind: 'conditionFailed' },
    dataDir: { kind: 'missing' },
  };
  const nodes = all.map((nodeAddress, index) =>
    linked(snapshotOf(nodeAddress, record, index === 2 ? gone : {}), nodeAddress),
  );
  const plan = planBootstrap(healthy(3, { nodes }));
  expect(plan.kind === 'refuse' && plan.refusals.map(({ next }) => next)).toEqual([
    expect.stringMatching(/no bootstrap is needed.*coordinator explain n2$/),
  ]);
});

it('a finished cluster that has lost the data of its majority is told how it is recovered', () => {
  const all = nodeAddresses(3);
  const record = recordOf(all, true);
  const gone: Partial<NodeObservation> = {
    service: { kind: 'conditionFailed' },
    dataDir: { kind: 'missing' },
  };
  const nodes = all.map((nodeAddress, index) =>
    linked(snapshotOf(nodeAddress, record, index > 0 ? gone : {}), nodeAddress),
  );
  const plan = planBootstrap(healthy(3, { nodes }));
  expect(plan.kind === 'refuse' && plan.refusals.map(({ next }) => next)).toEqual([
    expect.stringContaining('coordinator recover --dry-run'),
    expect.stringContaining('coordinator recover --dry-run'),
  ]);
});

describe('a bootstrap of', () => {
  const three = nodeAddresses(3);
  const unfinished = recordOf(three, false);
  const fresh: Partial<NodeObservation> = {
    spec: { kind: 'none' },
    service: { kind: 'inactive' },
    certificates: [],
    dataDir: { kind: 'unknown', why: 'no spec' },
  };
  const situation = (nodes: readonly NodeSituation[], change: Partial<Situation>): Situation => ({
    ...healthy(3),
    nodes,
    ...change,
  });

  it('fresh hosts with tokens does everything, in order', () => {
    const nodes = three.map((nodeAddress): NodeSituation => ({ nodeAddress, kind: 'toEnrol' }));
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

  it('a healthy finished cluster only verifies', () => {
    for (const count of [1, 3, 5]) expect(kinds(healthy(count))).toEqual(['verify']);
  });

  it.each<[string, Partial<NodeObservation>]>([
    ['whose agent has lost a key', { files: { kind: 'lost', why: 'this node has no keys' } }],
    [
      'whose certificate has expired',
      {
        certificates: ['etcd', 'peer'].map((name) => ({
          name,
          sha256: 'a'.repeat(64),
          notAfter: name === 'peer' ? '2026-01-01T23:59:59.000Z' : '2036-01-01T00:00:00.000Z',
        })),
      },
    ],
    ['that has no peer certificate', { certificates: [] }],
  ])(
    'a finished cluster with a running node %s certifies that one and leaves etcd alone',
    (_what, change) => {
      const nodes = three.map((nodeAddress, index) =>
        linked(snapshotOf(nodeAddress, recordOf(three, true), index === 1 ? change : {}), nodeAddress),
      );
      const resumed = situation(nodes, {});
      expect(kinds(resumed)).toEqual(['certify', 'verify']);
      expect(nodesOf(resumed, 'certify')).toEqual(['n1']);
    },
  );

  it('a finished cluster whose node writes damaged files anew itself only verifies', () => {
    const damaged: Partial<NodeObservation> = { files: { kind: 'damaged', which: ['/etc/etcd/etcd.pem'] } };
    const nodes = three.map((nodeAddress) =>
      linked(snapshotOf(nodeAddress, recordOf(three, true), damaged), nodeAddress),
    );
    expect(kinds(situation(nodes, {}))).toEqual(['verify']);
  });

  it('a finished cluster with one member stopped starts that one', () => {
    const nodes = three.map((nodeAddress, index) =>
      linked(
        snapshotOf(nodeAddress, recordOf(three, true), index === 1 ? { service: { kind: 'inactive' } } : {}),
        nodeAddress,
      ),
    );
    const resumed = situation(nodes, {});
    expect(kinds(resumed)).toEqual(['preflight', 'certify', 'start', 'verify']);
    expect(nodesOf(resumed, 'start')).toEqual(['n1']);
  });

  it('nodes of which one heard of the record and two did not goes on with the same record', () => {
    const nodes = three.map((nodeAddress, index) =>
      linked(
        snapshotOf(nodeAddress, unfinished, {
          ...fresh,
          ...(index === 0
            ? { spec: snapshotOf(nodeAddress, unfinished).spec, dataDir: { kind: 'missing' } }
            : {}),
        }),
        nodeAddress,
      ),
    );
    const resumed = situation(nodes, { record: unfinished });
    expect(kinds(resumed)).toEqual(['preflight', 'certify', 'configure', 'start', 'verify']);
    expect(nodesOf(resumed, 'configure')).toEqual(['n1', 'n2']);
  });

  it('a node that another coordinator bootstrapped refuses and names it', () => {
    const record = { ...recordOf(three, false), bootstrapId: otherBootstrap };
    const nodes = three.map((nodeAddress, index) =>
      linked(snapshotOf(nodeAddress, record, index === 2 ? {} : fresh), nodeAddress),
    );
    expect(refusals(situation(nodes, { record: undefined }))).toEqual([
      'n2 is already configured (generation 3) by a bootstrap that is not recorded in this state directory',
    ]);
  });

  it('an edited list of members refuses without touching a node', () => {
    const record = recordOf(nodeAddresses(4).slice(1), false);
    const [only, ...more] = refusals(healthy(3, { record }));
    expect(more).toEqual([]);
    expect(only).toContain('members or peer URLs in the topology differ');
  });

  it('an unfinished one given up moves its data aside and begins with a new token', () => {
    const nodes = three.map((nodeAddress) =>
      linked(
        snapshotOf(nodeAddress, unfinished, { service: { kind: 'failed' }, conf: { kind: 'missing' } }),
        nodeAddress,
      ),
    );
    const anew = situation(nodes, { record: unfinished, reset: true });
    expect(kinds(anew)).toEqual([
      'quarantine',
      'preflight',
      'certify',
      'record',
      'configure',
      'start',
      'verify',
    ]);
    expect(steps(anew)[0]).toEqual({
      kind: 'quarantine',
      nodes: ['n0', 'n1', 'n2'],
      bootstrapId: ourBootstrap,
    });
  });

  it('a finished one refuses to be given up, and says what that would do', () => {
    expect(refusals(healthy(3, { reset: true }))[0]).toContain('would destroy a live cluster');
  });
});
