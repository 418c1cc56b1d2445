/** Tests that two agents never stop their members at once, under any ordering and delay that the healer allows. */
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { ReportedClaim } from '../reported-claim.js';
import type { PeerFacts } from './observed-state.js';
import { claimOf, guardPrecedence, type OwnClaim } from './precedence.js';
import { cluster, id, observed, peer } from './testdata/observed-states.js';

const nodes = [0, 1, 2];
/** Time limits for observing, acting and stopping etcd. See `actWithinMs` and `gracefulStopMsMax`. */
const observeMsMax = 2_000;
const actMsMax = 4_500;
const stopMsMax = 2_000;

interface Stop {
  readonly lookedMs: number;
  readonly endedMs: number;
}

/** Generates pseudorandom numbers between 0 and 1 (mulberry32). */
function drawFrom(seed: number): () => number {
  let state = seed;
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  };
}

/** Runs one simulation and returns the stops in order of completion. */
function play(draw: () => number): readonly Stop[] {
  const events: { readonly atMs: number; readonly run: () => void }[] = [];
  let nowMs = 0;
  const after = (ms: number, run: () => void) => events.push({ atMs: nowMs + ms, run });
  const stops: Stop[] = [];
  const views = nodes.map((node) => peer(node));
  const serves = nodes.map(() => true);
  const votes = nodes.map(() => true);

  const begin = (node: number) => {
    const told = new ReportedClaim();
    const wantsMs = draw() * 15_000;
    const round = () => {
      const wants = nowMs >= wantsMs;
      const etcd = !serves[node] ? 'down' : draw() < 0.1 ? 'unhealthy' : 'healthy';
      const view = peer(node, { intent: wants ? 'repairing' : 'none', etcd });
      views[node] = view;
      if (view.kind === 'up') told.report(claimOf(view.view), nowMs);
      if (wants && serves[node]) observation(told.reported(nowMs));
      else after(draw() * 1_000, round);
    };
    const observation = (own: OwnClaim) => {
      const lookedMs = nowMs;
      const seen: PeerFacts[] = [];
      const voters = nodes.filter((each) => votes[each]);
      const healthy = voters.filter((each) => serves[each] && draw() > 0.1);
      for (const other of nodes.filter((each) => each !== node))
        after(draw() * observeMsMax, () => seen.push(views[other]!));
      after(observeMsMax, () => {
        const me = { ...observed().me, node: `etcd${node}`, memberId: id(node) };
        const { ok } = guardPrecedence({ me, peers: seen, cluster: cluster(voters, healthy) }, own);
        if (!ok) return after(draw() * 1_000, round);
        return after(draw() * (actMsMax - observeMsMax) + draw() * stopMsMax, () => {
          serves[node] = false;
          stops.push({ lookedMs, endedMs: nowMs });
          after(draw() * 1_000, round);
          after(draw() * 5_000, () => {
            votes[node] = false;
          });
        });
      });
    };
    after(draw() * 1_000, round);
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

it('every agent stops its member, based on a poll that began after the previous stop finished', () => {
  fc.assert(
    fc.property(fc.integer(), (seed) => {
      const stops = play(drawFrom(seed));
      expect(stops.length).toBe(nodes.length);
      stops.slice(1).forEach(({ lookedMs }, at) => {
        expect(lookedMs).toBeGreaterThanOrEqual(stops[at]!.endedMs);
      });
    }),
    { numRuns: 1_000 },
  );
});
