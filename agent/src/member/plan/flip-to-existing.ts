/**
 * etcd ignores `initial-*` once it has a WAL. Leaving the state at `new` is dangerous: after data loss, etcd would
 * bootstrap a second, single-member cluster.
 *
 * Preconditions: a WAL for our cluster exists, and the state in etcd.conf is `new`.
 */
import type { Local } from './local.js';
import type { RuleOutcome } from './step.js';

export function flipToExisting({ hasSpec, dataDir, confState }: Local): RuleOutcome {
  if (!hasSpec || confState !== 'new') return { kind: 'nothing' };
  if (dataDir.kind === 'ours' && dataDir.hasWal) return { kind: 'step', step: { kind: 'flipConf' } };
  return {
    kind: 'waiting',
    reason: 'the initial cluster state in etcd.conf stays "new" until etcd has written its WAL',
  };
}
