/**
 * Deletes the first-start permit, a marker file that allows etcd to start with an empty data directory. The file is
 * deleted as soon as etcd has created a WAL or has stopped. If etcd crashes before writing anything, the file is kept
 * for up to a minute so that the start can be retried.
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
