/**
 * The permit covers the first start, plus retries within one minute if etcd crashes before writing anything. It is
 * revoked once a WAL exists or no start is in progress.
 *
 * Preconditions: the permit file exists, and either a WAL exists or etcd is neither running nor starting.
 */
import type { Local } from './local.js';
import type { RuleOutcome } from './step.js';

export function retireFirstStartPermit({ firstStartPermit, dataDir, etcdMoves }: Local): RuleOutcome {
  if (!firstStartPermit) return { kind: 'nothing' };
  if (dataDir.hasWal)
    return { kind: 'step', step: { kind: 'removePermit', why: 'etcd has written its WAL' } };
  if (!etcdMoves) return { kind: 'step', step: { kind: 'removePermit', why: 'etcd is not being started' } };
  return {
    kind: 'waiting',
    reason: 'etcd is starting on an empty data directory and has not written its WAL yet',
  };
}
