import { createAuthority } from '@etcd-agent/pki';
import { expect, it, vi } from 'vitest';
import { warning, warningText } from '../../../base/advice/warning.js';
import { nodesWithRevokedConnections } from '../../../cluster/revocation/open-connections.js';
import { saveRotation, saveStandbyCas } from '../../../store/ca/rotation-record.js';
import { saveAuthority } from '../../../store/ca/signing-authority.js';
import {
  addApplication,
  type CertifiedCluster,
  certifiedCluster,
  ecdsaKey,
  newTestCa,
} from '../../../testing/certified-cluster.js';
import { threeNodeTopology } from '../../../testing/topologies.js';
import { CaRotationChange } from './rotation-change.js';
import * as runStageModule from './run-stage.js';

async function setUp() {
  const world = await certifiedCluster();
  const completed: string[] = [];
  // Each prepared stage carries its name, so that executing a stale one is visible.
  vi.spyOn(runStageModule, 'prepareRotationStage').mockImplementation(async (_, stage) => ({
    draft: world.state.draft(),
    issued: [],
    rekeying: [],
    warnings: [warning('harmless', stage)],
  }));
  const executeStage = vi
    .spyOn(runStageModule, 'executeRotationStage')
    .mockImplementation(
      async (_context, _stage, { warnings }) => void completed.push(...warnings.map(warningText)),
    );
  const change = new CaRotationChange(world.context, {
    action: 'rotate',
    authorities: ['peer'],
    stolen: false,
  });
  return { ...world, change, completed, executeStage };
}

it('requires a confirmation, then prepares and executes each stage in order', async () => {
  const { run, outline, change, completed } = await setUp();
  expect((await outline(change)).confirmation).toBeDefined();
  await run(change);
  expect(completed).toEqual(['issuing', 'dropping', 'finishing']);
});

it('does not drop the previous CA after an agent became unreachable', async () => {
  const { run, change, completed, executeStage, nodes } = await setUp();
  executeStage.mockImplementationOnce(async () => {
    nodes[1].isAgentDown = true;
  });
  await expect(run(change)).rejects.toThrow('n1');
  expect(completed).toEqual([]);
});

it('refuses to rotate even the agent CA alone while an agent is unreachable', async () => {
  const { outline, context, nodes } = await setUp();
  nodes[1].isAgentDown = true;
  await expect(
    outline(new CaRotationChange(context, { action: 'rotate', authorities: ['agent'], stolen: false })),
  ).rejects.toThrow('n1');
});

it.each<[string, string, (world: CertifiedCluster) => unknown]>([
  [
    'a member is down',
    'cannot be restarted',
    ({ nodes }) => {
      nodes[1].etcdError = () => 'unreachable';
    },
  ],
  [
    'adopted certificates are in use',
    'pki.adopted',
    ({ state }) =>
      state.write(
        threeNodeTopology.replace('pki: {', 'pki: { adopted: { keepCertificates: true },'),
        'cluster.yaml',
      ),
  ],
  [
    'a signer holds the CA key',
    'external signer',
    ({ state }) => state.writeJson({ requests: '/requests' }, 'ca', 'peer-ca-key.pem'),
  ],
  [
    'the CA may not sign another CA',
    'path length',
    async ({ state }) =>
      saveAuthority(
        state,
        'peer',
        await createAuthority({
          subject: { CN: 'limited', names: [] },
          key: ecdsaKey,
          expiry: '24h',
          now: new Date(),
          pathLength: 0,
        }),
      ),
  ],
])('refuses to begin if %s', async (_, message, arrange) => {
  const world = await setUp();
  await arrange(world);
  await expect(world.outline(world.change)).rejects.toThrow(message);
});

it('after a compromise, reports every node that is not recorded as having new keys', async () => {
  const { run, context, state, executeStage } = await setUp();
  executeStage.mockImplementationOnce(({ record }) =>
    state.writeJson({ ...record, rekeyed: ['n1'] }, 'ca', 'rotation.json'),
  );
  const { keptKeys } = await run(
    new CaRotationChange(context, { action: 'rotate', authorities: [], stolen: true }),
  );
  expect(keptKeys).toEqual(['n0', 'n2']);
});

/** An application has a certificate from the previous etcd CA. */
async function setUpOverlap() {
  const world = await setUp();
  await addApplication(world.cluster, 'app');
  const next = await newTestCa('next');
  await saveAuthority(world.state, 'etcd', next);
  await saveStandbyCas(world.state, { etcd: next });
  const startedAt = new Date().toISOString();
  await saveRotation(world.state, { startedAt, former: { etcd: '0'.repeat(64) }, stage: 'overlapping' });
  return world;
}

it('--finish is refused until every application has a certificate from the new CA', async () => {
  const { run, context, cluster, completed } = await setUpOverlap();
  const finish = () =>
    run(new CaRotationChange(context, { action: 'finish', authorities: [], stolen: false }));
  await expect(finish()).rejects.toMatchObject({
    parts: { exit: 'refused', next: expect.stringMatching(/certs client app\n.*\n.*--disconnect-clients/) },
  });
  await addApplication(cluster, 'app');
  await finish();
  expect(completed).toEqual(['finishing']);
});

it.each(['finish', 'abort'] as const)('--%s schedules a restart of every member', async (action) => {
  const { run, context, state } = await setUpOverlap();
  await run(
    new CaRotationChange(context, { action, authorities: [], stolen: false, disconnectClients: true }),
  );
  expect(await nodesWithRevokedConnections(state)).toEqual(['n0', 'n1', 'n2']);
});

it('--stolen schedules a restart for the agent CA alone, because it also revokes the operator', async () => {
  const { run, context, state } = await setUp();
  await run(new CaRotationChange(context, { action: 'rotate', authorities: ['agent'], stolen: true }));
  expect(await nodesWithRevokedConnections(state)).toEqual(['n0', 'n1', 'n2']);
});
