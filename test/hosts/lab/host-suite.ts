/**
 * Each host test file is one suite whose tests run in order on one lab. If this machine cannot run hosts, the suite is
 * skipped with the reason, or fails if CI is set.
 */
import { afterAll, afterEach, beforeEach, test } from 'vitest';
import { expectDependents, startDependents } from './dependents.js';
import type { Host } from './host.js';
import { type Lab, type LabOptions, openLab } from './lab.js';

/** Calls `prepare` on each host, boots the hosts and defines the tests. */
export async function hostSuite(
  prepare: (host: Host) => void,
  defineTests: (lab: Lab) => void,
  options?: LabOptions,
): Promise<void> {
  const opening = await openLab(prepare, options);
  if (opening.kind === 'unable') return skipped(opening.why);
  const { lab } = opening;
  afterAll(() => lab.close());
  // Each test depends on the previous ones, so tests after a failure would only repeat it, slowly.
  let broken = false;
  beforeEach(({ skip }) => skip(broken, 'an earlier test in this suite failed'));
  beforeEach(async () => {
    await Promise.all(lab.hosts.map(startDependents));
  });
  afterEach(async ({ task }) => {
    broken ||= task.result?.state === 'fail';
    if (!broken) await Promise.all(lab.hosts.map(expectDependents));
  });
  defineTests(lab);
}

function skipped(why: string): void {
  process.stderr.write(`hosts: not run here: ${why}\n`);
  test.skipIf((process.env.CI ?? '') === '')(`real systemd hosts (not run here: ${why})`, () => {
    throw new Error(why);
  });
}
