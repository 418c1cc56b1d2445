/** `coordinator restore FILE`: a snapshot in the place of the cluster's data. `restore --resume` goes on with what was cut short. */
import { randomUUID } from 'node:crypto';
import { featuresOf } from '@etcd-agent/etcd';
import { coordinator, storedCommand } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { View } from '../../base/view.js';
import { silentNotes, withAgents } from '../../cluster/core/ask-agents.js';
import { oldestInstalled } from '../../cluster/core/etcd-versions.js';
import { finishedRecord, refuseWhileUnderWay, wantedNodes } from '../../cluster/core/finished-record.js';
import { type Cluster, openCluster, readClusterRecord } from '../../cluster/core/open-cluster.js';
import { publish } from '../../cluster/core/publish-specs.js';
import { failureOf, type Reached } from '../../cluster/link/connect.js';
import { memberRows } from '../../cluster/status/members.js';
import { isOfThisCluster, observeForRestore, observeRevisions } from '../../operations/restore/observe.js';
import {
  combineRefusals,
  planRestore,
  type RestoreFacts,
  type RestorePlan,
} from '../../operations/restore/plan/plan-restore.js';
import {
  revisionsAfter,
  stopWatchersFirst,
  watchingClients,
} from '../../operations/restore/plan/revisions.js';
import { type RestorableFile, readRestorable } from '../../operations/restore/restorable-file.js';
import { restoreCluster } from '../../operations/restore/restore-cluster.js';
import {
  canTakeBack,
  isUndoing,
  type OperationResult,
  restoreCommand,
  runOperation,
} from '../../operations/restore/run-operation.js';
import { resendWhereMissing, sendAndTest } from '../../operations/restore/send-and-test.js';
import { isOfCluster, refuseNewer } from '../../operations/snapshots/snapshot-file.js';
import { runAudited } from '../../store/audit/operation.js';
import type { ClusterRecord } from '../../store/state/records.js';
import type { StateLock } from '../../store/state/state-dir.js';
import { healthLine } from '../output/health-line.js';
import { memberTable } from '../output/members.js';
import { confirmName } from './confirm-name.js';

export interface RestoreFlags {
  readonly without: readonly string[];
  readonly bumpRevision: number | undefined;
  readonly skipHashCheck: boolean;
  readonly dryRun: boolean;
  readonly yes: boolean;
  readonly confirm: string | undefined;
  readonly timeoutMs: number;
}

export async function restore(context: CommandContext, name: string, flags: RestoreFlags): Promise<View> {
  const cluster = await openCluster(context.stateDir);
  return cluster.state.whileLocked('coordinator restore', async (lock) => {
    const known = await readClusterRecord(cluster.state);
    if (flags.dryRun) refuseWhileUnderWay(known);
    const file = await context.progress.phase('Read the snapshot', () => readRestorable(name));
    // The same command again goes on with what it began.
    const underWay = known?.underWay;
    if (underWay?.kind === 'restore' && underWay.snapshot.sha256 === file.sha256)
      return await resumeOperation(context, cluster, flags.timeoutMs);
    const record = await finishedRecord(cluster);
    return await withAgents(cluster, cluster.nodeAddresses, (reached) =>
      planAndRestore(context, { cluster, lock, record, file, flags }, reached),
    );
  });
}

/** Goes on with the restore, or the undoing of one, that is under way; where none is, tells nodes that were away of the last one. */
export async function resumeRestore(context: CommandContext, timeoutMs: number): Promise<View> {
  const cluster = await openCluster(context.stateDir);
  return cluster.state.whileLocked(restoreCommand, async () => {
    return await resumeOperation(context, cluster, timeoutMs);
  });
}

interface Restoring {
  readonly cluster: Cluster;
  readonly lock: StateLock;
  readonly record: ClusterRecord;
  readonly file: RestorableFile;
  readonly flags: RestoreFlags;
}

