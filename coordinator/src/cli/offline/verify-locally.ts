/** Verifies a snapshot file with this machine's etcd. It needs no state directory or agent, and leaves no file. */

import { randomUUID } from 'node:crypto';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { loadOfflineCore, type RestoreTool } from '@etcd-agent/agent';
import { linuxFiles, systemClock } from '@etcd-agent/platform';
import { Fault, type SnapshotContent } from '@etcd-agent/protocol';
import { rerunCommand } from '../../base/advice/suggested-commands.js';
import { Failure } from '../../base/failure.js';
import type { Progress } from '../../base/progress.js';
import { checkDatabaseInFile, requireNoDefect } from '../../operations/backup/snapshots/snapshot-defects.js';
import {
  checkSnapshotFile,
  DamagedSnapshotFailure,
  type SnapshotFile,
} from '../../operations/backup/snapshots/snapshot-file.js';
import { statIfExists } from '../../operations/backup/snapshots/stat-if-exists.js';
import { scratchLauncher } from '../../operations/install-etcd/local-launcher.js';
import { findLocalEtcd } from './local-etcd.js';
import { withScratchDirectory } from './scratch-directory.js';

type CheckedFile = SnapshotFile & { readonly warnings: readonly string[] };

export type LocalVerification =
  | { readonly kind: 'tested'; readonly file: CheckedFile; readonly content: SnapshotContent }
  | { readonly kind: 'noEtcd'; readonly file: CheckedFile; readonly failure: Failure };

/** The usual advice names commands that need a state directory. */
const damagedAdvice =
  "use another copy or a different snapshot, or salvage a member's data directory: docs/guides/etcd-does-not-start.md";

/** Throws Failure if the file is damaged, or if `etcdFlag` names an unsuitable binary. */
export async function verifyLocally(
  path: string,
  etcdFlag: string | undefined,
  progress: Progress,
): Promise<LocalVerification> {
  if ((await statIfExists(path)) === undefined)
    throw new Failure({ exit: 'usage', what: `no such file: ${path}` });
  const file = await progress.phase('Check the file', () => checkFile(path));
  let restoreTool: RestoreTool;
  try {
    restoreTool = await findLocalEtcd(etcdFlag, file.backend.clusterVersion);
  } catch (error) {
    if (etcdFlag !== undefined || !(error instanceof Failure)) throw error;
    return { kind: 'noEtcd', file, failure: error };
  }
  const content = await progress.phase(`Test restore with etcd ${restoreTool.etcd.version.text}`, () =>
    testRestore(file, restoreTool),
  );
  return { kind: 'tested', file, content };
}

async function checkFile(path: string): Promise<CheckedFile> {
  try {
    const file = await checkSnapshotFile(path);
    const { defect, warnings } = await checkDatabaseInFile(file.path);
    requireNoDefect(file.path, defect);
    return { ...file, warnings };
  } catch (error) {
    if (!(error instanceof DamagedSnapshotFailure)) throw error;
    throw new Failure({ ...error.parts, next: damagedAdvice }, { cause: error });
  }
}

async function testRestore({ path, seal }: SnapshotFile, restoreTool: RestoreTool): Promise<SnapshotContent> {
  const { runTestRestore } = await loadOfflineCore();
  const host = { files: linuxFiles, clock: systemClock, chance: { uuid: randomUUID, fraction: Math.random } };
  const binaries = [restoreTool.etcd.path, restoreTool.path];
  try {
    const { etcdVersion: _etcdVersion, ...content } = await withScratchDirectory(
      tmpdir(),
      async ({ directory }) =>
        runTestRestore(host, await scratchLauncher(directory, binaries), restoreTool, {
          file: path,
          checksum: seal,
          directory: join(directory, 'restore'),
        }),
    );
    return content;
  } catch (error) {
    if (!(error instanceof Fault)) throw error;
    const isRejected = error.kind === 'refused';
    throw new Failure(
      {
        exit: isRejected ? 'refused' : 'failed',
        what: `the test restore of ${path} failed`,
        cause: error.message,
        next: isRejected ? damagedAdvice : `to test it on another disk: TMPDIR=DIR ${rerunCommand()}`,
      },
      { cause: error },
    );
  }
}
