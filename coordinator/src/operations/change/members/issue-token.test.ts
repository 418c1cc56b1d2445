import { memberId } from '@etcd-agent/etcd';
import { certificateSha256 } from '@etcd-agent/pki';
import { expect, it } from 'vitest';
import { readJoinToken } from '../../../cluster/link/join-tokens.js';
import { readAuditLog } from '../../../store/audit/audit-log.js';
import { readAuthority } from '../../../store/ca/signing-authority.js';
import { type RunningCluster, runningCluster } from '../../../testing/running-cluster.js';
import { joinTokenChange } from './issue-token.js';

const issue = (cluster: RunningCluster, node: string, replace: boolean) =>
  cluster.run(joinTokenChange(cluster.context, node, { lifeMs: 60_000, replace }));

it('a token is limited to its node, CA and lifetime, is not logged, and replaces no member', async () => {
  const cluster = await runningCluster();
  const outcome = await issue(cluster, 'n1', false);
  const { token, madeAt } = (await readJoinToken(cluster.state, 'n1'))!;
  const { certificate } = await readAuthority(cluster.state, 'agent', new Date());
  expect(token).toMatchObject({ cluster: 'c1', node: 'n1', agentCaSha256: certificateSha256(certificate) });
  expect(Date.parse(token.expiresAt) - Date.parse(madeAt)).toBe(60_000);
  expect(JSON.stringify(await readAuditLog(cluster.state))).not.toContain(
    outcome.kind === 'done' ? outcome.result.text : '',
  );
  expect((await cluster.record()).replaces).toEqual([]);
});

it.each([true, false])(
  '--replace records the last known member ID and keeps the other nodes unchanged (still listed: %s)',
  async (isListed) => {
    const cluster = await runningCluster();
    const node = cluster.node('n1');
    const recordedId = node.entry.id;
    const other = { node: 'n2', memberId: 'e'.repeat(16) };
    await cluster.editRecord({ unwanted: ['n1', 'n9'], replaces: [other, { ...other, node: 'n1' }] });
    node.set({ isListed, isUp: isListed, entry: { ...node.entry, id: memberId('f'.repeat(16)) } });
    expect(await issue(cluster, 'n1', true)).toMatchObject({
      observed: { replaced: { isListed, answers: isListed } },
    });
    expect(await cluster.record()).toMatchObject({
      unwanted: ['n9'],
      replaces: [other, { node: 'n1', memberId: isListed ? node.entry.id : recordedId }],
    });
  },
);

it('no token is issued for an unknown node, or for a replacement without a member list', async () => {
  const cluster = await runningCluster();
  cluster.setAll({ isUp: false });
  await expect(issue(cluster, 'n9', false)).rejects.toThrow('there is no node n9');
  await expect(issue(cluster, 'n1', true)).rejects.toThrow('cannot determine the previous member ID');
  expect(await cluster.state.names('tokens')).toEqual([]);
});
