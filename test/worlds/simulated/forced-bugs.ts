/** Planted bugs in the protection of the last copy, each with a seed of run-forced.ts that detects it. */
import { type PlantedBug, withFalseObservation } from './planted-bugs.js';

interface ForcedBug {
  readonly plant: PlantedBug;
  readonly breaks: 'I25';
  readonly seed: number;
}

export const plantedForcedBugs: Readonly<Record<string, ForcedBug>> = {
  /** Replaces a member although the cluster lacks its committed entries. */
  noLastCopyGuard: { plant: mistakenForMatch('lost'), breaks: 'I25', seed: 1 },

  /** Does not wait for a peer agent to respond. */
  silenceIsMatch: { plant: mistakenForMatch('silent'), breaks: 'I25', seed: 13 },

  /** Prunes a quarantine whose entries the cluster is not known to have. */
  unprovenCopyPruned: { plant: mistakenForMatch('inconclusive'), breaks: 'I25', seed: 3 },
};

function mistakenForMatch(verdict: 'lost' | 'silent' | 'inconclusive'): PlantedBug {
  return withFalseObservation((observed) =>
    observed.log.kind === verdict ? { ...observed, log: { ...observed.log, kind: 'matches' } } : observed,
  );
}
