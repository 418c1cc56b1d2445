import { expect, it } from 'vitest';
import { FakeNode } from '../../member/testing/fake-node.js';
import { transferIntervalMs } from '../plan/latency/move-slow-leader.js';
import { TransferHistory } from './transfer-history.js';

it('only one term is granted per interval, even if the claims are concurrent', async () => {
  const node = new FakeNode();
  const history = new TransferHistory(node.host);
  const [first, second] = await Promise.all([history.claim('4'), history.claim('5')]);
  expect(first.term).toBe(second.term);
  node.nowMs = transferIntervalMs - 1;
  expect((await history.claim('6')).term).toBe(first.term);
  node.nowMs += 1;
  expect((await history.claim('6')).term).toBe('6');
});

it.each([
  [transferIntervalMs - 1, '4'],
  [transferIntervalMs, '5'],
])('an agent that restarts %i ms after granting term 4 grants term %s', async (agoMs, term) => {
  const { host } = new FakeNode();
  const history = new TransferHistory(host);
  await history.keep({ term: '4', agoMs });
  await history.expire();
  expect((await new TransferHistory(host).claim('5')).term).toBe(term);
});
