/** Checks that a dry run changes nothing and never resumes an unfinished operation. */
import { randomUUID } from 'node:crypto';
import { expect, it } from 'vitest';
import { silentContext } from '../../../base/context.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import { bootstrappedTestCluster } from '../../../testing/fake-agents.js';
import { restoreHandler, restoreUndoHandler } from './restore.js';

const flags = {
  until: undefined,
  recoveryFile: undefined,
  credentialsFile: undefined,
  resume: false,
  unsupported: [],
  without: [],
  bumpRevision: undefined,
  skipHashCheck: false,
  exact: false,
  dryRun: true,
  yes: false,
  confirm: undefined,
  timeoutMs: 1_000,
};

async function contextWithUnfinished(underWay: Partial<ClusterRecord['underWay']>) {
  const { cluster, record } = await bootstrappedTestCluster();
  const base = { id: randomUUID(), command: 'coordinator restore --resume', nodes: ['n0', 'n1', 'n2'] };
  await cluster.state.writeJson({ ...record, underWay: { ...base, ...underWay } }, 'bootstrap.json');
  return {
    ...silentContext(cluster.state.path),
    progress: { phase: () => Promise.reject(new Error('it began')) },
  };
}

it('restore FILE --dry-run refuses instead of resuming an unfinished restore', async () => {
  const snapshot = { sha256: 'a'.repeat(64), bytes: 1, bumpRevision: 0 };
  const context = await contextWithUnfinished({ kind: 'restore', snapshot });
  await expect(restoreHandler(context, { ...flags, snapshot: 'a.db' })).rejects.toMatchObject({
    parts: { exit: 'refused', what: expect.stringContaining('a restore has not finished') },
  });
});

it('restore undo --dry-run refuses instead of resuming an unfinished rollback', async () => {
  const context = await contextWithUnfinished({ kind: 'undo', of: randomUUID() });
  await expect(restoreUndoHandler(context, flags)).rejects.toMatchObject({
    parts: { exit: 'refused', what: expect.stringContaining('the rollback of a restore has not finished') },
  });
});
