/**
 * Backs up a surviving member to the coordinator host before any data is moved. A snapshot is saved only if it is known
 * to contain every log entry that the plan keeps. An unchanged database proves nothing, because etcd may be loading it.
 */

import { join } from 'node:path';
import { observeUntil, systemClock } from '@etcd-agent/platform';
import { formatDuration, rpcLimits } from '@etcd-agent/protocol';
import { restoreDataCopyAdvice } from '../../../base/advice/refusals.js';
import { coordinator, rerunCommand } from '../../../base/advice/suggested-commands.js';
import { Failure } from '../../../base/failure.js';
import type { PhaseReporter } from '../../../base/progress.js';
import { toNodeFailure } from '../../../cluster/link/dial-error.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { fetchSnapshot } from '../../../cluster/link/fetch-file.js';
import { followTaskProgress } from '../../../cluster/link/follow-task.js';
import { withBusyRetry } from '../../../cluster/link/wait-while-busy.js';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import { type SavedSnapshot, saveSnapshot } from '../../backup/snapshots/save-snapshot.js';
import { readSnapshotBackend } from '../../backup/snapshots/snapshot-file.js';
import {
  appliedIndexIn,
  compareDecimalStrings,
  logCatchUpMethod,
  type SurvivingMember,
} from './plan/survivors.js';

/** How long to wait for etcd to apply another entry. etcd keeps loading afterward, so a second run can succeed. */
const stallMsMax = 60_000;
const pollMs = 500;

interface SaveContext {
  readonly state: StateDir;
  readonly incarnationId: string;
  readonly link: NodeLink;
  readonly directory: string;
  readonly report: PhaseReporter;
}

/** Saves a snapshot of one surviving member to `directory`. Throws UnappliedLogFailure or another Failure. */
export async function saveSurvivorSnapshot(
  survivor: SurvivingMember,
  context: SaveContext,
): Promise<SavedSnapshot> {
  const catchUp = logCatchUpMethod(survivor);
  try {
    if (catchUp === 'replay') {
      context.report.note(`replaying the raft log up to index ${survivor.keptIndex}`);
      return await saveThroughAgent('snapshot.ofWal', context);
    }
    if (catchUp === 'ownEtcd') await waitUntilApplied(survivor, context);
    return await saveDatabase(survivor, context);
  } catch (error) {
    const failure = error instanceof Failure ? error : toNodeFailure(context.link.nodeAddress, error);
    throw catchUp === 'none' ? failure : new UnappliedLogFailure(survivor, failure);
  }
}

/** The member's database lacks log entries, and they could not be applied. */
export class UnappliedLogFailure extends Failure {
  constructor({ node, keptIndex, replayBlocker, report }: SurvivingMember, reason: Failure) {
    super(
      {
        exit: 'refused',
        what: `cannot save a snapshot of ${node} that includes its raft log up to index ${keptIndex}; no data was moved`,
        cause: reason.parts.what,
        next: [
          replayBlocker === 'olderAgent'
            ? `upgrade the etcd-agent package on ${node}, so that the agent can replay the log, then: ${rerunCommand()}`
            : (reason.parts.next ?? `${coordinator()} explain ${node}`),
          `to recover from another node: ${coordinator()} recover --from NODE`,
          `or, as a last resort, restore its database without the latest WAL entries: ${restoreDataCopyAdvice(report.dataDir ?? '', node)}`,
        ].join('\n'),
      },
      { cause: reason },
    );
  }
}

/** Starting a stopped member is safe, because etcd does not serve clients if it starts without quorum. */
async function waitUntilApplied(
  survivor: SurvivingMember,
  { incarnationId, link, report }: SaveContext,
): Promise<void> {
  if (survivor.etcd === 'stopped') await link.call('etcd.start', { bootstrapId: incarnationId });
  let applied = appliedIndexIn(survivor.report);
  while (compareDecimalStrings(applied, survivor.keptIndex) < 0) {
    report.note(`waiting for etcd to apply its raft log: at index ${applied} of ${survivor.keptIndex}`);
    const hasAdvanced = (index: string): boolean => compareDecimalStrings(index, applied) > 0;
    const latest = await observeUntil(
      async () => appliedIndexIn(await link.call('disk.report', {})),
      hasAdvanced,
      { clock: systemClock, everyMs: pollMs, untilMs: systemClock.monotonicMs() + stallMsMax },
    );
    if (!hasAdvanced(latest))
      throw new Failure({
        exit: 'refused',
        what: `the database has been at index ${applied} for ${formatDuration(stallMsMax)}; etcd is still loading, has failed, or does not record the remaining entries`,
      });
    applied = latest;
  }
}

async function saveDatabase({ node, etcd }: SurvivingMember, context: SaveContext): Promise<SavedSnapshot> {
  const credentials = await readAdminCredentials(context.state);
  // A login requires quorum, so the snapshot API is unavailable to a coordinator that needs a password.
  if (etcd !== 'runs' || credentials.login !== undefined)
    return saveThroughAgent('snapshot.ofDatabase', context);
  return saveSnapshot({
    endpoint: context.link.nodeAddress.clientURL,
    node,
    credentials,
    directory: context.directory,
    nameOf: (revision) => `${node}-rev${revision}.snapshot.db`,
    onProgress: () => {},
  });
}

async function saveThroughAgent(
  method: 'snapshot.ofDatabase' | 'snapshot.ofWal',
  { link, directory, report }: SaveContext,
): Promise<SavedSnapshot> {
  const node = link.nodeAddress.name;
  const saving = withBusyRetry(link).call(method, {}, rpcLimits.dataRequestMsMax);
  const { sha256, bytes, at } = await followTaskProgress(link, report, saving);
  const file = join(directory, `${node}-database.snapshot.db`);
  await fetchSnapshot(link, sha256, file);
  const { revision } = await readSnapshotBackend(file);
  return { file, node, revision, keys: null, bytes, sha256, at };
}
