/** Replays docs/tutorials/playground.md in one shell. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { createWorkspace, expectExit, processesUsingDir, repoRoot, runProgram } from '../support/index.js';
import { readTutorial } from '../support/tutorial.js';

test('the playground tutorial repairs a member, undoes a delete and prints what the page shows', async () => {
  const home = createWorkspace('tutorial');
  const dir = join(home, 'playground');
  const blocks = readTutorial('playground.md', {
    '/tmp/playground': dir,
    // The reader copies the revision from the log, and answers both prompts.
    REVISION: `"$(coordinator data log /app/ 2>&1 | sed -n '$s/.* --deleted //p')" --yes`,
    '--converge': '--converge --yes',
  });
  const script = `cd '${repoRoot}'; exec 2>&1\n${blocks.map(({ text }) => text).join('echo END-OF-BLOCK\n')}`;
  // The PATH includes node, but neither etcdctl nor this checkout.
  const env = {
    COORDINATOR_CHECKOUT: repoRoot,
    HOME: home,
    PATH: `${dirname(process.execPath)}:/usr/bin:/bin`,
  };
  const outcome = await runProgram('/bin/bash', ['-ec', script], { env, timeoutMs: 280_000 });
  expectExit(outcome, 0);

  const outputs = outcome.stdout.split('END-OF-BLOCK\n');
  expect(blocks.flatMap(({ prints }) => prints).length).toBeGreaterThan(5);
  for (const [at, { prints }] of blocks.entries())
    for (const line of prints) expect(outputs[at]).toContain(line);
  // The keys are read after the repair and after the undo.
  expect(outcome.stdout.match(/^\/app\/color\nblue\n\/app\/size\nlarge$/gm)).toHaveLength(2);
  expect([processesUsingDir(home), existsSync(dir)]).toEqual([[], false]);
}, 300_000);
