/** Deliberate bugs in the handling of slow members, each with the invariant that detects it and a seed that shows it. */
import type { InvariantViolation } from './invariants.js';
import { type PlantedBug, withFalseObservation, withReplacedRule } from './planted-bugs.js';

interface SlownessBug {
  readonly plant: PlantedBug;
  readonly breaks: InvariantViolation['invariant'];
  readonly seed: number;
}

export const plantedSlownessBugs: Readonly<Record<string, SlownessBug>> = {
  /** Every claim names the same term, so the agents take each transfer for a retry. */
  transfersNotLimited: {
    breaks: 'I20',
    seed: 4,
    plant: withReplacedRule('moveSlowLeader', ({ moveSlowLeader }) => (observed) => {
      const transfer = observed.transfer && { ...observed.transfer, lastClaim: undefined };
      const outcome = moveSlowLeader!({ ...observed, transfer });
      return outcome.kind === 'step' && outcome.step.kind === 'transferLeadership'
        ? { ...outcome, step: { ...outcome.step, term: '1' } }
        : outcome;
    }),
  },
  slowTargetChosen: {
    breaks: 'I21',
    seed: 2,
    plant: withFalseObservation(({ latency, ...observed }) => {
      const peers = latency.peers.map((peer) => ({
        ...peer,
        latency: { ...peer.latency, slow: null, delayMs: (latency.own.slow?.forMs ?? 0) > 50_000 ? 1 : null },
      }));
      return { ...observed, latency: { ...latency, peers } };
    }),
  },
  slowLeaderStays: {
    breaks: 'I22',
    seed: 6,
    plant: withReplacedRule('moveSlowLeader', () => () => ({ kind: 'nothing' })),
  },
};
