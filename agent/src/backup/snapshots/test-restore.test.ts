import { join } from 'node:path';
import * as platform from '@etcd-agent/platform';
import type { Fault } from '@etcd-agent/protocol';
import { expect, test, vi } from 'vitest';
import { BackupNode, testedContent } from '../testing/backup-node.js';
import { createFile } from '../testing/data-files.js';
import * as restoring from './restore-snapshot.js';
import * as temporary from './temporary-etcd.js';
import { removeTestRestores, testRestore } from './test-restore.js';

test.each([
  ['rejects the data at its start', 'refused', 0, true],
  ['is killed at its start', 'failed', 0, false],
  ['rejects the data while reading it', 'refused', 1, true],
  ['is killed while reading the data', 'failed', 1, false],
  ['rejects the data during the comparison', 'refused', 2, true],
  ['reads the data', 'passed', 3, false],
])(
  'if etcd %s, the result is "%s", and no process or file is left',
  async (_, outcome, failingStep, isRejected) => {
    const node = new BackupNode();
    const directory = join(node.directory, '.etcd-agent-trial');
    let step = 0;
    let isRunning = true;
    vi.spyOn(restoring, 'runRestoreTool').mockImplementation(
      async () => void createFile(join(directory, 'db')),
    );
    vi.spyOn(temporary, 'createCredentials').mockResolvedValue({ ca: '', cert: '', key: '' });
    vi.spyOn(temporary, 'startTemporaryEtcd').mockResolvedValue({
      // The clients reject this endpoint without connecting, and `whileProgressing` supplies their results.
      endpoint: '',
      peerURL: '',
      stepMsMax: 1,
      exitReason: () => (step > failingStep ? 'exited' : undefined),
      hasRejectedData: () => step > failingStep && isRejected,
      async whileProgressing<T>(work: Promise<T>) {
        await work.catch(() => {});
        step += 1;
        if (step === 1) return this.exitReason() as T;
        if (step > failingStep) throw new Error('connection reset');
        return testedContent as T;
      },
      async kill() {
        isRunning = false;
      },
    });
    const result = testRestore(node.host, {
      file: '',
      checksum: 'right',
      directory,
      inspect: async () => void step++,
    });
    expect(
      await result.then(
        () => 'passed',
        (error: Fault) => error.kind,
      ),
    ).toBe(outcome);
    expect([isRunning, node.listFiles()]).toEqual([false, []]);
  },
);

test("a leftover etcd has exited before its files are deleted, and the member's etcd keeps running", async () => {
  const node = new BackupNode();
  const directory = join(node.directory, '.etcd-agent-trial');
  createFile(join(directory, 'data/db'));
  // The process table is a fake, so no real process receives a signal.
  const leftover = { argument: `--data-dir=${directory}/data`, pollsUntilExit: 2 };
  const member = { argument: `--data-dir=${node.dataDir}` };
  vi.spyOn(platform, 'processesWithArgument').mockImplementation(
    async (prefix) => [member, leftover].filter(({ argument }) => argument.startsWith(prefix)) as never,
  );
  vi.spyOn(platform, 'signalProcess').mockImplementation(async (target, signal) => {
    expect([target, signal, node.listFiles()]).toEqual([leftover, 'SIGKILL', ['.etcd-agent-trial/data/db']]);
    expect(leftover.pollsUntilExit).toBeGreaterThan(0);
    leftover.pollsUntilExit -= 1;
    return leftover.pollsUntilExit === 0 ? 'gone' : 'sent';
  });
  await removeTestRestores(node.host, directory);
  expect([leftover.pollsUntilExit, node.listFiles()]).toEqual([0, []]);
});
