/** Tests that pruning removes either exactly the snapshots that the operator confirmed or none at all. */
import { randomUUID } from 'node:crypto';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { sha256OfFile } from '@etcd-agent/platform';
import type { StoredSnapshot } from '@etcd-agent/protocol';
import { beforeEach, expect, it, vi } from 'vitest';
import { silentContext } from '../../../base/context.js';
import * as connect from '../../../cluster/link/connect.js';
import * as authority from '../../../store/ca/authority.js';
import { recordSurvivorSnapshots } from '../../../store/state/recovery-files.js';
import { savedSnapshots, tryUpdateSnapshotIndex } from '../../../store/state/saved-snapshots.js';
import { bootstrappedTestCluster, fakeLink } from '../../../testing/fake-agents.js';
import { runChange } from '../../runner/run-change.js';
import { pruneSnapshotsChange } from './prune.js';

// Test files share loaded modules, so vi.mock would depend on their order.
beforeEach(() => {
  vi.spyOn(authority, 'readLinkCredentials').mockResolvedValue(undefined as never);
  vi.spyOn(authority, 'readAdminCredentials').mockResolvedValue(undefined as never);
  vi.spyOn(connect, 'connectToNodes').mockResolvedValue({ links: [], failures: [] });
  return () => vi.restoreAllMocks();
});

/** Prunes the older of two verified snapshots. `duringPrompt` runs while the prompt is open, before the operator confirms. */
async function prune(duringPrompt: (newer: string) => void, underWay?: object) {
  const { cluster, record } = await bootstrappedTestCluster();
  await cluster.state.writeJson({ ...record, underWay }, 'bootstrap.json');
  const [older, newer] = ['older', 'newer'].map((name) => cluster.state.file(`${name}.db`)) as [
    string,
    string,
  ];
  const content = {
    ...{ revision: '7', keys: 1, hash: 1, compactRevision: '-1' },
    ...{ dbSizeBytes: 1, etcdMinor: '3.5', tookMs: 1 },
  };
  for (const [day, file] of [older, newer].entries()) {
    writeFileSync(file, `${day}`);
    const at = `2026-01-0${day + 1}T00:00:00.000Z`;
    const note = { file, node: 'n0', at, revision: '7', keys: 1, bytes: 1, sha256: await sha256OfFile(file) };
    await tryUpdateSnapshotIndex(cluster.state, 'test', (notes) => [
      ...notes,
      { ...note, verified: { at, on: 'n0', content } },
    ]);
  }
  const prompt = async () => {
    duringPrompt(newer);
    return 'y';
  };
  const context = { ...silentContext(cluster.state.path), terminal: { show() {}, prompt } };
  await runChange(context, pruneSnapshotsChange(context, { keep: 1, maxAgeMs: 1e12 }));
  const listed = (await savedSnapshots(cluster.state)).map(({ file }) => file);
  return { older, newer, listed };
}

it('the older snapshot is deleted after confirmation', async () => {
  const { older, newer, listed } = await prune(() => {});
  expect(listed).toEqual([newer]);
  expect([older, newer].map((file) => existsSync(file))).toEqual([false, true]);
});

it('a file of the same size that has replaced the older snapshot is kept', async () => {
  const { older } = await prune((newer) => writeFileSync(newer.replace('newer', 'older'), 'x'));
  expect(existsSync(older)).toBe(true);
});

it('nothing is deleted if the newer snapshot disappears during the prompt', async () => {
  let older = '';
  const pruned = prune((newer) => {
    older = newer.replace('newer', 'older');
    rmSync(newer);
  });
  await expect(pruned).rejects.toMatchObject({ parts: { exit: 'refused' } });
  expect(existsSync(older)).toBe(true);
});

it('pruning is refused during an unfinished restore, which may need a snapshot to resume', async () => {
  const restoring = {
    ...{ kind: 'restore', id: randomUUID(), command: 'coordinator restore --resume', nodes: ['n0'] },
    snapshot: { sha256: '0'.repeat(64), bytes: 1, bumpRevision: 0 },
  };
  const onPrompt = vi.fn();
  await expect(prune(onPrompt, restoring)).rejects.toMatchObject({ parts: { exit: 'refused' } });
  expect(onPrompt).not.toHaveBeenCalled();
});

const noZeroedValues = { 'snapshot.zeroed': () => ({ unsettled: [] }) };

const copy = (day: number, verified: object | null = null) =>
  ({
    name: `${day}.snapshot.db`,
    sha256: `${day}`.repeat(64),
    bytes: 1,
    at: `2026-01-0${day}T00:00:00.000Z`,
    origin: 'received',
    seal: 'right',
    verified,
  }) as StoredSnapshot;

it("superseded copies are pruned on every host, except a survivor's snapshot that has not been downloaded", async () => {
  const { cluster, record } = await bootstrappedTestCluster();
  await recordSurvivorSnapshots(cluster.state, record.bootstrapId, [{ node: 'n0', snapshot: copy(1) }]);
  const stored = [
    [copy(1), copy(3, {})],
    [copy(2), copy(3)],
  ];
  const links = stored.map((snapshots, at) =>
    fakeLink(cluster.nodeAddresses[at]!, {
      ...noZeroedValues,
      'snapshot.list': () => ({ snapshots }) as never,
    }),
  );
  vi.spyOn(connect, 'connectToNodes').mockResolvedValue({ links, failures: [] });
  const context = silentContext(cluster.state.path);
  const { steps } = await runChange(context, pruneSnapshotsChange(context, { keep: 1, maxAgeMs: 1 }), {
    dryRun: true,
  });
  expect(steps).toEqual(['remove n1: 2.snapshot.db']);
});

it('only the agent that has a superseded copy deletes it, and its failure fails the command', async () => {
  const { cluster } = await bootstrappedTestCluster();
  const stored = [
    [{ ...copy(1), origin: 'scheduled' }, copy(3, {})],
    [copy(2), copy(3, {})],
  ];
  const forget = vi.fn().mockReturnValue({});
  const links = stored.map((snapshots, at) =>
    fakeLink(cluster.nodeAddresses[at]!, {
      ...noZeroedValues,
      'snapshot.list': () => ({ snapshots }) as never,
      'snapshot.forget': ({ sha256 }) => forget(at, sha256),
    }),
  );
  vi.spyOn(connect, 'connectToNodes').mockResolvedValue({ links, failures: [] });
  const context = { ...silentContext(cluster.state.path), terminal: { show() {}, prompt: async () => 'y' } };
  const run = () => runChange(context, pruneSnapshotsChange(context, { keep: 1, maxAgeMs: 1 }));
  await run();
  expect(forget.mock.calls).toEqual([[1, copy(2).sha256]]);
  forget.mockRejectedValue(new Error('read-only file system'));
  await expect(run()).rejects.toThrow();
});
