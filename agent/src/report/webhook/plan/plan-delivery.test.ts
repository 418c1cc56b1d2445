import { expect, test } from 'vitest';
import { claimWaitMsMax, type DeliveryInputs, planDelivery } from './plan-delivery.js';

const key = 'prod/quorumLost';
const claims = (node: string, claim = key) => ({ node, claim, delivered: [] });
const delivered = (...ages: ['firing' | 'resolved', number][]) => ({
  node: 'a',
  claim: null,
  delivered: ages.map(([status, ageMs]) => ({ key, status, ageMs })),
});
const decide = (change: Partial<DeliveryInputs>) =>
  planDelivery({
    node: 'b',
    notice: { key, status: 'firing' },
    queuedMs: 1_000,
    previousMs: Number.POSITIVE_INFINITY,
    isClaiming: true,
    waitedMs: 0,
    peers: [],
    ...change,
  });

test('an agent sends if no peer answers, or if no peer is sending the same problem', () => {
  expect(decide({}).kind).toBe('send');
  expect(decide({ peers: [claims('a', 'prod/quotaFull')] }).kind).toBe('send');
});

test('if two agents claim a problem at once, both wait and only the first by name keeps its claim', () => {
  expect(decide({ peers: [claims('a')] })).toEqual({ kind: 'wait', isClaiming: false });
  expect(decide({ peers: [claims('c')] })).toEqual({ kind: 'wait', isClaiming: true });
});

test('an agent that has withdrawn its claim renews it before it sends', () => {
  expect(decide({ isClaiming: false })).toEqual({ kind: 'wait', isClaiming: true });
});

test('a peer that never releases its claim does not suppress the message', () => {
  expect(decide({ peers: [claims('a')], waitedMs: claimWaitMsMax }).kind).toBe('send');
});

test('a message that a peer has delivered is skipped, unless the problem has ended since', () => {
  expect(decide({ peers: [delivered(['firing', 5_000])] })).toEqual({ kind: 'skip', ageMs: 5_000 });
  expect(decide({ peers: [delivered(['firing', 5_000]), delivered(['resolved', 2_000])] }).kind).toBe('send');
});

test('the end of an earlier outage does not stand in for the end of one that only this agent reported', () => {
  const notice = { key, status: 'resolved' } as const;
  expect(decide({ notice, previousMs: 60_000, peers: [delivered(['resolved', 90_000])] }).kind).toBe('send');
  expect(decide({ notice, previousMs: 60_000, peers: [delivered(['resolved', 3_000])] }).kind).toBe('skip');
});

test('a backlog is skipped if a peer delivered the same outage, but not if it delivered an earlier one', () => {
  const backlog = { peers: [delivered(['firing', 9_000], ['resolved', 8_000])] };
  expect(decide({ ...backlog, queuedMs: 600_000 }).kind).toBe('skip');
  expect(decide({ ...backlog, queuedMs: 5_000 }).kind).toBe('send');
});
