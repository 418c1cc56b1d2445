import { readdirSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { temporaryDirectory } from '../testing/scratch.js';
import { isAlive, removeStaleTemporaries } from './temporary-file.js';

test("only an old file with exactly the name of an exited writer's temporary file is removed", async () => {
  const directory = temporaryDirectory();
  // This PID is above the kernel's limit.
  const stale = '.conf.99999999.0123456789ab.etcd-agent-tmp';
  const recent = stale.replace('ab.', 'cd.');
  const kept = [
    recent,
    stale.replace('conf', 'spec'),
    stale.replace('-tmp', '-bak'),
    stale.replace('ab.', 'ab.copy.'),
    stale.replace('ab.', '.'),
    stale.replace('99999999', 'mine'),
    stale.replace('99999999', String(process.pid)),
  ];
  for (const name of [stale, ...kept]) {
    writeFileSync(join(directory, name), '');
    if (name !== recent) utimesSync(join(directory, name), 0, 0);
  }
  await removeStaleTemporaries(join(directory, 'conf'));
  expect(readdirSync(directory).sort()).toEqual(kept.sort());
});

test("another user's process counts as alive", () => {
  const kill = vi.spyOn(process, 'kill').mockImplementation(() => {
    throw Object.assign(new Error('not permitted'), { code: 'EPERM' });
  });
  onTestFinished(() => kill.mockRestore());
  expect(isAlive(process.pid)).toBe(true);
});
