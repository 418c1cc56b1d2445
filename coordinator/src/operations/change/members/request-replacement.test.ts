import { LinkError } from '@etcd-agent/protocol';
import { beforeEach, expect, it, vi } from 'vitest';
import { silentContext } from '../../../base/context.js';
import * as connect from '../../../cluster/link/connect.js';
import { connectToNodes } from '../../../cluster/link/connect.js';
import { ResponseLostError } from '../../../cluster/link/dial-error.js';
import { LiveKeyReader } from '../../../cluster/members/live-key-reader.js';
import { readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { publishSpecs } from '../../../cluster/specs/publish-specs.js';
import { readAuditLog } from '../../../store/audit/audit-log.js';
import * as authority from '../../../store/ca/authority.js';
import { bootstrappedTestCluster, fakeConnections, fakeLink } from '../../../testing/fake-agents.js';
import { healStatusOf } from '../../../testing/healing.js';
import { runningCluster } from '../../../testing/running-cluster.js';
import { failedGuard } from '../../../testing/running-node.js';
import { runChange } from '../../runner/run-change.js';
import { replaceMemberChange } from './request-replacement.js';

// Test files share loaded modules, so vi.mock would depend on their order.
beforeEach(() => {
  vi.spyOn(authority, 'readLinkCredentials').mockResolvedValue(undefined as never);
  vi.spyOn(authority, 'readAdminCredentials').mockResolvedValue(undefined as never);
  vi.spyOn(LiveKeyReader, 'open').mockResolvedValue(LiveKeyReader.withoutQuorum());
  vi.spyOn(connect, 'connectToNodes');
  return () => vi.restoreAllMocks();
});

const repair = {
  id: '5f6d3a55-6b6b-4f4e-9c0f-3a6b0b6f2d11',
  rule: 'rejoinRemoved',
  stage: 'removing',
  startedAt: '2026-01-01T00:09:15.000Z',
  oldMemberId: 'a'.repeat(16),
};

const response = (accepted: boolean) => ({ guards: [], steps: ['stop etcd'], accepted });
const broken = () => Promise.reject(new Error('connection reset'));

/** Runs `member replace n2 --yes` after the operator has removed n2. */
async function replace(responses: Parameters<typeof fakeLink>[1], unwanted: string[] = []) {
  const { cluster, record } = await bootstrappedTestCluster();
  await publishSpecs(cluster, { ...record, unwanted: ['n2'] }, fakeConnections([], cluster.nodeAddresses));
  vi.mocked(connectToNodes).mockImplementation(async (nodes) =>
    fakeConnections(
      nodes.map((node) =>
        fakeLink(node, {
          'spec.apply': () => ({ changed: true }),
          'pki.revocations': () => ({ lists: { etcd: [], peer: [] } }),
          'pki.installed': () => ({ certificates: null }),
          'heal.status': () => healStatusOf('n2'),
          'node.observe': () => ({ etcd: { kind: 'notRunning' } }) as never,
          'member.replace': ({ dryRun }) => response(!dryRun),
          ...responses,
        }),
      ),
    ),
  );
  const context = silentContext(cluster.state.path);
  await runChange(context, replaceMemberChange(context, 'n2'), { yes: true }).catch(() => {});
  expect((await readClusterRecord(cluster.state))!.unwanted).toEqual(unwanted);
  return (await readAuditLog(cluster.state)).records;
}

it('replacing the member of a removed node first allows the node to rejoin, then requests the repair from its agent', async () => {
  const steps = [{ step: 'allow the removed node to rejoin' }, { step: 'request the repair' }];
  expect(await replace({})).toMatchObject([{ nodes: ['n2'], outcome: 'ok', steps }]);
});

it('replacing the member of a removed node fails if its agent cannot be told that it may rejoin', async () => {
  expect(await replace({ 'spec.apply': broken })).toMatchObject([
    { outcome: 'failed', why: expect.stringContaining('cannot notify n2') },
  ]);
});

it('audits a refusal by the agent', async () => {
  expect(await replace({ 'member.replace': () => response(false) })).toMatchObject([{ outcome: 'refused' }]);
});

it.each([
  ['ok', repair],
  ['failed', null],
])(
  'if the connection drops during a replacement request, it succeeds only if the agent has started the repair (outcome: %s)',
  async (outcome, repair) => {
    const records = await replace({
      'member.replace': ({ dryRun }) => (dryRun ? response(false) : broken()),
      'heal.status': () => healStatusOf('n2', { repair }),
    });
    expect(records).toMatchObject([{ outcome }]);
  },
);

it('after a lost response, a replacement waits for the repair to start instead of requesting another', async () => {
  const lost = vi.fn(() =>
    Promise.reject(new ResponseLostError('member.replace', new LinkError('closed', 'reset'))),
  );
  let polls = 0;
  const records = await replace({
    'member.replace': ({ dryRun }) => (dryRun ? response(false) : lost()),
    'heal.status': () => healStatusOf('n2', { repair: ++polls > 2 ? repair : null }),
  });
  expect(records).toMatchObject([{ outcome: 'ok' }]);
  expect(lost).toHaveBeenCalledOnce();
});

it('refuses to replace a healthy member if the etcd binary installed on its host is too old to rejoin', async () => {
  const observation = {
    etcd: { kind: 'answering', healthy: true, version: '3.5.36' },
    pendingRestart: { etcd: '3.4.23' },
  };
  expect(await replace({ 'node.observe': () => observation as never }, ['n2'])).toMatchObject([
    { outcome: 'refused' },
  ]);
});

async function replaceable(guards: ReturnType<typeof failedGuard>[] = []) {
  const cluster = await runningCluster();
  cluster.node('n2').handlers['member.replace'] = ({ dryRun }) => {
    if (!dryRun) cluster.history.push('replace n2');
    return { ...response(!dryRun), guards };
  };
  return { cluster, change: replaceMemberChange(cluster.context, 'n2') };
}

it('a member is replaced only after confirmation, even while the state directory is locked', async () => {
  const { cluster, change } = await replaceable([{ guard: 'quorum', ok: true, reason: '' }]);
  cluster.node('n2').pendingRestart.etcd = '3.5.31';
  await expect(cluster.run(change, {})).rejects.toThrow('requires confirmation');
  await cluster.state.whileLocked('another command', () => cluster.run(change));
  expect(cluster.history).toEqual(['replace n2']);
});

it('a member is not replaced if a safety check fails or the installed etcd skips a minor version', async () => {
  const { cluster, change } = await replaceable([failedGuard('quorum')]);
  await cluster.run(change);
  cluster.node('n2').pendingRestart.etcd = '3.7.4';
  await expect(cluster.run(change)).rejects.toThrow('may be unable to rejoin');
  expect(cluster.history).toEqual([]);
});

it('a removed node is readmitted under the state lock, and other removed nodes stay out', async () => {
  const { cluster, change } = await replaceable([failedGuard('wanted')]);
  await cluster.editRecord({ unwanted: ['n2', 'n9'] });
  await expect(cluster.state.whileLocked('another command', () => cluster.run(change))).rejects.toThrow(
    'locked',
  );
  await cluster.run(change);
  expect(cluster.node('n0').spec?.unwanted).toEqual(['n9']);
});

it('a confirmation does not cover a loss of writes that is found after the prompt', async () => {
  const guards: ReturnType<typeof failedGuard>[] = [];
  const { cluster, change } = await replaceable(guards);
  const findLoss = () => guards.push({ guard: 'discardsWrites', ok: true, reason: '20 entries' });
  await expect(cluster.runWithPrompt(change, findLoss)).rejects.toThrow('has changed');
  expect(cluster.history).toEqual([]);
});
