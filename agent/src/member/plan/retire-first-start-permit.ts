/**
 * Revokes the first-start permit, which allows etcd to start with an empty data directory. The permit is revoked as
 * soon as a WAL exists or etcd is neither running nor starting. If etcd crashes before writing anything, the permit
 * remains valid for retries during the first minute.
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
