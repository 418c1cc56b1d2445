/** Shrinks a replayed database. A replay outruns its compactions, so the file can be far larger than the live one was. */
import { describeResult, linuxFiles, runTemporary } from '@etcd-agent/platform';
import { restoreEnvironment } from '../../../member/binary/restore-program.js';
import { temporaryDataDir } from '../../snapshots/temporary-etcd.js';
import type { FollowerOptions } from './follower.js';

/** The timeout is `defragMsMin` plus the time needed to copy the file at this rate. */
const bytesPerMsMin = 2_000;
const defragMsMin = 60_000;

/** The follower must have stopped. `path` is its database. */
export async function defragment(
  { launcher, program, directory }: FollowerOptions,
  path: string,
): Promise<void> {
  const result = await runTemporary(launcher, {
    binary: program.path,
    directory: temporaryDataDir(directory),
    args: (visible) => ['defrag', `--data-dir=${visible.directory}`],
    environment: restoreEnvironment,
    timeoutMs: defragMsMin + (await linuxFiles.usedBytes(path)) / bytesPerMsMin,
  });
  if (result.kind !== 'exited' || result.code !== 0)
    throw new Error(`cannot defragment the replayed database: ${describeResult(program.path, result)}`);
}
