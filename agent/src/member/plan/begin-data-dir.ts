/**
 * Marks a data directory as `begun` once it has a WAL. From then on, the member must never start with an empty
 * directory.
 *
 * Preconditions: a WAL for our cluster exists, and `begun` is not yet recorded. A directory claimed for another cluster
 * is excluded regardless of its WAL; see `rejoinMisled`.
 */
import type { Local } from './local.js';
import type { RuleOutcome } from './step.js';

export function beginDataDir({ dataDir, stage }: Local): RuleOutcome {
  if (dataDir.kind === 'ours' && dataDir.hasWal && stage !== 'begun' && stage !== 'claimedForOther') {
    return { kind: 'step', step: { kind: 'recordBegun' } };
  }
  return { kind: 'nothing' };
}
