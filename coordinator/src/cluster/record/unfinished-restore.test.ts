import { randomUUID } from 'node:crypto';
import { expect, test } from 'vitest';
import { bootstrappedTestCluster } from '../../testing/fake-agents.js';
import { isResumeOnly, resumeRecoverCommand, resumeRestoreCommand } from './unfinished-restore.js';

test('an interrupted restore can be undone, but a recovery or an undo can only be resumed', async () => {
  const { cluster, record } = await bootstrappedTestCluster();
  const operation = { id: randomUUID(), command: resumeRestoreCommand, nodes: ['n0'] };
  const snapshot = { sha256: '0'.repeat(64), bytes: 1, bumpRevision: 0 };
  const restore = { ...operation, kind: 'restore', snapshot } as const;
  const during = (change: Partial<typeof record>) => isResumeOnly(cluster.state, { ...record, ...change });
  expect(await during({})).toBe(false);
  expect(await during({ underWay: restore })).toBe(false);
  expect(await during({ underWay: { ...restore, command: resumeRecoverCommand } })).toBe(true);
  expect(await during({ underWay: restore, undoes: randomUUID() })).toBe(true);
  expect(await during({ underWay: { ...operation, kind: 'undo', of: randomUUID() } })).toBe(true);
});
