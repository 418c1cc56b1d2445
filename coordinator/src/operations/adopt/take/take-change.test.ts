import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import * as etcdLoginModule from '../../../cluster/auth/etcd-login.js';
import { readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { readLedger, updateLedger } from '../../../store/ca/ledger/ledger.js';
import { readStateFiles } from '../../../store/state/state-files.js';
import { unauditedSteps } from '../../../testing/certified-cluster.js';
import { failingCall } from '../../../testing/fake-node.js';
import { threeNodeTopology } from '../../../testing/topologies.js';
import * as saveSnapshotModule from '../../backup/snapshots/save-snapshot.js';
import type { TakenSnapshot } from '../../backup/snapshots/take-snapshot.js';
import * as takeSnapshotModule from '../../backup/snapshots/take-snapshot.js';
import * as installOnNodesModule from '../../install-etcd/install-on-nodes.js';
import * as rehearseModule from '../../rehearsal/rehearse.js';
import * as storePkiModule from '../pki/store-pki.js';
import type { TakeoverObservation } from './observe-take.js';
import type { TakeoverPlan } from './plan/plan-take.js';
import { takeoverChange } from './take-change.js';
import { adoptionWorld, allNodes } from './testing/adoption.js';

async function setUp(taken: string[] = []) {
  const world = await adoptionWorld(taken);
  const { context, connection, directory, record, nodes } = world;
  const saved = { file: 'saved.db' } as TakenSnapshot;
  vi.spyOn(takeSnapshotModule, 'resolveSnapshotDestination').mockResolvedValue({} as never);
  vi.spyOn(saveSnapshotModule, 'downloadSnapshot').mockResolvedValue(saved as never);
  vi.spyOn(storePkiModule, 'issueTakeoverCertificates').mockImplementation(
    async (_, link) => nodes.find((node) => node.link === link)!.initial.certificates,
  );
  const steps = {
    'test restore': vi.spyOn(takeSnapshotModule, 'verifyTakenSnapshot').mockResolvedValue(saved),
    rehearsal: vi.spyOn(rehearseModule, 'rehearseTopology').mockResolvedValue([]),
    'CA import': vi.spyOn(storePkiModule, 'storeAdoptedPki').mockResolvedValue(),
    'login setup': vi.spyOn(etcdLoginModule, 'ensureEtcdLogin').mockResolvedValue(),
  };
  const observed = {
    ...world,
    taken,
    pki: {},
    version: '3.5.16',
    clusterId: record.clusterId,
    topologyText: threeNodeTopology,
    patroniConflicts: [],
    record: await readClusterRecord(world.state),
    members: world.members.map(({ endpoint: url, status }, at) => ({
      node: `n${at}`,
      id: status.memberId,
      endpoint: { url, status },
    })),
  } as unknown as TakeoverObservation;
  async function take(request: Partial<TakeoverPlan> = {}, yes = true) {
    const plan = { nodes: allNodes, installs: [], completes: true, warnings: [], ...request };
    const change = takeoverChange(context, {
      connection,
      yes,
      topologyFile: join(directory, 'cluster.yaml'),
      dryRun: false,
      node: undefined,
      drop: [],
      allowDowntime: false,
      disconnectClients: false,
    });
    expect(change.outline(plan, observed).confirmation).toBeDefined();
    await change.rehearse?.(plan, observed);
    return change.execute(plan, observed, unauditedSteps);
  }
  return { ...world, steps, take };
}

it("takes every node with its own certificates and the running cluster's IDs, then starts healing", async () => {
  const { take, state, record, nodes, takenNodes } = await setUp();
  await updateLedger(state, () => ({ certificates: [] }));
  nodes[2].link.hello.generation = 50;
  await take();
  expect(takenNodes()).toEqual(allNodes);
  expect(await readClusterRecord(state)).toMatchObject({
    clusterId: record.clusterId,
    members: record.members,
    adoption: { stage: 'taken', taken: ['n1', 'n2', 'n0'] },
  });
  expect(nodes.filter((node) => node.hasNewCertificates)).toEqual([]);
  expect(nodes[2].spec!.generation).toBeGreaterThan(50);
  expect((await readLedger(state)).certificates).toHaveLength(9);
  expect(await state.names()).toContain('before-adoption.json');
});

it('continues the existing record, and does not start healing while a node remains', async () => {
  const { take, state, record, directory } = await setUp(['n1']);
  await take({ nodes: ['n2'], completes: false });
  expect(readdirSync(directory)).toEqual(['state']);
  expect(await readClusterRecord(state)).toMatchObject({
    bootstrapId: record.bootstrapId,
    adoption: { stage: 'taking', taken: ['n1', 'n2'] },
  });
});

it.each(['test restore', 'rehearsal', 'CA import', 'login setup'] as const)(
  'changes nothing if the %s fails',
  async (step) => {
    const { take, steps, state, originalFiles, takenNodes } = await setUp();
    steps[step].mockImplementation(failingCall);
    await expect(take()).rejects.toThrow('injected');
    expect(takenNodes()).toEqual([]);
    expect(await readStateFiles(state)).toEqual(originalFiles);
  },
);

it.each([true, false])('does not begin if the members differ (--yes: %s)', async (yes) => {
  const { take, members, directory } = await setUp();
  members[2].hash = 2;
  await expect(take({}, yes)).rejects.toThrow('same data');
  expect(readdirSync(directory)).toEqual(['state']);
});

it.each([
  ['adopt.prepare', []],
  ['adopt.take', ['n1']],
] as const)('if %s fails on n2, the taken nodes are %j', async (method, taken) => {
  const { take, nodes, takenNodes } = await setUp();
  nodes[2].handlers[method] = failingCall;
  await expect(take()).rejects.toThrow('injected');
  expect(takenNodes()).toEqual(taken);
});

it.each([
  ['provides etcd 3.6.0', { version: '3.6.0' }],
  ['disk full', { kind: 'failed', failure: new Error('disk full') }],
  ['injected', { version: '3.5.16' }],
])('takes no node if the installation or its rehearsal fails: %s', async (message, outcome) => {
  const { take, takenNodes, nodes } = await setUp();
  vi.spyOn(installOnNodesModule, 'decideEtcdInstalls').mockResolvedValue([]);
  vi.spyOn(installOnNodesModule, 'installEtcdOnNodes').mockResolvedValue([outcome as never]);
  nodes[2].handlers['adopt.prepare'] = failingCall;
  await expect(take({ installs: ['n2'] })).rejects.toThrow(message);
  expect(takenNodes()).toEqual([]);
});

it("shows the warnings about the snapshot's database", async () => {
  const { take, steps, context } = await setUp();
  const show = vi.spyOn(context.terminal, 'show');
  steps['test restore'].mockResolvedValue({ file: 'saved.db', warnings: ['zeros'] } as never);
  await take();
  expect(show).toHaveBeenCalledWith('warning: saved.db: zeros');
});
