/** Shrinks a replayed database. A replay outruns its compactions, so the file can be far larger than the live one was. */
import { timeoutMsForSize } from '@etcd-agent/etcd';
import { describeProgramResult, linuxFiles, runWithStallTimeout } from '@etcd-agent/platform';
import { restoreEnvironment } from '../../../member/binary/restore-tool.js';
import { temporaryDataDir } from '../../snapshots/temporary-etcd.js';
import type { ReplayFollowerOptions } from './follower.js';

/** The follower must have stopped. `path` is its database. */
export async function defragment(
  { launcher, program, directory }: ReplayFollowerOptions,
  path: string,
): Promise<void> {
  const result = await runWithStallTimeout(launcher, {
    binary: program.path,
    directory: temporaryDataDir(directory),
    args: (visible) => ['defrag', `--data-dir=${visible.directory}`],
    environment: restoreEnvironment,
    timeoutMs: timeoutMsForSize(await linuxFiles.usedBytes(path)),
  });
  if (result.kind !== 'exited' || result.code !== 0)
    throw new Error(
      `cannot defragment the replayed database: ${describeProgramResult(program.path, result)}`,
    );
}
