import { describe, expect, it } from 'vitest';
import { type HashComparisonInput, hashComparisonPair } from './hash-comparison-pair.js';
import { journal, observed, peer, testMemberId, unreachablePeer } from './testdata/observed-states.js';

const hourMs = 3_600_000;
const statuses = (dbSizeBytes = 20_480) =>
  [0, 1, 2].map((at) => ({ memberId: testMemberId(at), dbSizeBytes }));
const due = (change: Partial<HashComparisonInput>, sinceMs: number, memberStatuses = statuses()) =>
  hashComparisonPair(observed(change), memberStatuses, sinceMs);

describe("without a CORRUPT alarm, the local member's key hashes", () => {
  it('are compared once with those of the most recently started member', () => {
    const peers = [peer(0, { etcdForMs: 40_000 }), peer(1)];
    expect(due({ peers }, 100_000)).toEqual([testMemberId(2), testMemberId(0)]);
    expect(due({ peers }, 30_000)).toBeUndefined();
  });

  it('are compared after every local start and once an hour', () => {
    const service = { ...observed().service, upMs: 31_000 };
    expect(due({ service }, Number.POSITIVE_INFINITY)).toEqual([testMemberId(2), testMemberId(0)]);
    expect(due({ service }, 1_000)).toBeUndefined();
    expect(due({}, hourMs)).toEqual([testMemberId(2), testMemberId(0)]);
  });

  it('are compared on a staggered schedule, in which the third agent waits 30 seconds', () => {
    const peers = [peer(0, { etcdForMs: 20_000 }), peer(1)];
    expect(due({ peers }, hourMs)).toBeUndefined();
    expect(due({ peers, localNode: { ...observed().localNode, node: 'a' } }, hourMs)).toEqual([
      testMemberId(2),
      testMemberId(0),
    ]);
  });

  it('are compared only after a local start and every six hours if the database is large', () => {
    const large = statuses(2 * 1024 ** 3);
    const service = { ...observed().service, upMs: 24 * hourMs };
    expect(due({ service }, hourMs, large)).toBeUndefined();
    expect(due({ service }, 6 * hourMs, large)).toHaveLength(2);
    expect(due({ service: { ...service, upMs: 60_000 } }, hourMs, large)).toHaveLength(2);
  });

  it('are not compared if a status is missing, a repair is in progress or no peer is reachable', () => {
    expect(due({}, hourMs, statuses().slice(1))).toBeUndefined();
    expect(due({ journal: journal() }, hourMs)).toBeUndefined();
    expect(due({ peers: [unreachablePeer(0), unreachablePeer(1)] }, hourMs)).toBeUndefined();
  });
});
