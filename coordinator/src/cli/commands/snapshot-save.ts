/** `coordinator snapshot save`: the data of the cluster into a file of this host. */
import { FileError } from '@etcd-agent/platform';
import { coordinator } from '../../base/advice/coordinator.js';
import { shellWord } from '../../base/advice/shell-word.js';
import type { CommandContext } from '../../base/context.js';
import type { View } from '../../base/view.js';
import { finishedRecord } from '../../cluster/core/finished-record.js';
import { openCluster } from '../../cluster/core/open-cluster.js';
import { type Taken, takeSnapshot, verifyTaken } from '../../operations/snapshots/take-snapshot.js';
import { runAudited } from '../../store/audit/operation.js';
import { savedLines } from '../output/snapshots.js';

export interface SaveFlags {
  readonly file: string | undefined;
  readonly from: string | undefined;
  readonly verify: boolean;
}

export async function snapshotSave({ stateDir, progress }: CommandContext, flags: SaveFlags): Promise<View> {
  const cluster = await openCluster(stateDir);
  await finishedRecord(cluster);
  const plan = [
    `save a snapshot ${flags.from === undefined ? 'from the member that it costs least' : `from ${flags.from}`}`,
    ...(flags.verify ? ['test the restore on an agent'] : []),
  ];
  let whole: Taken | undefined;
  const taken: Taken = await runAudited(
    cluster.state,
    { action: 'snapshot save', plan },
    async (operation) => {
      const what = { file: flags.file, from: flags.from, directory: process.cwd() };
      const saved = await operation.step('save', () =>
        untilInterrupted(async (signal) => {
          whole = await takeSnapshot(cluster, { ...what, signal }, progress);
          return whole;
        }),
      );
      return flags.verify ? operation.step('verify', () => verifyTaken(cluster, saved, progress)) : saved;
    },
    ({ file, node, revision, keys, bytes, sha256 }) => ({ file, node, revision, keys, bytes, sha256 }),
  ).catch((error: unknown) => {
    // The audit log is on the same disk as the rest of the state.
    if (whole === undefined || flags.verify || !(error instanceof FileError)) throw error;
    return { ...whole, unlisted: error.message };
  });
  const { source, unlisted, ...snapshot } = taken;
  const outOfTouch = source.role === 'out of touch';
  return {
    document: { kind: 'Snapshot', ...snapshot, role: source.role },
    table: savedLines(taken),
    exit: outOfTouch ? 'degraded' : 'ok',
    notes: [
      ...(outOfTouch
        ? [`warning: ${source.name} has lost touch with the others: writes since then are not in it`]
        : []),
      ...(unlisted === undefined
        ? []
        : [`warning: the file is whole, and ${coordinator()} snapshot list does not have it: ${unlisted}`]),
      ...(flags.verify ? [] : [`next: ${coordinator()} snapshot verify ${shellWord(taken.file)}`]),
    ],
  };
}

/** Ctrl-C ends what `act` does and lets it clean up; a second one, or one afterwards, ends the process. */
async function untilInterrupted<T>(act: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const interruption = new AbortController();
  const abort = () => interruption.abort();
  for (const name of ['SIGINT', 'SIGTERM'] as const) process.once(name, abort);
  try {
    return await act(interruption.signal);
  } finally {
    for (const name of ['SIGINT', 'SIGTERM'] as const) process.removeListener(name, abort);
  }
}