async function planAndRestore(context: CommandContext, work: Restoring, reached: Reached): Promise<View> {
  const { cluster, lock, record, file, flags } = work;
  const { progress } = context;
  const taking = wantedNodes(cluster.nodeAddresses, record)
    .map(({ name }) => name)
    .filter((name) => !flags.without.includes(name));
  const etcd = await oldestInstalled(reached, taking, record);
  refuseNewer(file, etcd);
  const revisions = await observeRevisions(cluster, record, reached);
  const factsWith = async (content: RestoreFacts['snapshot']['content']): Promise<RestoreFacts> => ({
    nodes: await observeForRestore(cluster, record, reached),
    without: flags.without,
    leaveOut: '--without',
    unwanted: record.unwanted,
    snapshot: { bytes: file.bytes, seal: file.seal, isKubernetes: file.isKubernetes, content },
    allowNoChecksum: flags.skipHashCheck,
    bumpRevision: flags.bumpRevision,
    revisions,
    canBump: featuresOf(etcd).bumpRevision,
  });
  const first = accepted(planRestore(await progress.phase('Look at the nodes', () => factsWith(undefined))));
  const links = reached.links.filter(({ nodeAddress }) => first.nodes.includes(nodeAddress.name));
  // On every node: each has a program of its own that restores, and a disk of its own.
  const content = await progress.phase(
    `Send the snapshot to ${first.nodes.join(', ')} and try it there`,
    (report) => sendAndTest(file, links, report),
  );
  const same = await isOfThisCluster(cluster, content);
  const plan = accepted(planRestore(await factsWith(content)));
  const foreign =
    same?.equal === false
      ? [
          `${same.node} did not have these keys at revision ${content.revision}: the snapshot is of another cluster, or of another history of this one`,
        ]
      : // After a compaction, or a restore, nobody has that revision any more.
        same === undefined && !isOfCluster(file.backend, cluster.nodeAddresses)
        ? ['none of its members had an address of these nodes: the snapshot is of another cluster']
        : [];
  const ofThis =
    same?.equal === true
      ? [`it is of this cluster: ${same.node} had the very same keys at that revision`]
      : [];
  const shown = { ...plan, losses: [...plan.losses, ...ofThis], warnings: [...plan.warnings, ...foreign] };
  if (flags.dryRun)
    return {
      document: { ...shown, kind: 'RestorePlan', cluster: cluster.topology.name, ...snapshotDocument(file) },
      table: planText(cluster, file, shown),
      notes: ['the snapshot lies on these nodes now; nothing else was changed'],
    };
  process.stderr.write(`${planText(cluster, file, shown)}\n`);
  await confirmName({
    question: `${plan.goesBack ? stopWatchersFirst : ''}This puts the snapshot in the place of all data of ${cluster.topology.name}.`,
    name: cluster.topology.name,
    yes: flags.yes,
    confirm: flags.confirm,
    lock,
  });
  // The answer may have taken long: disks fill up, and are exchanged.
  await resendWhereMissing(file, links, progress);
  accepted(planRestore(await factsWith(content)));
  const id = randomUUID();
  const { clusterId, generation } = record;
  const done = await runAudited(
    cluster.state,
    {
      action: 'restore',
      id,
      nodes: plan.nodes,
      plan: plan.steps,
      before: { clusterId, generation, losses: shown.losses, snapshot: file.sha256 },
      resume: restoreCommand,
    },
    (audited) =>
      restoreCluster(
        { cluster, reached, progress, audited, timeoutMs: flags.timeoutMs },
        {
          before: record,
          etcdVersion: etcd.text,
          revisions: revisionsAfter(revisions, content.revision, plan.bumpRevision),
          operation: {
            kind: 'restore',
            id,
            command: restoreCommand,
            nodes: [...plan.nodes],
            snapshot: { sha256: file.sha256, bytes: file.bytes, bumpRevision: plan.bumpRevision },
          },
        },
      ),
    auditedResult,
  );
  return restoredView(cluster, done);
}

/** `begin`: what begins one, for whoever finds that none is under way. */
export async function resumeOperation(
  context: CommandContext,
  cluster: Cluster,
  timeoutMs: number,
  begin = `${coordinator()} restore FILE`,
): Promise<View> {
  const record = await readClusterRecord(cluster.state);
  if (record?.completedAt === undefined)
    throw new Failure({
      exit: 'failed',
      what: 'this cluster is not bootstrapped yet',
      ...refusals.notBootstrapped(),
    });
  const { underWay } = record;
  return withAgents(cluster, cluster.nodeAddresses, async (reached) => {
    if (underWay === undefined) return notifyAway(cluster, record, reached, begin);
    const { id, nodes, command: resume } = underWay;
    const done = await runAudited(
      cluster.state,
      { action: isUndoing(record) ? 'restore undo' : 'restore', id, nodes, resume },
      (audited) => runOperation({ cluster, reached, progress: context.progress, audited, timeoutMs }, record),
      auditedResult,
    );
    return restoredView(cluster, done);
  });
}

