import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { expect, test } from 'vitest';
import { programPaths } from '../support/programs.js';

test('a worker whose agent exited while it was starting kills itself', async () => {
  const previousParent = String(process.ppid);
  const worker = spawn(process.execPath, [programPaths.agent, 'upload-worker', previousParent], {
    detached: true,
    timeout: 120_000,
  });
  expect(await once(worker, 'exit')).toEqual([null, 'SIGKILL']);
});
