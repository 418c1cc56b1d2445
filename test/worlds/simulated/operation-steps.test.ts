/**
 * Interrupts the coordinator's real commands at every step. The coordinator is killed after each write to its state and
 * each request that changes a node. An agent is killed after each file change and each start and stop of etcd. The
 * resumed command must complete the requested change without data loss. A sweep with a stride spreads its steps over
 * that many rotations.
 */
import { describe, it } from 'vitest';
import { expectNoFailures } from './expect-no-failures.js';
import { faultSweepJob } from './jobs.js';
import type { OperationTestCase } from './run-operation.js';

function sweep(
  victim: 'host' | 'coordinator' | 'link',
  kind: OperationTestCase['kind'],
  version: string,
  stride = 1,
) {
  const flavour = version === '3.3.25' ? 'process' : 'systemd';
  return faultSweepJob({ victim, operation: { kind, version, flavour }, stride });
}

describe('an operation resumes and completes after a fault at any step', { timeout: 40 * 60_000 }, () => {
  it('a restore and its undo, if the coordinator or an agent is killed', async () => {
    await expectNoFailures([
      sweep('coordinator', 'restore', '3.5.30'),
      // On etcd 3.4.23, an undo moves the data back. On 3.5, it is a second restore.
      sweep('coordinator', 'undo', '3.4.23'),
      sweep('coordinator', 'undo', '3.5.30', 4),
      sweep('host', 'restore', '3.5.30'),
      sweep('host', 'restore', '3.3.25', 12),
      sweep('host', 'undo', '3.4.23', 6),
    ]);
  });

  it('a change of settings, address, members or version, if the coordinator is killed', async () => {
    await expectNoFailures([
      sweep('coordinator', 'settings', '3.5.30', 3),
      sweep('coordinator', 'move', '3.5.30', 3),
      // A replacement includes every step of adding a node.
      sweep('coordinator', 'replace', '3.5.30', 3),
      sweep('coordinator', 'add', '3.3.25', 12),
      sweep('coordinator', 'remove', '3.5.30'),
      sweep('coordinator', 'upgrade', '3.4.23', 3),
    ]);
  });
});

describe('a command finishes in one run if its connections are reset at any step', {
  timeout: 40 * 60_000,
}, () => {
  it('a restore and its undo', async () => {
    await expectNoFailures([sweep('link', 'restore', '3.5.30', 4), sweep('link', 'undo', '3.4.23', 12)]);
  });

  it('a rolling change, which restarts no member twice', async () => {
    await expectNoFailures([sweep('link', 'settings', '3.5.30', 4), sweep('link', 'upgrade', '3.4.23', 12)]);
  });

  it('a change of address or members', async () => {
    await expectNoFailures([
      sweep('link', 'remove', '3.5.30', 4),
      sweep('link', 'move', '3.5.30', 12),
      sweep('link', 'replace', '3.5.30', 12),
    ]);
  });
});
