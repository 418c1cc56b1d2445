/** Only n0 is connected, because issuing certificates is slow. */
import { isIssuedBy, keyMatches, serialsOf, splitCertificates, verifyChain } from '@etcd-agent/pki';
import { expect, it, vi } from 'vitest';
import { createJoinToken } from '../../../cluster/link/join-tokens.js';
import { readAdminCredentials, readLinkCredentials } from '../../../store/ca/authority.js';
import type { AuthorityName } from '../../../store/ca/plan/renewal.js';
import type { RotationStage } from '../../../store/ca/plan/rotation-stages.js';
import { readRotation, readStandbyCas } from '../../../store/ca/rotation-record.js';
import { certifiedCluster, unauditedSteps } from '../../../testing/certified-cluster.js';
import { fakeConnections } from '../../../testing/fake-agents.js';
import { failingCall } from '../../../testing/fake-node.js';
import * as checkRestartsModule from '../../rolling/plan/check-restarts.js';
import * as restartMembersModule from '../../rolling/restart-members.js';
import * as rehearseChainsModule from '../certificates/rehearse-chains.js';
import * as rehearseLocallyModule from '../certificates/rehearse-locally.js';
import { chainRejectedFailure, currentTrustedRoots } from '../certificates/rehearse-locally.js';
import { planCaRotation } from './plan/plan-rotation.js';
import { observeAuthorities } from './rotation-change.js';
import { executeRotationStage, prepareRotationStage } from './run-stage.js';

async function setUp(authorities: AuthorityName[], stolen = false) {
  const world = await certifiedCluster();
  const {
    context,
    cluster,
    nodes: [node],
  } = world;
  const { record } = planCaRotation(
    { action: 'rotate', authorities, stolen },
    await observeAuthorities(cluster),
  );
  const stageContext = { context, cluster, record, connections: fakeConnections([node.link]) };
  const trustAtRestart: string[] = [];
  vi.spyOn(restartMembersModule, 'restartMembers').mockImplementation(async (_, { nodes }) => {
    if (nodes.includes('n0')) trustAtRestart.push(node.certificates.peerCa);
  });
  const chainTest = vi
    .spyOn(rehearseLocallyModule, 'findChainVerificationError')
    .mockResolvedValue(undefined);
  const operatorTest = vi.spyOn(rehearseChainsModule, 'rehearseOperatorCertificate').mockResolvedValue();
  const runStage = async (stage: RotationStage) =>
    executeRotationStage(
      stageContext,
      stage,
      await prepareRotationStage(stageContext, stage),
      unauditedSteps,
    );
  return { ...world, node, runStage, trustAtRestart, chainTest, operatorTest };
}

it('new certificates verify under the previous CA until the members have restarted without it', async () => {
  const { runStage, node, state, trustAtRestart } = await setUp(['peer']);
  const previous = node.certificates.peerCa;
  const isAccepted = (authority: string) =>
    verifyChain({ leaf: node.certificates.peer, authority, now: new Date(), usage: 'client auth' }).ok;
  await runStage('issuing');
  const next = (await currentTrustedRoots(state)).peer;
  expect(node.certificates.peerCa).toBe(next + previous);
  expect([previous, next].map(isAccepted)).toEqual([true, true]);
  await runStage('dropping');
  expect(isAccepted(previous)).toBe(true);
  expect(node.spec).not.toBeNull();
  await runStage('finishing');
  expect(trustAtRestart).toEqual([next]);
  expect([previous, next].map(isAccepted)).toEqual([false, true]);
  expect([await readRotation(state), await readStandbyCas(state)]).toEqual([undefined, {}]);
  expect(node.revoked.peer).toEqual([]);
});

it('an abort restores the previous trust, and revokes the cross-certificate of the abandoned CA', async () => {
  const { runStage, node, state } = await setUp(['peer']);
  await runStage('issuing');
  const [, cross] = serialsOf(node.certificates.peer);
  await runStage('aborting');
  expect(node.certificates.peerCa).toBe(node.initial.certificates.peerCa);
  expect(isIssuedBy(node.certificates.peer, node.certificates.peerCa)).toBe(true);
  expect(node.revoked.peer).toEqual([cross]);
  expect(await readRotation(state)).toBeUndefined();
});

it('after a compromise, the members trust the new CA before it signs, and are never rolled back', async () => {
  const { runStage, node, state, trustAtRestart } = await setUp(['peer'], true);
  const operator = await readAdminCredentials(state);
  await runStage('trusting');
  expect(node.certificates.peer).toBe(node.initial.certificates.peer);
  expect(await readAdminCredentials(state)).toEqual(operator);
  node.handlers['pki.replace'] = ({ certificates, rollBack }) => {
    if (!rollBack) node.certificates = certificates;
    return { problem: null };
  };
  await runStage('issuing');
  expect(isIssuedBy(node.certificates.peer, splitCertificates(trustAtRestart[0]!)[1]!)).toBe(true);
  expect(splitCertificates(node.certificates.peer)).toHaveLength(1);
  const { etcd, peer, client } = node.initial.certificates;
  expect(node.revoked.etcd).toEqual(serialsOf(operator.cert + etcd + peer + client));
});