/** What the audit log keeps of a cluster that was put in another's place. */
export function auditedResult({ record: { clusterId, generation } }: OperationResult) {
  return { clusterId, generation };
}

/** Nothing is under way: nodes that were away when the last one ended are told of it, and rejoin by themselves. */
async function notifyAway(
  cluster: Cluster,
  record: ClusterRecord,
  reached: Reached,
  begin: string,
): Promise<View> {
  const behind = reached.links.filter(({ hello }) => hello.generation < record.generation);
  const { missed, record: now } = await publish(cluster, record, reached);
  const told = behind
    .map(({ nodeAddress }) => nodeAddress.name)
    .filter((name) => !missed.some(({ nodeAddress }) => nodeAddress.name === name));
  if (reached.links.length === 0) throw failureOf(reached.failures);
  return {
    document: { kind: 'Restore', outcome: 'nothingUnderWay', generation: now.generation, told },
    table:
      told.length === 0
        ? `no restore is under way; every agent that answers has generation ${now.generation}`
        : `no restore is under way; ${told.join(', ')} now ${told.length === 1 ? 'has' : 'have'} generation ${now.generation}`,
    exit: missed.length === 0 ? 'ok' : 'degraded',
    notes: [
      ...silentNotes(missed, 'still acts by what it was told before'),
      told.length === 0 ? `to begin one: ${begin}` : `next: ${coordinator()} explain ${told[0]}`,
    ],
  };
}

function accepted(plan: ReturnType<typeof planRestore>): RestorePlan {
  if (plan.kind === 'restore') return plan;
  throw new Failure({
    exit: 'refused',
    what: 'this restore must not begin; nothing was changed',
    ...combineRefusals(plan.refusals),
  });
}

function planText({ topology }: Cluster, { path, sha256, bytes }: RestorableFile, plan: RestorePlan): string {
  return [
    `Restore of ${topology.name} from ${path} (${bytes} bytes, ${sha256.slice(0, 12)})`,
    ...plan.losses.map((line) => `  ${line}`),
    ...plan.warnings.map((line) => `  warning: ${line}`),
    'What is done:',
    ...plan.steps.map((step, at) => `${String(at + 1).padStart(3)}. ${step}`),
  ].join('\n');
}

function snapshotDocument({ path, sha256, bytes, seal }: RestorableFile) {
  return { file: path, sha256, bytes, seal };
}

/** What is so now, and how it is taken back. */
export function restoredView(
  { nodeAddresses }: Cluster,
  { operation, record, seen, missed }: OperationResult,
): View {
  const shown = nodeAddresses.filter(({ name }) => seen.endpoints.some((endpoint) => endpoint.name === name));
  const rows = memberRows(shown, seen);
  const unhealthy = seen.endpoints
    .filter(({ health }) => health.kind === 'unhealthy')
    .map(({ name }) => name);
  return {
    document: {
      kind: 'Restore',
      outcome: 'done',
      clusterId: record.clusterId,
      generation: record.generation,
      members: rows,
      missed: missed.map(({ nodeAddress, failure }) => ({ node: nodeAddress.name, why: failure.parts.what })),
    },
    table: [memberTable(rows), '', ...seen.endpoints.map(healthLine)].join('\n'),
    exit: missed.length + unhealthy.length === 0 ? 'ok' : 'degraded',
    notes: [
      ...unhealthy.map(
        (name) =>
          `${name} is what it was before, and not healthy: ${refusals.memberUnhealthy({ node: name }).next}`,
      ),
      ...silentNotes(missed, 'was not told and still acts by what it was told before'),
      ...(record.revisions?.repeated === true
        ? [`the revision went back: start ${watchingClients} again now, those that ran on too`]
        : []),
      ...(missed.length === 0
        ? []
        : [`when they are back: ${storedCommand(operation.command)}; they rejoin by themselves then`]),
      canTakeBack(operation, record)
        ? `the data that was there before is kept on every node; to take this back: ${coordinator()} restore undo`
        : `the data that was there before is kept on every node, beside its data dir`,
    ],
  };
}

export function noFileNamed(): Failure {
  return new Failure({
    exit: 'usage',
    what: 'which snapshot is not said',
    ...refusals.noSnapshotNamed(),
  });
}
