/** Replays docs/tutorials/playground.md in one shell. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { createWorkspace, expectExit, processesUsingDir, repoRoot, runProgram } from '../support/index.js';
import { ManualPage } from '../support/manual/page.js';

test('the playground tutorial repairs a member, undoes a delete and prints what the page shows', async () => {
  const home = createWorkspace('tutorial');
  const dir = join(home, 'playground');
  const values = {
    '/tmp/playground': dir,
    // The reader copies the revision from the log, and answers both prompts.
    REVISION: `"$(coordinator data log /app/ 2>&1 | sed -n '$s/.* --deleted //p')" --yes`,
    'apply -f': 'apply --yes -f',
  };
  const asShown = (printed: string) => printed.replaceAll(dir, '/tmp/playground');
  const steps = new ManualPage('docs/tutorials/playground.md', { values, asShown }).steps();
  const blocks = steps.map(({ text }) => text);
  // A reader takes longer than the agents' first sample of the revision. An earlier write has no time in the log.
  blocks[0] += `for node in etcd0 etcd1 etcd2; do until [ -s '${dir}'/$node/agent/timeline/*.txt ]; do sleep 0.1; done; done\n`;
  const script = `cd '${repoRoot}'; exec 2>&1\n${blocks.join('echo END-OF-BLOCK\n')}`;
  // The PATH includes node, but neither etcdctl nor this checkout.
  const env = {
    COORDINATOR_CHECKOUT: repoRoot,
    HOME: home,
    PATH: `${dirname(process.execPath)}:/usr/bin:/bin`,
  };
  const outcome = await runProgram('/bin/bash', ['-ec', script], { env, timeoutMs: 280_000 });
  expectExit(outcome, 0);

  const outputs = outcome.stdout.split('END-OF-BLOCK\n');
  expect(steps.filter(({ showsOutput }) => showsOutput)).toHaveLength(5);
  const revisions = [/\d+(?= +(create|delete) )/, /(?<=--deleted )\d+/];
  for (const [at, step] of steps.entries())
    if (step.showsOutput) step.expectOutput(outputs[at] ?? '', revisions);
  // The keys are read after the repair and after the undo.
  expect(outcome.stdout.match(/^\/app\/color\nblue\n\/app\/size\nlarge$/gm)).toHaveLength(2);
  expect([processesUsingDir(home), existsSync(dir)]).toEqual([[], false]);
}, 300_000);
