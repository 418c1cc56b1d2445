/** Tests that two agents never stop their members at once, under any ordering and delay that the healer allows. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { ReportedStopClaim } from '../reported-claim.js';
import { guardPrecedence, type LocalStopClaim, stopClaimOf } from './guards/precedence.js';
import type { PeerFacts } from './observed-state.js';
import { cluster, observed, peer, testMemberId } from './testdata/observed-states.js';

const nodes = [0, 1, 2];
/** Time limits for observing, acting and stopping etcd. See `actWithinMs` and `gracefulStopMsMax`. */
const observeMsMax = 2_000;
const actMsMax = 4_500;
const stopMsMax = 2_000;

interface Stop {
  readonly polledMs: number;
  readonly finishedMs: number;
}

/** Generates pseudorandom numbers between 0 and 1 (mulberry32). */
function seededRandom(seed: number): () => number {
  let state = seed;
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}

/** Runs one simulation and returns the stops in order of completion. */
function simulate(random: () => number): readonly Stop[] {
  const events: { readonly atMs: number; readonly run: () => void }[] = [];
  let nowMs = 0;
  const after = (ms: number, run: () => void) => events.push({ atMs: nowMs + ms, run });
  const stops: Stop[] = [];
  const views = nodes.map((node) => peer(node));
  const serves = nodes.map(() => true);
  const votes = nodes.map(() => true);

  const begin = (node: number) => {
    const reportedClaim = new ReportedStopClaim();
    const wantsMs = random() * 15_000;
    const round = () => {
      const wants = nowMs >= wantsMs;
      const etcd = !serves[node] ? 'down' : random() < 0.1 ? 'unhealthy' : 'healthy';
      const view = peer(node, { intent: wants ? 'repairing' : 'none', etcd });
      views[node] = view;
      if (view.kind === 'up') reportedClaim.report(stopClaimOf(view.view), nowMs);
      if (wants && serves[node]) observation(reportedClaim.reported(nowMs));
      else after(random() * 1_000, round);
    };
    const observation = (own: LocalStopClaim) => {
      const polledMs = nowMs;
      const observedPeers: PeerFacts[] = [];
      const voters = nodes.filter((each) => votes[each]);
      const healthy = voters.filter((each) => serves[each] && random() > 0.1);
      for (const other of nodes.filter((each) => each !== node))
        after(random() * observeMsMax, () => observedPeers.push(views[other]!));
      after(observeMsMax, () => {
        const localNode = { ...observed().localNode, node: `etcd${node}`, memberId: testMemberId(node) };
        const { ok } = guardPrecedence(
          { localNode, peers: observedPeers, cluster: cluster(voters, healthy) },
          own,
        );
        if (!ok) return after(random() * 1_000, round);
        return after(random() * (actMsMax - observeMsMax) + random() * stopMsMax, () => {
          serves[node] = false;
          stops.push({ polledMs, finishedMs: nowMs });
          after(random() * 1_000, round);
          after(random() * 5_000, () => {
            votes[node] = false;
          });
        });
      });
    };
    after(random() * 1_000, round);
  };
  nodes.forEach(begin);
  while (nowMs < 120_000 && stops.length < nodes.length) {
    events.sort((a, b) => a.atMs - b.atMs);
    const next = events.shift()!;
    nowMs = next.atMs;
    next.run();
  }
  return stops;
}

it('without the cluster lock, agents stop their members one at a time, each using a poll begun after the previous stop', async () => {
  await fc.assert(
    fc.property(fc.integer(), (seed) => {
      const stops = simulate(seededRandom(seed));
      expect(stops.length).toBe(nodes.length);
      stops.slice(1).forEach(({ polledMs }, at) => {
        expect(polledMs).toBeGreaterThanOrEqual(stops[at]!.finishedMs);
      });
    }),
    { numRuns: 1_000 },
  );
});
