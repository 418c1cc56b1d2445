/** `coordinator restore undo`: the cluster that there was before the newest restore, from what that has moved aside. */
import { randomUUID } from 'node:crypto';
import { featuresOf } from '@etcd-agent/etcd';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { View } from '../../base/view.js';
import { withAgents } from '../../cluster/core/ask-agents.js';
import { oldestInstalled } from '../../cluster/core/etcd-versions.js';
import { refuseWhileUnderWay, wantedNodes } from '../../cluster/core/finished-record.js';
import { type Cluster, openCluster, readClusterRecord } from '../../cluster/core/open-cluster.js';
import type { Reached } from '../../cluster/link/connect.js';
import { observeForUndo, observeRevisions } from '../../operations/restore/observe.js';
import { combineRefusals } from '../../operations/restore/plan/plan-restore.js';
import { planUndo, type UndoPlan } from '../../operations/restore/plan/plan-undo.js';
import { stopWatchersFirst, watchingClients } from '../../operations/restore/plan/revisions.js';
import { recordBefore } from '../../operations/restore/record.js';
import { undoRestore } from '../../operations/restore/restore-cluster.js';
import { isUndoing, restoreCommand } from '../../operations/restore/run-operation.js';
import { undoByRestoring } from '../../operations/restore/undo-by-restoring.js';
import { runAudited } from '../../store/audit/operation.js';
import type { ClusterRecord } from '../../store/state/records.js';
import type { StateDir, StateLock } from '../../store/state/state-dir.js';
import { confirmName } from './confirm-name.js';
import { auditedResult, type RestoreFlags, restoredView, resumeOperation } from './restore.js';

export type UndoFlags = Pick<RestoreFlags, 'without' | 'dryRun' | 'yes' | 'confirm' | 'timeoutMs'>;

export async function restoreUndo(context: CommandContext, flags: UndoFlags): Promise<View> {
  const cluster = await openCluster(context.stateDir);
  return cluster.state.whileLocked('coordinator restore undo', async (lock) => {
    const record = await readClusterRecord(cluster.state);
    if (record === undefined)
      throw new Failure({
        exit: 'failed',
        what: 'this cluster is not bootstrapped yet',
        ...refusals.notBootstrapped(),
      });
    // It is under way: it goes on, but for another choice of nodes.
    if (isUndoing(record) && flags.without.length === 0) {
      if (flags.dryRun) refuseWhileUnderWay(record);
      return await resumeOperation(context, cluster, flags.timeoutMs);
    }
    return await withAgents(cluster, cluster.nodeAddresses, (reached) =>
      planAndUndo(context, { cluster, lock, record, flags }, reached),
    );
  });
}

interface Undoing {
  readonly cluster: Cluster;
  readonly lock: StateLock;
  readonly record: ClusterRecord;
  readonly flags: UndoFlags;
}

async function planAndUndo(
  context: CommandContext,
  { cluster, lock, record, flags }: Undoing,
  reached: Reached,
): Promise<View> {
  const of = await restoreOf(cluster.state, record);
  const former = await recordBefore(cluster.state, of);
  const taking = wantedNodes(cluster.nodeAddresses, former)
    .map(({ name }) => name)
    .filter((name) => !flags.without.includes(name));
  const [nodes, revisions, etcd] = await Promise.all([
    observeForUndo(cluster, of, former, reached),
    observeRevisions(cluster, record, reached),
    oldestInstalled(reached, taking, record),
  ]);
  const plan = accepted(
    planUndo({
      nodes,
      without: flags.without,
      former: {
        clusterId: former.clusterId,
        members: former.members.map(({ name }) => name),
        unwanted: former.unwanted,
      },
      unfinished: record.underWay !== undefined,
      begun: record.underWay?.kind === 'undo',
      canBump: featuresOf(etcd).bumpRevision,
      highest: revisions.highest,
    }),
  );
  const text = planText(cluster, of, former, plan);
  if (flags.dryRun)
    return {
      document: { ...plan, kind: 'RestoreUndoPlan', cluster: cluster.topology.name, operation: of },
      table: text,
      notes: ['nothing was changed'],
    };
  process.stderr.write(`${text}\n`);
  await confirmName({
    question: `${plan.goesBack ? stopWatchersFirst : ''}This takes the restore back: ${cluster.topology.name} ${plan.source === undefined ? 'is what it was' : 'has the data that it had'} before.`,
    name: cluster.topology.name,
    yes: flags.yes,
    confirm: flags.confirm,
    lock,
  });
  const id = randomUUID();
  const { clusterId, generation } = record;
  const done = await runAudited(
    cluster.state,
    {
      action: 'restore undo',
      id,
      nodes: plan.nodes,
      plan: plan.steps,
      before: { clusterId, generation, losses: plan.losses, undoes: of },
      resume: restoreCommand,
    },
    (audited) => {
      const carried = { cluster, reached, progress: context.progress, audited, timeoutMs: flags.timeoutMs };
      const { nodes: names, source } = plan;
      if (source !== undefined)
        return undoByRestoring(carried, { id, of, source, without: flags.without, record, revisions, etcd });
      return undoRestore(
        carried,
        record,
        { kind: 'undo', id, command: restoreCommand, nodes: [...names], of },
        {
          etcdVersion: etcd.text,
          // What nobody has served, nobody has seen.
          revisions: {
            ...(plan.goesBack ? revisions : (record.revisions ?? revisions)),
            raises: former.revisions?.raises ?? [],
            repeated: plan.goesBack,
          },
        },
      );
    },
    auditedResult,
  );
  return restoredView(cluster, done);
}

/** The restore that made the cluster of today, or is making it: a restored cluster is named by its operation. */
async function restoreOf(state: StateDir, record: ClusterRecord): Promise<string> {
  const { bootstrapId, underWay, undoes } = record;
  if (underWay !== undefined) return underWay.kind === 'undo' ? underWay.of : (undoes ?? underWay.id);
  // What was taken back is over: the one before it is next.
  return undoes === undefined ? bootstrapId : restoreOf(state, await recordBefore(state, undoes));
}

function accepted(plan: UndoPlan): Extract<UndoPlan, { kind: 'undo' }> {
  if (plan.kind === 'undo') return plan;
  throw new Failure({
    exit: 'refused',
    what: 'this restore cannot be taken back now; nothing was changed',
    ...combineRefusals(plan.refusals),
  });
}

function planText(
  { topology }: Cluster,
  of: string,
  { clusterId }: ClusterRecord,
  { losses, steps, source, goesBack }: Extract<UndoPlan, { kind: 'undo' }>,
): string {
  return [
    `Taking restore ${of} of ${topology.name} back: ${source === undefined ? `cluster ${clusterId} again` : `the data of cluster ${clusterId} again`}`,
    ...losses.map((line) => `  ${line}`),
    ...(goesBack
      ? [
          `  warning: the revision goes back to what clients have seen: stop ${watchingClients} before, and start them after`,
        ]
      : []),
    'What is done:',
    ...steps.map((step, at) => `${String(at + 1).padStart(3)}. ${step}`),
  ].join('\n');
}
