import { Fault } from '@etcd-agent/protocol';
import { expect, onTestFinished, test, vi } from 'vitest';
import { setNoticeListener } from '../../base/notices.js';
import { runningCluster } from '../../testing/running-cluster.js';
import { queryEvents } from '../events/query-events.js';
import { openCluster } from '../record/open-cluster.js';
import { viewAgents } from '../status/gather-agents.js';
import { collectAnswers, queryOptional, requireAnswers } from './optional-query.js';
import { agentFeatureLevels } from './query-agents.js';

const broken = () => Promise.reject(new Fault('failed', 'I/O error'));
const unknown = () => Promise.reject(new Fault('unknownMethod', 'unknown method'));

test('a query is answered, too new for the agent, or has failed twice', async () => {
  const [link] = (await runningCluster()).connect().links;
  const once = vi.fn().mockImplementationOnce(broken).mockResolvedValue(undefined);
  const twice = vi.fn(broken);
  const tooNew = vi.fn(unknown);
  expect(await queryOptional(link!, once)).toEqual({ kind: 'answered', value: undefined });
  expect(await queryOptional(link!, twice)).toMatchObject({ kind: 'failed' });
  expect(await queryOptional(link!, tooNew)).toEqual({ kind: 'tooOld' });
  expect([twice, tooNew].map(({ mock }) => mock.calls.length)).toEqual([2, 1]);
});

test('a failed query stops a guard with its cause, and is announced by any other caller', async () => {
  const { links } = (await runningCluster()).connect();
  const query = ({ nodeAddress: { name } }: (typeof links)[number]) =>
    name === 'n2' ? Promise.resolve(name) : (name === 'n0' ? broken : unknown)();
  const notices: string[] = [];
  setNoticeListener((text) => notices.push(text));
  onTestFinished(() => setNoticeListener(() => {}));
  await expect(requireAnswers(links, 'the disk', query)).rejects.toThrow(
    /cannot read the disk from n0: .*I\/O error/,
  );
  expect(await collectAnswers(links, 'the disk', query)).toMatchObject([{ value: 'n2' }]);
  expect(notices).toEqual([expect.stringMatching(/^warning: cannot read the disk from n0/)]);
});

test('an agent whose level is unknown passes no check of its capabilities', async () => {
  const cluster = await runningCluster();
  cluster.node('n1').handlers['agent.level'] = broken;
  await expect(agentFeatureLevels(cluster.connect())).rejects.toThrow('from n1');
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
] as const)('status lists a failed %s, but not an agent that is too old for it', async (method, fact) => {
  const cluster = await runningCluster();
  cluster.node('n0').handlers[method] = unknown;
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
