/**
 * Each host test file is one suite whose tests run in order on one lab. If this machine cannot run hosts, the suite is
 * skipped with the reason.
 */

import { afterAll, afterEach, beforeEach, test } from 'vitest';
import { expectDependents, startDependents } from './dependents.js';
import type { LabHost } from './host.js';
import { type Lab, type LabOptions, openLab } from './lab.js';
import { readAgentEvents } from './operator.js';

/** Calls `prepare` on each host, boots the hosts and defines the tests. */
export async function hostSuite(
  prepare: (host: LabHost) => void,
  defineTests: (lab: Lab) => void,
  options?: LabOptions,
): Promise<void> {
  const opening = await openLab(prepare, options);
  if (opening.kind === 'unable') return void test.skip(`not run here: ${opening.why}`);
  const { lab } = opening;
  afterAll(() => lab.close());
  // Each test depends on the previous ones, so tests after a failure would only repeat it, slowly.
  let broken = false;
  beforeEach(({ skip }) => skip(broken, 'an earlier test in this suite failed'));
  beforeEach(async () => {
    await Promise.all(lab.hosts.map(startDependents));
  });
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') {
      broken = true;
      for (const host of lab.hosts) await printLogs(host);
    }
    if (broken) return;
    await Promise.all(lab.hosts.map(expectDependents));
    for (const host of lab.hosts) host.foreignFiles.check();
  });
  defineTests(lab);
}

async function printLogs(host: LabHost): Promise<void> {
  for (const { at, kind, rule, message } of readAgentEvents(host).slice(-15))
    process.stderr.write(`${at} ${host.name} ${kind} ${rule}: ${message}\n`);
  if (host.isRunning) process.stderr.write((await host.run('journalctl', '-n', '25')).stdout);
}
