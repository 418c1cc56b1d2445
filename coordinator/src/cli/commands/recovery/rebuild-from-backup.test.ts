import { beforeEach, expect, it } from 'vitest';
import { type ArchivedLog, archivedLog } from '../../../operations/rebuild/testing/archived-log.js';
import { interruption } from '../../../operations/recovery/testing/fake-cluster.js';
import type { CliOptions } from '../../definitions/index.js';
import { rebuildFromBackupHandler } from './rebuild-from-backup.js';

let log: ArchivedLog;
beforeEach(async () => {
  log = await archivedLog();
});

const enrolled = () => log.cluster.state.names('nodes');

/** Stops after the first stage, which forgets the hosts. */
function rebuild(more: Partial<CliOptions<'rebuild'>>, duringPrompt?: () => Promise<unknown>) {
  const terminal = {
    show(line: string) {
      if (line.startsWith('Stage 2')) throw interruption;
    },
    async prompt() {
      await duringPrompt?.();
      return 'c1';
    },
  };
  const flags = { ...log.request, sshOptions: [], ...more } as unknown as CliOptions<'rebuild'>;
  return rebuildFromBackupHandler({ ...log.fake.context, progress: log.progress, terminal }, flags);
}

it('forgets the previous hosts only if they uploaded nothing during the prompt', async () => {
  await expect(rebuild({}, () => log.segment(1, 2))).rejects.toThrow('has changed');
  expect(await enrolled()).toHaveLength(3);
  await rebuild({});
  expect(await enrolled()).toEqual([]);
});

it('keeps the hosts in a dry run, or if the source is not in the bucket', async () => {
  await rebuild({ dryRun: true });
  await expect(rebuild({ from: 'latest' })).rejects.toThrow('invalid --from');
  expect(await enrolled()).toHaveLength(3);
});
