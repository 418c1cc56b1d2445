/**
 * Saves a snapshot of a surviving member on its host, before any data is moved. A snapshot is saved only if it is known
 * to contain every log entry that the plan keeps. An unchanged database proves nothing, because etcd may be loading it.
 */

import { observeUntil, systemClock } from '@etcd-agent/platform';
import type { StoredSnapshot } from '@etcd-agent/protocol';
import { formatDuration } from '@etcd-agent/protocol';
import { restoreCopiesAdvice } from '../../../base/advice/salvage-copies.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { Failure } from '../../../base/failure.js';
import type { PhaseReporter } from '../../../base/progress.js';
import { callWithProgress } from '../../../cluster/agents/data-call.js';
import { toNodeFailure } from '../../../cluster/link/dial-error.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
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
  readonly incarnationId: string;
  readonly link: NodeLink;
  readonly report: PhaseReporter;
}

/** Throws UnappliedLogFailure or another Failure. */
export async function saveSurvivorSnapshot(
  survivor: SurvivingMember,
  context: SaveContext,
): Promise<StoredSnapshot> {
  const { link, report } = context;
  const catchUp = logCatchUpMethod(survivor);
  try {
    if (catchUp === 'replay') {
      report.note(`replaying the raft log up to index ${survivor.keptIndex}`);
      return await callWithProgress(link, report, 'snapshot.ofWal', {});
    }
    if (catchUp === 'ownEtcd') await waitUntilApplied(survivor, context);
    return await callWithProgress(link, report, 'snapshot.ofDatabase', {});
  } catch (error) {
    const failure = toNodeFailure(link.nodeAddress, error);
    throw catchUp === 'none' ? failure : new UnappliedLogFailure(survivor, failure);
  }
}

/** The member's database lacks log entries, and they could not be applied. */
class UnappliedLogFailure extends Failure {
  constructor({ node, keptIndex, report }: SurvivingMember, reason: Failure) {
    super(
      {
        exit: 'refused',
        what: `cannot save a snapshot of ${node} that includes its raft log up to index ${keptIndex}; no data was moved`,
        cause: reason.parts.what,
        next: [
          reason.parts.next ?? `${coordinator()} explain ${node}`,
          `to recover from another node: ${coordinator()} recover --from NODE`,
          `or stop its etcd, and ${restoreCopiesAdvice([{ node, path: report.dataDir ?? '' }])}`,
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
