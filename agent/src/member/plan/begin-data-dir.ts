/**
 * Marks a data directory as `begun` once it has a WAL. From then on, the member must never start with an empty
 * directory.
 *
 * The rule applies if the WAL belongs to our cluster and the directory is not yet marked. It never applies to a
 * directory that was claimed for another cluster; see `rejoinMisled`.
 */
import type { Local } from './local.js';
import type { RuleOutcome } from './step.js';

export function beginDataDir({ dataDir, stage }: Local): RuleOutcome {
  if (dataDir.kind === 'ours' && dataDir.hasWal && stage !== 'begun' && stage !== 'claimedForOther') {
    return { kind: 'step', step: { kind: 'recordBegun' } };
  }
  return { kind: 'nothing' };
}
