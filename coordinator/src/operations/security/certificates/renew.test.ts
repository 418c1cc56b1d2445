import { randomUUID } from 'node:crypto';
import { readCertificate } from '@etcd-agent/pki';
import { caNames, type NodeObservation } from '@etcd-agent/protocol';
import { expect, it, onTestFinished, vi } from 'vitest';
import * as openClusterModule from '../../../cluster/record/open-cluster.js';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import { addRevocations } from '../../../store/ca/ledger/ledger.js';
import * as ownCaModule from '../../../store/ca/own-ca.js';
import { caKeyId, readAuthority } from '../../../store/ca/signing-authority.js';
import { readStateFiles } from '../../../store/state/state-files.js';
import { certifiedCluster, newTestCa, unauditedSteps } from '../../../testing/certified-cluster.js';
import { failingCall } from '../../../testing/fake-node.js';
import * as rehearseChainsModule from './rehearse-chains.js';
import * as rehearseLocallyModule from './rehearse-locally.js';
import { RenewCertificatesChange } from './renew.js';

function reporting(certificates: Record<string, string>) {
  const views = Object.entries(certificates).map(([name, pem]) => {
    const { notBefore, notAfter, fingerprint256: sha256 } = readCertificate(pem);
    return { name, sha256, notBefore: notBefore.toISOString(), notAfter: notAfter.toISOString() };
  });
  return { certificates: views } as Partial<NodeObservation>;
}

async function setUp() {
  const world = await certifiedCluster();
  const operatorTest = vi.spyOn(rehearseChainsModule, 'rehearseOperatorCertificate').mockResolvedValue();
  for (const node of world.nodes)
    node.observation = reporting({ etcd: node.certificates.etcd, agent: node.identity.certificate });
  const renew = (...nodes: string[]) =>
    world.run(new RenewCertificatesChange(world.context, { nodes, due: false }));
  const renewed = () => ({
    members: world.nodes.filter((node) => node.hasNewCertificates).map(({ address }) => address.name),
    agents: world.nodes
      .filter((node) => node.identity !== node.initial.identity)
      .map(({ address }) => address.name),
  });
  return { ...world, renew, renewed, operatorTest };
}

it('renews the requested node and the local certificates with the same keys, and distributes revocations', async () => {
  const { renew, renewed, state, nodes } = await setUp();
  await addRevocations(state, { etcd: ['01'] });
  const before = await readStateFiles(state);
  await renew('n1');
  expect(renewed()).toEqual({ members: ['n1'], agents: ['n1'] });
  expect(caKeyId(nodes[1].identity.certificate)).toBe(caKeyId(nodes[1].initial.identity.certificate));
  expect(nodes[0].spec!.agents[1]!.publicKeySha256).toBe(caKeyId(nodes[1].identity.certificate));
  expect(nodes[0].revoked.etcd).toEqual(['01']);
  for (const file of ['admin/etcd-client.pem', 'link/coordinator.pem']) {
    expect(await state.text(file)).not.toBe(before[file]);
    expect(caKeyId((await state.text(file))!)).toBe(caKeyId(before[file]!));
  }
});

it('skips a member that fails the rehearsal, and keeps all agent certificates while an agent is down', async () => {
  const { renew, renewed, nodes } = await setUp();
  nodes[0].handlers['pki.rehearse'] = ({ running }) => ({
    kind: running ? 'failed' : 'served',
    problems: [],
  });
  nodes[2].isAgentDown = true;
  expect((await renew()).missed).toHaveLength(2);
  expect(renewed()).toEqual({ members: ['n1'], agents: [] });
});

it('renews only the agent certificate of a node that has no etcd certificate', async () => {
  const { renew, renewed, nodes } = await setUp();
  nodes[0].observation = reporting({
    agent: nodes[0].identity.certificate,
    peer: nodes[0].certificates.peer,
  });
  await renew('n0');
  expect(renewed()).toEqual({ members: [], agents: ['n0'] });
});

