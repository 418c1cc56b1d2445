import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { linuxFiles, systemClock } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import { expect, onTestFinished, test } from 'vitest';
import type { AgentHost } from '../../host/agent-host.js';
import { SnapshotHistory } from './snapshot-history.js';

const specOf = (incarnationId: string, ...previous: string[]) =>
  ({
    cluster: { bootstrapId: incarnationId, previous: previous.map((id) => ({ bootstrapId: id })) },
    snapshots: {},
  }) as MemberSpec;

/**
 * Returns a function that starts an agent with a spec and snapshots, and lists the snapshots that are not discarded.
 */
function agentHost() {
  const stateDir = mkdtempSync(join(tmpdir(), 'history-'));
  onTestFinished(() => rmSync(stateDir, { recursive: true }));
  const host = { files: linuxFiles, clock: systemClock, paths: { stateDir } } as AgentHost;
  return async (spec: MemberSpec, takenAt: string[], incarnationId?: string) => {
    const history = new SnapshotHistory(host);
    await history.sync(spec, async () => ({ takenAt, incarnationId }));
    return { history, current: takenAt.filter((at) => !history.isDiscarded(at)) };
  };
}

test('after a restore, earlier snapshots immediately stop counting as current, even across an agent restart', async () => {
  const start = agentHost();
  const { history } = await start(specOf('A'), ['a1']);
  expect(history.observe(specOf('A'))).toBe(false);
  expect(history.isDiscarded('a1')).toBe(false);
  expect(history.observe(specOf('B', 'A'))).toBe(true);
  expect(history.isDiscarded('a1')).toBe(true);
  expect((await start(specOf('B', 'A'), ['a1'])).current).toEqual([]);
  expect((await start(specOf('B', 'A'), ['a1', 'b1'])).current).toEqual(['b1']);
});

test('after a restore is undone, earlier snapshots stop counting as current, even if the agent missed the restore itself', async () => {
  const start = agentHost();
  await start(specOf('A'), ['a1']);
  expect((await start(specOf('A', 'B'), ['a1'], 'A')).current).toEqual([]);
});

test('after an agent upgrade, existing snapshots count as current only if they were taken since the last restore', async () => {
  expect((await agentHost()(specOf('B', 'A'), ['b1'], 'B')).current).toEqual(['b1']);
  expect((await agentHost()(specOf('B', 'A'), ['a1'], 'A')).current).toEqual([]);
});
