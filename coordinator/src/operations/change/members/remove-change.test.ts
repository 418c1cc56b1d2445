import { memberId } from '@etcd-agent/etcd';
import { LinkError } from '@etcd-agent/protocol';
import { beforeEach, expect, it, vi } from 'vitest';
import { ResponseLostError } from '../../../cluster/link/dial-error.js';
import {
  nodesWithRevokedConnections,
  scheduleRevocationRestart,
} from '../../../cluster/revocation/open-connections.js';
import { updateLedger } from '../../../store/ca/ledger/ledger.js';
import * as authorities from '../../../store/ca/signing-authority.js';
import { type RunningCluster, runningCluster, unaudited } from '../../../testing/running-cluster.js';
import { failedGuard } from '../../../testing/running-node.js';
import { removeMemberChange, removeMembers } from './remove-change.js';

let cluster: RunningCluster;
beforeEach(async () => {
  cluster = await runningCluster();
});

const refusal = { removed: false, guards: [{ guard: 'lock', ok: true, reason: '' }, failedGuard('quorum')] };
const change = () => removeMemberChange(cluster.context, 'n2');
const removeAll = (...nodes: string[]) => removeMembers(cluster.context, nodes, cluster.connect(), unaudited);

it('a member is removed only after confirmation, and every agent learns of it', async () => {
  await expect(cluster.run(change(), {})).rejects.toThrow('requires confirmation');
  expect(cluster.history).toEqual([]);
  await cluster.run(change());
  expect(cluster.history).toEqual(['remove n2']);
  expect(cluster.nodes.map(({ spec }) => spec?.unwanted)).toEqual([['n2'], ['n2'], ['n2']]);
});

it.each([
  ['revokes the certificates of a lost host, and restarts nothing', true, ['0c']],
  ['revokes nothing while the member stays listed', false, undefined],
])('member remove %s', async (_, isRemoved, revoked) => {
  const entry = {
    list: 'peer' as const,
    chain: [],
    publicKeySha256: 'a'.repeat(64),
    notAfter: '2100-01-01T00:00:00.000Z',
  };
  await updateLedger(cluster.state, () => ({
    certificates: [
      { ...entry, node: 'n0', serial: '0a' },
      { ...entry, node: 'n2', serial: '0c' },
    ],
  }));
  vi.spyOn(authorities, 'readAuthority').mockResolvedValue({ chain: '' } as never);
  cluster.node('n2').set({ isUp: false, isAgentUp: false });
  if (!isRemoved)
    cluster.setAll({
      handlers: { 'member.remove': ({ dryRun }) => (dryRun ? { removed: false, guards: [] } : refusal) },
    });
  await cluster.run(change());
  expect([cluster.node('n0').revoked?.peer, cluster.node('n1').revoked?.peer]).toEqual([revoked, revoked]);
  expect(await nodesWithRevokedConnections(cluster.state)).toEqual([]);
});

it('the removal of a stopped member finishes a pending restart only if it resumes', async () => {
  await scheduleRevocationRestart(cluster.state, ['n1', 'n2']);
  cluster.node('n2').set({ isUp: false, isAgentUp: false });
  const lastStep = async () => (await cluster.run(change(), { dryRun: true })).steps.at(-1);
  expect(await lastStep()).toMatch(/^revoke/);
  await cluster.editRecord({ unwanted: ['n2'] });
  expect(await lastStep()).toMatch(/^restart n1\b/);
});

it('a refused removal schedules no restart, and keeps an earlier one', async () => {
  await scheduleRevocationRestart(cluster.state, ['n1']);
  cluster.setAll({
    handlers: { 'member.remove': ({ dryRun }) => (dryRun ? { removed: false, guards: [] } : refusal) },
  });
  await cluster.run(change());
  expect(await nodesWithRevokedConnections(cluster.state)).toEqual(['n1']);
});

it('a member that was replaced during the prompt is kept', async () => {
  const node = cluster.node('n2');
  const outcome = await cluster.runWithPrompt(change(), () =>
    node.set({ entry: { ...node.entry, id: memberId('f'.repeat(16)) } }),
  );
  expect(outcome).toMatchObject({ result: { kind: 'changed' } });
  expect([cluster.history, (await cluster.record()).unwanted]).toEqual([[], []]);
});

it('a node is not marked as removed if one safety check fails', async () => {
  cluster.setAll({ handlers: { 'member.remove': () => refusal } });
  expect(await cluster.run(change())).toMatchObject({ kind: 'nothingToDo' });
  await expect(removeAll('n2')).rejects.toThrow('did not complete');
  expect((await cluster.record()).unwanted).toEqual([]);
});

it('a series of removals waits for the safety checks and records every node', async () => {
  cluster.setAll({ handlers: { 'member.remove': () => refusal } });
  cluster.afterSleep = () => cluster.setAll({ handlers: {} });
  await removeAll('n2', 'n1');
  expect(cluster.history).toEqual(['remove n2', 'remove n1']);
  expect((await cluster.record()).unwanted).toEqual(['n2', 'n1']);
});

it('a series of removals stops at a member that stays listed', async () => {
  cluster.setAll({
    handlers: { 'member.remove': ({ dryRun }) => (dryRun ? { removed: false, guards: [] } : refusal) },
  });
  await expect(removeAll('n2', 'n1')).rejects.toThrow('removal of n2 did not complete');
  expect((await cluster.record()).unwanted).toEqual(['n2']);
});

it.each([
  ['a replacement cancels', ['n1'], undefined],
  ['a leaving node keeps', ['n1', 'n2'], ['n1', 'n2']],
])('removing %s the pending removals', async (_, leaving, expected) => {
  await cluster.editRecord({
    leaving,
    replaces: cluster.nodes.map(({ name, entry }) => ({ node: name, memberId: entry.id })),
  });
  await removeAll('n2');
  expect((await cluster.record()).leaving).toEqual(expected);
  expect((await cluster.record()).replaces).toMatchObject([{ node: 'n0' }, { node: 'n1' }]);
});

it.each([
  ['request', ['remove n2']],
  ['response', []],
])('if the %s is lost, the removal is repeated only while the member is listed', async (what, repeated) => {
  const voter = cluster.node('n0');
  voter.handlers['member.remove'] = ({ dryRun }) => {
    if (dryRun) return { removed: false, guards: [] };
    voter.handlers = {};
    cluster.node('n2').isListed = what === 'request';
    throw new ResponseLostError('member.remove', new LinkError('closed', 'reset'));
  };
  await removeAll('n2');
  expect(cluster.history).toEqual(repeated);
});

it('a node is not marked as removed if no member list is available', async () => {
  cluster.setAll({ isUp: false });
  await expect(cluster.run(change())).rejects.toThrow('no up-to-date member list');
  expect((await cluster.record()).unwanted).toEqual([]);
});
