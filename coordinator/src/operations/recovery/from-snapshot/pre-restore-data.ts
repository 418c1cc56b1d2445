/** The source of `restore undo`: the data that a restore moved aside. */

import type { EtcdVersion } from '@etcd-agent/etcd';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { requireAnswers } from '../../../cluster/agents/optional-query.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import { readRecoveryGrade } from '../../../store/state/recovery-files.js';
import { hostedSource } from '../../backup/snapshots/sources/snapshot-source.js';
import {
  isDataRejection,
  type PreviousDataTarget,
  type Rejections,
  requireUndamagedQuorum,
} from './check-previous-data.js';
import { linksForNodes, observeForRestore } from './observe.js';
import { withOpenSnapshot } from './pipeline/open-snapshot.js';
import { snapshotQuarantine } from './pipeline/quarantine-snapshot.js';
import type { QuarantinedData, Reviewed, SnapshotReview } from './pipeline/review.js';
import { reviewLossless, reviewSnapshot, reviewUnreadable } from './pipeline/review.js';
import type { AuthRequest } from './pipeline/review-auth.js';
import type { PreparedSnapshot } from './pipeline/stages.js';
import { deliverSnapshot } from './pipeline/stages.js';
import { type RestoreFacts, requireRestorable } from './plan/plan-restore.js';
import { requireUndoable } from './plan/plan-undo.js';

export interface RestoreUndoTarget extends PreviousDataTarget {
  readonly record: ClusterRecord;
  readonly etcd: EtcdVersion;
  readonly auth: AuthRequest;
  /** Whether the plan also refuses if etcd would lack its reserve of disk space. */
  readonly keepsReserve: boolean;
}

export type PreRestoreData =
  | ({ readonly kind: 'snapshot' } & PreparedSnapshot)
  /** Each node moves its own data back. `why` is set if a snapshot was preferred, but failed. */
  | { readonly kind: 'moveBack'; readonly reviewed: Reviewed<QuarantinedData>; readonly why?: string };

export async function preparePreRestoreData(
  context: CommandContext,
  target: RestoreUndoTarget,
  exact: boolean,
): Promise<PreRestoreData> {
  await refuseUndoOfSalvage(target);
  const { facts } = target;
  const tested: Rejections = new Map();
  const data = await choosePreRestoreData(context, target, exact, tested);
  const hasServed = requireUndoable({ ...facts, canBump: false }).goesBack;
  // A downgraded etcd rejects even intact data.
  if (data.kind === 'moveBack' && hasServed && !facts.started && facts.switchesTo === undefined)
    await requireUndamagedQuorum(context.progress, target, tested);
  return data;
}

async function choosePreRestoreData(
  context: CommandContext,
  target: RestoreUndoTarget,
  exact: boolean,
  tested: Rejections,
): Promise<PreRestoreData> {
  const { progress } = context;
  const { cluster, connections, of, facts } = target;
  const quarantines = { kind: 'quarantines', of } as const;
  const prefersSnapshot = requireUndoable(facts).source !== undefined;
  const { source, goesBack } = requireUndoable({ ...facts, editsData: true });
  const link = connections.links.find(({ nodeAddress }) => nodeAddress.name === source);
  if (link === undefined) {
    const reviewed = goesBack
      ? await reviewUnreadable(cluster, quarantines, 'the previous data cannot be opened in advance')
      : reviewLossless(quarantines);
    return { kind: 'moveBack', reviewed };
  }
  // A snapshot would copy one side's data to every member. After an address change, there is no other way.
  if (facts.moved !== true && (await wasDisputed(target)))
    return {
      kind: 'moveBack',
      reviewed: await reviewUnreadable(
        cluster,
        quarantines,
        'the members had different data, so each gets its own back',
      ),
    };
  let review: SnapshotReview | undefined;
  try {
    const snapshot = await progress.phase(`Take a snapshot of the pre-restore data on ${source}`, (report) =>
      snapshotQuarantine(cluster.state, link, of, report),
    );
    tested.set(link.nodeAddress.name, undefined);
    return await withOpenSnapshot<PreRestoreData>(
      progress,
      hostedSource(context, { link, snapshot }),
      async (opened) => {
        review = await reviewSnapshot(cluster, progress, opened, exact, { auth: target.auth });
        const unedited = review.approveUnedited(quarantines);
        if (unedited !== undefined && !prefersSnapshot) return { kind: 'moveBack', reviewed: unedited };
        const { nodes } = await planUndoFromSnapshot(target, {
          bytes: snapshot.bytes,
          holder: source,
          content: undefined,
        });
        const links = linksForNodes(connections, nodes);
        return {
          kind: 'snapshot',
          ...(await deliverSnapshot({ cluster, progress, links }, await review.applyEdits())),
        };
      },
    );
  } catch (error) {
    if (isDataRejection(error) && !tested.has(link.nodeAddress.name)) {
      tested.set(link.nodeAddress.name, error);
      await requireUndamagedQuorum(progress, target, tested);
      const without = [...facts.without, ...tested.keys()].join(' ');
      const others = `${coordinator()} restore undo --without ${without}   # uses the other nodes' data`;
      const next = [others, error.parts.next ?? []].flat().join('\n');
      throw new Failure({ ...error.parts, next }, { cause: error });
    }
    // Moving the data back needs no disk space, so it must remain possible if a host cannot take or store the snapshot.
    if (!(error instanceof Failure) || !['failed', 'refused'].includes(error.parts.exit) || facts.moved)
      throw error;
    const why = [error.parts.what, ...(error.parts.where ?? [])].join('; ');
    const reviewed =
      review === undefined
        ? await reviewUnreadable(cluster, quarantines, error.parts.what)
        : review.approveUnedited(quarantines);
    if (reviewed === undefined) throw error;
    return { kind: 'moveBack', reviewed, ...(prefersSnapshot && { why }) };
  }
}

/** Data that merely lacks writes, as on a disk that was rolled back, passes `requireUndamagedQuorum`. */
async function refuseUndoOfSalvage({ cluster, record, of }: RestoreUndoTarget): Promise<void> {
  if (record.underWay !== undefined || (await readRecoveryGrade(cluster.state, of))?.source !== 'salvage')
    return;
  throw new Failure({
    exit: 'refused',
    what: 'a recovery from salvaged data cannot be undone',
    cause: 'the previous data is damaged or incomplete; it remains next to each data directory',
    next: `to use other data: ${coordinator()} snapshot list; ${coordinator()} restore FILE`,
  });
}

async function wasDisputed({ connections, facts }: RestoreUndoTarget): Promise<boolean> {
  const responded = await requireAnswers(connections.links, 'whether the data was disputed', (link) =>
    link.call('heal.dispute', {}),
  );
  return responded.some(({ value }) => value.clusterId === facts.previous.clusterId);
}

/** Plans the restore of the previous data's snapshot. */
export async function planUndoFromSnapshot(
  { cluster, record, connections, etcd, keepsReserve, facts: { without } }: RestoreUndoTarget,
  snapshot: Pick<RestoreFacts['snapshot'], 'bytes' | 'holder' | 'content'>,
) {
  const observed = await observeForRestore(cluster, record, connections, etcd);
  const facts = { ...observed, without, keepsReserve, snapshot: { ...observed.snapshot, ...snapshot } };
  return {
    ...requireRestorable(facts, 'cannot restore a snapshot of the previous data'),
    revisions: facts.revisions,
  };
}