it('a new agent CA voids join tokens, and a stage that one agent failed resumes with the same keys', async () => {
  const { runStage, node, state } = await setUp(['agent'], true);
  await createJoinToken(state, 'c1', 'n0', node.identity.agentCa, 60_000);
  const renew = node.handlers['link.renew'];
  node.handlers['link.renew'] = failingCall;
  await expect(runStage('issuing')).rejects.toThrow('injected');
  const credentials = await readLinkCredentials(state, new Date());
  expect(keyMatches(credentials.certificate, credentials.key)).toBe(true);
  node.handlers['link.renew'] = renew;
  await runStage('issuing');
  expect(await readLinkCredentials(state, new Date())).toEqual(credentials);
  expect(node.identity.agentCa).toBe(credentials.agentCa);
  expect(await state.names('tokens')).toEqual([]);
});

it('restarts nothing if a member has failed since the rotation began', async () => {
  const { runStage, nodes, trustAtRestart } = await setUp(['peer']);
  nodes[2].etcdError = () => 'unreachable';
  await expect(runStage('restarting')).rejects.toThrow('cannot be restarted now');
  expect(trustAtRestart).toEqual([]);
});

it.each<[string, (world: Awaited<ReturnType<typeof setUp>>) => unknown]>([
  ['the new root', ({ chainTest }) => chainTest.mockResolvedValueOnce('bad chain')],
  [
    'the previous root',
    ({ chainTest, node }) =>
      chainTest.mockImplementation(async (_, { peer }) =>
        peer === node.certificates.peerCa ? 'bad chain' : undefined,
      ),
  ],
  [
    'a running member',
    ({ node }) => {
      node.handlers['pki.rehearse'] = ({ running, trusts }) => ({
        kind: running && trusts.length === 2 ? 'failed' : 'served',
        problems: [],
      });
    },
  ],
  [
    "the operator's connection",
    ({ operatorTest }) => operatorTest.mockRejectedValue(chainRejectedFailure([])),
  ],
])('does not begin if the certificates fail the test with %s', async (_, arrange) => {
  const world = await setUp(['peer']);
  arrange(world);
  await expect(world.runStage('issuing')).rejects.toThrow('pre-installation test');
  expect(await readRotation(world.state)).toBeUndefined();
  expect(world.node.hasNewCertificates).toBe(false);
});

it('after a compromise, the new CA is tested before any member restarts to trust it', async () => {
  const { runStage, node, trustAtRestart } = await setUp(['peer'], true);
  node.handlers['pki.rehearse'] = ({ certificates, trusts, running }) => {
    const testsOnlyNewCa = certificates.peer !== node.certificates.peer && trusts.length === 1 && !running;
    return { kind: testsOnlyNewCa ? 'failed' : 'served', problems: [] };
  };
  await expect(runStage('trusting')).rejects.toThrow('pre-installation test');
  expect(trustAtRestart).toEqual([]);
});

it('a resumed stage does not restart a member that has loaded the CAs', async () => {
  const { runStage, node, trustAtRestart } = await setUp(['peer']);
  node.observation = { pendingRestart: { settings: [], trust: false, program: false } };
  await runStage('restarting');
  expect(trustAtRestart).toEqual([]);
});

it("after a compromise, a node's keys are replaced once, and the stage fails until the node has the revocations", async () => {
  const { runStage, node } = await setUp(['peer'], true);
  node.handlers['pki.revoke'] = vi.fn(node.handlers['pki.revoke']).mockImplementationOnce(failingCall);
  await expect(runStage('issuing')).rejects.toThrow('injected');
  const { certificates } = node;
  await runStage('issuing');
  expect(node.certificates).toEqual(certificates);
});

it('after a compromise, the members restart even if their trusted roots are unchanged', async () => {
  const { runStage, node, state, record, trustAtRestart } = await setUp(['peer'], true);
  await state.writeJson({ ...record, unwanted: ['n1', 'n2'] }, 'bootstrap.json');
  node.observation = { pendingRestart: { settings: [], trust: false, program: false } };
  vi.spyOn(checkRestartsModule, 'checkRestartSafety').mockReturnValue([]);
  await runStage('dropping');
  expect(trustAtRestart).toHaveLength(1);
});

it('after a compromise, the certificates of a removed member are revoked too', async () => {
  const { runStage, node, nodes, state, record } = await setUp(['peer'], true);
  await state.writeJson({ ...record, unwanted: ['n2'] }, 'bootstrap.json');
  await runStage('issuing');
  expect(node.revoked.etcd).toContain(serialsOf(nodes[2].certificates.etcd)[0]);
});
