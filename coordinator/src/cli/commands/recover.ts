/** `coordinator recover`: when no quorum is left, goes on from the data of one survivor; or says what is to be done instead. */
import { randomUUID } from 'node:crypto';
import { featuresOf, parseEtcdVersion } from '@etcd-agent/etcd';
import { coordinator, sameCommand } from '../../base/advice/coordinator.js';
import type { CommandContext } from '../../base/context.js';
import type { View } from '../../base/view.js';
import { withAgents } from '../../cluster/core/ask-agents.js';
import { oldestInstalled } from '../../cluster/core/etcd-versions.js';
import { finishedRecord, wantedNodes } from '../../cluster/core/finished-record.js';
import { nodeAddressOf, openCluster } from '../../cluster/core/open-cluster.js';
import type { Recovery } from '../../operations/recover/plan/plan-recover.js';
import {
  assertRestorable,
  observeAndPlan,
  type RecoveryContext,
  restoreFrom,
  saveSurvivors,
} from '../../operations/recover/run-recovery.js';
import { stopWatchersFirst } from '../../operations/restore/plan/revisions.js';
import { recoverCommand } from '../../operations/restore/run-operation.js';
import type { SavedSnapshot } from '../../operations/snapshots/save-snapshot.js';
import { runAudited } from '../../store/audit/operation.js';
import type { ClusterRecord } from '../../store/state/records.js';
import { noteSaved } from '../../store/state/saved-snapshots.js';
import type { StateDir, StateLock } from '../../store/state/state-dir.js';
import { lossSentences, recoveryScreen, stepsOf } from '../output/recovery.js';
import { noRecoveryView, recoveryDocument } from '../output/recovery-refusal.js';
import { confirmName } from './confirm-name.js';
import { auditedResult, restoredView, resumeOperation } from './restore.js';

export interface RecoverFlags {
  readonly giveUp: readonly string[];
  readonly from: string | undefined;
  readonly dryRun: boolean;
  readonly yes: boolean;
  readonly confirm: string | undefined;
  readonly timeoutMs: number;
}

export async function recover(context: CommandContext, flags: RecoverFlags): Promise<View> {
  const cluster = await openCluster(context.stateDir);
  for (const node of [...flags.giveUp, ...(flags.from === undefined ? [] : [flags.from])])
    nodeAddressOf(cluster, node, 'recover --give-up');
  const saved: SavedSnapshot[] = [];
  const lock = flags.dryRun ? undefined : await cluster.state.lock('coordinator recover');
  try {
    const record = await finishedRecord(cluster);
    return await withAgents(cluster, cluster.nodeAddresses, async (reached) => {
      const taking = wantedNodes(cluster.nodeAddresses, record).map(({ name }) => name);
      const etcd = await oldestInstalled(reached, taking, record);
      return planAndRecover(
        flags,
        lock,
        {
          cluster,
          progress: context.progress,
          record: { ...record, etcdVersion: etcd.text },
          reached,
          options: flags,
        },
        saved,
      );
    });
  } finally {
    await lock?.release();
    await listSaved(cluster.state, saved);
  }
}

/** For `snapshot list`. A state that cannot be written now does not hide how the recovery has ended, which names the files too. */
export async function listSaved(state: StateDir, saved: readonly SavedSnapshot[]): Promise<void> {
  if (saved.length === 0) return;
  const listed = saved.map((each) => ({ ...each, verified: null }));
  await noteSaved(state, 'coordinator recover', (notes) => [...notes, ...listed]);
}

/** Goes on with the recovery that is under way; where none is, tells nodes that were given up of the last one. */
export async function resumeRecovery(context: CommandContext, timeoutMs: number): Promise<View> {
  const cluster = await openCluster(context.stateDir);
  return cluster.state.whileLocked(recoverCommand, async () => {
    return await resumeOperation(context, cluster, timeoutMs, `${coordinator()} recover`);
  });
}

async function planAndRecover(
  flags: RecoverFlags,
  lock: StateLock | undefined,
  work: RecoveryContext,
  saved: SavedSnapshot[],
): Promise<View> {
  const { cluster, record } = work;
  const { name } = cluster.topology;
  const plan = await observeAndPlan(work);
  if (plan.kind !== 'recover') return noRecoveryView(name, plan);
  const goesBack = !featuresOf(parseEtcdVersion(record.etcdVersion)!).bumpRevision;
  if (flags.dryRun)
    return {
      document: { ...recoveryDocument(name, plan), steps: stepsOf(plan) },
      table: recoveryScreen(name, plan),
      notes: [
        ...(goesBack ? [stopWatchersFirst.trimEnd()] : []),
        `nothing was changed; next: ${sameCommand()}`,
      ],
    };
  // Before a person has read a page: what would stop the restore at its beginning.
  await assertRestorable(work, plan, undefined);
  process.stderr.write(`${recoveryScreen(name, plan)}\n`);
  await confirmName({
    question: `${goesBack ? stopWatchersFirst : ''}This makes a new cluster of what ${plan.chosen.survivor.node} has.`,
    name,
    yes: flags.yes,
    confirm: flags.confirm,
    ...(lock === undefined ? {} : { lock }),
  });
  const id = randomUUID();
  const done = await runAudited(
    cluster.state,
    {
      action: 'recover',
      id,
      nodes: plan.takePart,
      plan: stepsOf(plan),
      before: beforeOf(record, plan),
      resume: recoverCommand,
    },
    async (audited) => {
      const file = await saveSurvivors(work, plan, audited, id, saved);
      return restoreFrom(work, plan, audited, id, file);
    },
    auditedResult,
  );
  const { notes = [], ...view } = restoredView(cluster, done);
  const files = saved.map((each) => each.file).join(', ');
  return {
    ...view,
    notes: [`what every survivor had, for ${coordinator()} restore FILE: ${files}`, ...notes],
  };
}

function beforeOf({ clusterId, generation }: ClusterRecord, plan: Recovery) {
  const survivors = plan.candidates.map(({ survivor: { node, committed, revision } }) => ({
    node,
    committed,
    revision,
  }));
  const { chosen, givenUp } = plan;
  return {
    clusterId,
    generation,
    survivors,
    chosen: chosen.survivor.node,
    losses: lossSentences(chosen),
    givenUp,
  };
}
