/** Shrinks a replayed database. A replay outruns its compactions, so the file can be far larger than the live one was. */
import { workMsMax } from '@etcd-agent/etcd';
import { describeResult, linuxFiles, runWhileProgressing } from '@etcd-agent/platform';
import { restoreEnvironment } from '../../../member/binary/restore-program.js';
import { temporaryDataDir } from '../../snapshots/temporary-etcd.js';
import type { FollowerOptions } from './follower.js';

/** The follower must have stopped. `path` is its database. */
export async function defragment(
  { launcher, program, directory }: FollowerOptions,
  path: string,
): Promise<void> {
  const result = await runWhileProgressing(launcher, {
    binary: program.path,
    directory: temporaryDataDir(directory),
    args: (visible) => ['defrag', `--data-dir=${visible.directory}`],
    environment: restoreEnvironment,
    timeoutMs: workMsMax(await linuxFiles.usedBytes(path)),
  });
  if (result.kind !== 'exited' || result.code !== 0)
    throw new Error(`cannot defragment the replayed database: ${describeResult(program.path, result)}`);
}