it.each<[string, string, (world: Awaited<ReturnType<typeof setUp>>) => unknown]>([
  [
    'a node has a newer CA',
    'out of date',
    async ({ nodes }) => {
      const { certificate } = await newTestCa('newer', new Date(Date.now() + 3_600_000));
      nodes[2].observation = reporting({ [caNames.etcd.current]: certificate });
    },
  ],
  [
    'the members reject the operator',
    'injected',
    ({ operatorTest }) => operatorTest.mockImplementation(failingCall),
  ],
  [
    'no member passes the rehearsal',
    'pre-installation',
    ({ nodes }) => {
      nodes[0].handlers['pki.rehearse'] = () => ({ kind: 'failed', problems: [] });
    },
  ],
  [
    'a replaced CA does not verify',
    'pre-installation',
    () => {
      vi.spyOn(ownCaModule, 'syncOwnCas').mockResolvedValue(['etcd']);
      vi.spyOn(rehearseLocallyModule, 'findChainVerificationError').mockResolvedValue('bad chain');
    },
  ],
])('changes nothing if %s', async (_, message, arrange) => {
  const world = await setUp();
  await arrange(world);
  const before = await readStateFiles(world.state);
  await expect(world.renew('n0')).rejects.toThrow(message);
  expect(world.renewed()).toEqual({ members: [], agents: [] });
  expect(await readStateFiles(world.state)).toEqual(before);
});

it('does not switch to another CA unless every requested member has its certificates', async () => {
  const { renew, nodes, state } = await setUp();
  vi.spyOn(ownCaModule, 'syncOwnCas').mockResolvedValue(['etcd']);
  vi.spyOn(rehearseLocallyModule, 'findChainVerificationError').mockResolvedValue(undefined);
  nodes[0].handlers['pki.request'] = failingCall;
  const before = await readStateFiles(state);
  await expect(renew('n0', 'n1')).rejects.toThrow('injected');
  expect(await readStateFiles(state)).toEqual(before);
});

it('is refused during a restore', async () => {
  const { renew, record } = await setUp();
  const underWay = { id: randomUUID(), kind: 'restore', command: 'coordinator restore', nodes: [] } as never;
  vi.spyOn(openClusterModule, 'readClusterRecord').mockResolvedValue({ ...record, underWay });
  await expect(renew('n0')).rejects.toMatchObject({ parts: { exit: 'refused' } });
});

it.each([
  ['waits after a scheduled run missed a node, so that the run is repeated', true, true, false, false],
  ['is renewed by a complete scheduled run', true, false, false, true],
  ['is renewed on request despite a missed node', false, true, false, true],
  ['is renewed despite a missed node once it expires', true, true, true, true],
])("the operator's certificate %s", async (_, due, isDown, expires, isRenewed) => {
  const { context, scope, nodes, state } = await setUp();
  nodes[2].isAgentDown = isDown;
  const before = await readAdminCredentials(state);
  const change = new RenewCertificatesChange(context, { nodes: [], due });
  const observed = {
    ...(await change.observe(scope)),
    ...(expires && { operator: { notBefore: new Date(0), notAfter: new Date(1) } }),
  };
  const plan = { ...change.plan(observed), operator: true, members: [] };
  await change.rehearse(plan, observed);
  expect(change.audit(await change.execute(plan, observed, unauditedSteps)).outcome).toBe(
    isDown ? 'failed' : 'ok',
  );
  expect((await readAdminCredentials(state)).cert !== before.cert).toBe(isRenewed);
});

it('connects with a temporary certificate after the CAs have expired, and renews them with the same keys', async () => {
  const { renew, renewed, scope, state } = await setUp();
  const readCas = () =>
    Promise.all(
      (['etcd', 'peer', 'agent'] as const).map(
        async (name) => (await readAuthority(state, name, new Date())).certificate,
      ),
    );
  const before = await readCas();
  const files = await readStateFiles(state);
  const expiredAt = Math.max(...before.map((pem) => readCertificate(pem).notAfter.getTime()));
  vi.useFakeTimers({ toFake: ['Date'], now: expiredAt + 86_400_000 });
  onTestFinished(() => void vi.useRealTimers());
  const { agents } = scope;
  scope.agents = async (dialing, addresses, mayBeExpired?: boolean) => {
    const { notAfter } = readCertificate((await dialing.state.text('link', 'coordinator.pem'))!);
    if (!mayBeExpired || notAfter < new Date()) throw new Error('a certificate has expired');
    expect(await readStateFiles(state)).toEqual(files);
    return agents(dialing, addresses);
  };
  await expect(readCas()).rejects.toThrow('expired');
  await renew();
  expect((await readCas()).map(caKeyId)).toEqual(before.map(caKeyId));
  expect(renewed()).toEqual({ members: ['n0', 'n1', 'n2'], agents: ['n0', 'n1', 'n2'] });
});
