import { readdirSync, statSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { BackupNode } from '../testing/backup-node.js';
import { createFile } from '../testing/data-files.js';
import { timelinePaths } from './archive/layout.js';
import { RevisionTimeline, type TimelinePosition } from './timeline.js';

function setUp() {
  const node = new BackupNode();
  const timeline = new RevisionTimeline(node.host, () => undefined);
  const record = () => {
    const sample = { atMs: 1, revision: 1, minIndex: 1, maxIndex: 1 };
    timeline.position = { history: 'a', sample } as TimelinePosition;
    return timeline.poll(true);
  };
  const [previous, current] = timelinePaths(timeline.directory, 'a');
  return { node, timeline, record, previous, current };
}

test('the previous file is replaced only once the current one exceeds its limit', async () => {
  const { record, previous, current } = setUp();
  createFile(previous);
  truncateSync(createFile(current), 12 * 1024 ** 2);
  await record();
  expect(statSync(previous).size).toBe(0);
  const { size } = statSync(current);
  await record();
  expect(statSync(previous).size).toBe(size);
});

test('a new history keeps the eight newest files, and forgetting it removes only its own', async () => {
  const { node, timeline, record, previous } = setUp();
  for (const name of '123456789') createFile(join(timeline.directory, name));
  const { stat } = node.files;
  node.files.stat = async (path) => ({ ...(await stat(path)), changedMs: Number(path.at(-1)) });
  await record();
  createFile(previous);
  await timeline.forget('a');
  expect([readdirSync(timeline.directory).sort().join(''), timeline.position]).toEqual([
    '23456789',
    undefined,
  ]);
});
