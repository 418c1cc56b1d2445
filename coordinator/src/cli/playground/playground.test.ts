import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { silentContext } from '../../base/context.js';
import { testDirectory } from '../../testing/certified-cluster.js';
import { playgroundDownHandler } from './commands/playground.js';
import {
  isPlaygroundStoppedSince,
  type PlaygroundMarker,
  playgroundPaths,
  readPlaygroundMarker,
  runningAgents,
  writePlaygroundMarker,
} from './layout.js';
import { stopPlayground } from './playground.js';

const { progress } = silentContext('unused');
const marker: PlaygroundMarker = {
  apiVersion: 'etcd-agent/v1',
  kind: 'Playground',
  createdAt: '2026-01-01T00:00:00Z',
  etcd: 'etcd',
  nodes: [{ name: 'etcd0' }, { name: 'etcd1' }],
};

it.each([[[]], [['notes.txt']], [['playground.json']]])(
  'does not remove a directory with %j and no valid marker',
  async (names) => {
    const dir = testDirectory();
    for (const name of names) writeFileSync(join(dir, name), '{}');
    await expect(stopPlayground(dir, progress, { remove: true })).rejects.toThrow(
      names.length === 0 ? 'no playground' : 'not a playground',
    );
    expect(readdirSync(dir)).toEqual(names);
  },
);

it.skipIf(process.platform !== 'linux').each([true, false])(
  'playground down removes the directory unless --keep is set (%s)',
  async (keep) => {
    const at = playgroundPaths(testDirectory());
    await writePlaygroundMarker(at, marker);
    await playgroundDownHandler(silentContext('unused'), { dir: at.dir, keep });
    expect(existsSync(at.mark)).toBe(keep);
  },
);

it('a partial stop keeps every node in the marker', async () => {
  const at = playgroundPaths(testDirectory());
  await writePlaygroundMarker(at, marker);
  expect(await stopPlayground(at.dir, progress, { remove: false, leave: new Set(['etcd0']) })).toEqual({
    stopped: 1,
  });
  expect(await readPlaygroundMarker(at)).toEqual(marker);
});

it('a reused process ID is not an agent, and a recreated playground is not the original', async () => {
  const at = playgroundPaths(testDirectory());
  const started = {
    ...marker,
    nodes: [
      ...marker.nodes,
      { name: 'etcd2', agent: { pid: process.pid, startTicks: 0, bootId: 'earlier' } },
    ],
  };
  expect((await runningAgents(started)).size).toBe(0);
  await writePlaygroundMarker(at, started);
  expect(await isPlaygroundStoppedSince(at, started)).toBe(false);
  expect(await isPlaygroundStoppedSince(at, { ...started, createdAt: '2025-01-01T00:00:00Z' })).toBe(true);
  await writePlaygroundMarker(at, marker);
  expect(await isPlaygroundStoppedSince(at, started)).toBe(true);
});

it.runIf(process.platform === 'linux').each([[[]], [['backup', 'etcd0.copy']]])(
  'playground down deletes only its own files, and keeps %j',
  async (foreign) => {
    const at = playgroundPaths(testDirectory());
    await writePlaygroundMarker(at, marker);
    writeFileSync(at.topology, '');
    for (const name of ['etcd0', 'coordinator', '.etcd-agent-deleted-1', ...foreign])
      mkdirSync(join(at.dir, name, 'inner'), { recursive: true });
    await stopPlayground(at.dir, progress, { remove: true });
    expect(existsSync(at.dir) && readdirSync(at.dir)).toEqual(foreign.length > 0 && foreign);
  },
);
