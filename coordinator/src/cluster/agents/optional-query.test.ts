import { Fault } from '@etcd-agent/protocol';
import { expect, onTestFinished, test, vi } from 'vitest';
import { setNoticeListener } from '../../base/notices.js';
import { runningCluster } from '../../testing/running-cluster.js';
import { queryEvents } from '../events/query-events.js';
import { openCluster } from '../record/open-cluster.js';
import { viewAgents } from '../status/gather-agents.js';
import { collectAnswers, queryOptional, requireAnswers } from './optional-query.js';

const broken = () => Promise.reject(new Fault('failed', 'I/O error'));

test('a query is answered or has failed twice', async () => {
  const [link] = (await runningCluster()).connect().links;
  const once = vi.fn().mockImplementationOnce(broken).mockResolvedValue(undefined);
  const twice = vi.fn(broken);
  expect(await queryOptional(link!, once)).toEqual({ kind: 'answered', value: undefined });
  expect(await queryOptional(link!, twice)).toMatchObject({ kind: 'failed' });
  expect(twice).toHaveBeenCalledTimes(2);
});

test('a failed query stops a guard with its cause, and is announced by any other caller', async () => {
  const { links } = (await runningCluster()).connect();
  const query = ({ nodeAddress: { name } }: (typeof links)[number]) =>
    name === 'n0' ? broken() : Promise.resolve(name);
  const notices: string[] = [];
  setNoticeListener((text) => notices.push(text));
  onTestFinished(() => setNoticeListener(() => {}));
  await expect(requireAnswers(links, 'the disk', query)).rejects.toThrow(
    /cannot read the disk from n0: .*I\/O error/,
  );
  expect(await collectAnswers(links, 'the disk', query)).toMatchObject([{ value: 'n1' }, { value: 'n2' }]);
  expect(notices).toEqual([expect.stringMatching(/^warning: cannot read the disk from n0/)]);
});

test.each([
  ['peer.view', 'view'],
  ['heal.status', 'healing'],
  ['heal.durations', 'waitDurations'],
  ['peer.latency', 'latency'],
  ['files.rewritten', 'rewritten'],
  ['outages.list', 'outages'],
  ['clients.rejected', 'rejected'],
  ['disk.budget', 'diskBudget'],
  ['stateCopy.describe', 'stateCopy'],
] as const)('status lists a failed %s', async (method, fact) => {
  const cluster = await runningCluster();
  cluster.node('n1').handlers[method] = broken;
  const { unread } = await viewAgents(await openCluster(''), await cluster.record());
  expect(unread).toEqual([{ fact, node: 'n1', why: expect.stringContaining('I/O error') }]);
});

test('events says whose outages are missing', async () => {
  const cluster = await runningCluster();
  cluster.node('n1').handlers['outages.list'] = broken;
  cluster.node('n2').handlers['outages.list'] = () => ({ reports: [], damagedLines: 2 });
  const { history } = await queryEvents('', { node: undefined, sinceMs: undefined, limit: undefined });
  expect(history).toMatchObject({
    hasFailedQuery: true,
    warnings: [
      expect.stringContaining('cannot read the outages from n1'),
      expect.stringContaining('n2 has 2 damaged lines'),
    ],
  });
});
