/** Adds damage in the state directory to a command's result or error. */

import { FileError, fallBackTo, ignoreErrors } from '@etcd-agent/platform';
import { nextStep } from '../../base/advice/next-step.js';
import { warning } from '../../base/advice/warning.js';
import { debugLog } from '../../base/debug-log.js';
import { Failure } from '../../base/failure.js';
import type { CommandView } from '../../base/view.js';
import { checkStateDir } from '../../cluster/state-check/check-state.js';
import {
  type DamagedFile,
  DamagedStateFailure,
  damageRemedy,
  describeDamage,
} from '../../store/state/damaged-file.js';
import { StateDir } from '../../store/state/state-dir.js';

/** For the commands that an operator relies on to find problems. Damage makes a successful result degraded. */
export async function withStateDamage(stateDir: string, view: CommandView): Promise<CommandView> {
  const damaged = await findDamage(stateDir);
  if (damaged.length === 0) return view;
  const { exit = 'ok', notes = [], document } = view;
  return {
    ...view,
    ...(document && { document: { ...document, damagedStateFiles: damaged } }),
    exit: exit === 'ok' ? 'degraded' : exit,
    notes: [
      ...damaged.map((file) => warning('existing', describeDamage(stateDir, file))),
      ...damageRemedy(stateDir, damaged).map(nextStep),
      ...notes,
    ],
  };
}

/** Returns the errors to print. A damaged file can surface as any parser's or TLS error, which does not name it. */
export async function explainWithStateDamage(stateDir: string, error: unknown): Promise<unknown[]> {
  if (error instanceof DamagedStateFailure) return [error];
  const damaged = await findDamage(stateDir).catch(
    fallBackTo([], debugLog, 'cannot check the state for damage'),
  );
  if (damaged.length === 0) return [error];
  // The error may be unrelated, so its message stays, but without the request for a bug report.
  const isUnexpected = error instanceof Error && !(error instanceof Failure || error instanceof FileError);
  return [
    isUnexpected ? new Failure({ exit: 'failed', what: error.message }) : error,
    new DamagedStateFailure(stateDir, damaged),
  ];
}

async function findDamage(stateDir: string): Promise<DamagedFile[]> {
  const state = await StateDir.openWithoutLock(stateDir).catch(ignoreErrors(Failure));
  // A mistyped --state may name a directory that merely contains a cluster.yaml.
  return state !== undefined && (await state.names()).includes('ca') ? checkStateDir(state) : [];
}
