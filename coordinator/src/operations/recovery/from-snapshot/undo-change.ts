/** Undoes the most recent restore, using the quarantined pre-restore data. */

import { featuresOf } from '@etcd-agent/etcd';
import { rerunCommand } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { oldestInstalledVersion } from '../../../cluster/agents/etcd-versions.js';
import { expectedAuth } from '../../../cluster/auth/auth-drift.js';
import { isLoginNewerThan } from '../../../cluster/auth/etcd-login.js';
import type { KnownAuthSettings } from '../../../cluster/auth/plan/authentication.js';
import { patronictlCommand, patronictlHint } from '../../../cluster/patroni/plan/patronictl.js';
import { desiredNodes } from '../../../cluster/record/bootstrapped-record.js';
import { nodeAddressOf, openCluster } from '../../../cluster/record/open-cluster.js';
import {
  describeUnfinishedOperation,
  havePeerURLsChanged,
  refuseDuringRestore,
  resumeRestoreCommand,
} from '../../../cluster/record/unfinished-restore.js';
import { loggedActions } from '../../../store/audit/logged-actions.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import { rehearseTopology } from '../../rehearsal/rehearse.js';
import type { Change, ResourceScope } from '../../runner/change.js';
import { linksForNodes, observeForUndo, observeRevisions } from './observe.js';
import { readBootstrappedRecord, readRecordBeforeOperation, recordAuthSettings } from './pipeline/record.js';
import type { ClusterOperationContext, ClusterOperationResult } from './pipeline/run-operation.js';
import { operationAuditDetails } from './pipeline/run-operation.js';
import type { PreparedSnapshot } from './pipeline/stages.js';
import { installData, isStillCurrent } from './pipeline/stages.js';
import { forecastDiskSpace } from './pipeline/working-copies.js';
import { loginUserMissingAdvice } from './plan/advice.js';
import type { SpaceOutlook } from './plan/disk-space.js';
import {
  type RestoreUndoFacts,
  type RestoreUndoPlan,
  requireUndoable,
  undoRefusedMessage,
} from './plan/plan-undo.js';
import { revisionHistoryAfterRestore, stopWatchersWarning } from './plan/revisions.js';
import {
  type PreRestoreData,
  planUndoFromSnapshot,
  preparePreRestoreData,
  type RestoreUndoTarget,
} from './pre-restore-data.js';
import { readPreviousEtcdBinaries } from './restore-etcd.js';

export type RestoreUndoObservation = Awaited<ReturnType<typeof observe>> & {
  readonly previous: PreRestoreData;
  readonly space: SpaceOutlook;
};

interface UndoRequest {
  readonly without: readonly string[];
  /** Restores Patroni's keys unchanged. */
  readonly exact?: boolean;
  readonly timeoutMs: number;
}

export function undoRestoreChange(
  command: CommandContext,
  { without, exact = false, timeoutMs }: UndoRequest,
): Change<RestoreUndoObservation, RestoreUndoPlan, ClusterOperationResult> {
  const { stateDir, progress, cancellation } = command;
  let last: RestoreUndoObservation | undefined;
  return {
    action: loggedActions.restoreUndo,
    interruptsMembers: true,
    patroniCheck: 'own',
    excludesMaintenance: true,
    duringAdoption: 'refused',
    async observe(scope) {
      const target = await observe(scope, stateDir, without);
      const isReusable = last !== undefined && (await isStillPrepared(last, target));
      const previous = isReusable ? last!.previous : await preparePreRestoreData(command, target, exact);
      const links = target.connections.links.filter(({ nodeAddress }) => !without.includes(nodeAddress.name));
      const space = await forecastDiskSpace(
        links,
        previous.kind === 'snapshot' ? previous.reviewed.data.copy.bytes : 0,
      );
      last = { ...target, previous, space };
      return last;
    },
    plan(observed) {
      const { facts, previous } = observed;
      const hasSnapshot = previous.kind === 'snapshot';
      const plan = requireUndoable({
        ...facts,
        editsData: hasSnapshot,
        canBump: facts.canBump && hasSnapshot,
      });
      if (plan.source === undefined && !exact) refuseExposedPatroni(observed);
      return plan;
    },
    outline({ nodes, steps, losses, goesBack }, { cluster, record, of }) {
      const { name } = cluster.topology;
      const question = `${goesBack ? stopWatchersWarning : ''}This undoes the restore: ${name} will revert to the data it had before the restore.`;
      const before = {
        clusterId: record.clusterId,
        generation: record.generation,
        losses,
        undoes: of,
        exact,
      };
      return { nodes, steps, before, resume: resumeRestoreCommand, confirmation: { question, name } };
    },
    async rehearse({ nodes }, { cluster, connections, switchTo }) {
      const warnings: string[] = [];
      for (const { node, program } of switchTo?.nodes.filter(({ node }) => nodes.includes(node)) ?? []) {
        const rehearsal = {
          connections,
          nodes: [node],
          topology: cluster.topology,
          program,
          replacesData: true,
        };
        warnings.push(...(await rehearseTopology({ progress, stateDir }, rehearsal)));
      }
      return warnings;
    },
    async execute({ nodes, goesBack }, observed, audited) {
      const { cluster, record, connections, former, revisions, etcd, switchTo, previous } = observed;
      const context = { cluster, connections, progress, cancellation, audited, timeoutMs };
      const auth = await expectedAuth(cluster, record);
      if (previous.kind === 'snapshot') return undoByRestoring(context, observed, previous, auth);
      await recordAuthSettings(cluster, auth, audited);
      // If the restored cluster never served requests, no client has seen its revisions, so ignore them.
      const { highest } = goesBack ? revisions : (record.revisions ?? revisions);
      return installData(context, {
        reviewed: previous.reviewed,
        before: record,
        command: resumeRestoreCommand,
        nodes,
        bumpRevision: 0,
        etcdVersion: switchTo?.version ?? etcd.text,
        switchTo,
        revisions: { highest, raises: former.revisions?.raises ?? [], repeated: goesBack },
      });
    },
    audit: operationAuditDetails,
  };
}

async function observe(scope: ResourceScope, stateDir: string, without: readonly string[]) {
  const cluster = await openCluster(stateDir);
  const { state, nodeAddresses } = cluster;
  for (const node of without) nodeAddressOf(cluster, node, 'restore undo --without');
  const record = await readBootstrappedRecord(state);
  // An interrupted undo must be resumed with `restore --resume`, unless this run uses `--without` to exclude nodes.
  const unfinished = await describeUnfinishedOperation(state, record);
  if (unfinished?.kind === 'undo' && without.length === 0) await refuseDuringRestore(state, record);
  const of = await restoreOf(state, record);
  const previousRecord = await readRecordBeforeOperation(state, of);
  if (
    cluster.topology.etcd.clientCertificates !== undefined &&
    (await isLoginNewerThan(state, record.bootstrapId))
  )
    throw new Failure({
      exit: 'refused',
      what: 'the data from before the restore predates the etcd user of the agents and the coordinator',
      ...loginUserMissingAdvice(),
    });
  const connections = await scope.agents(cluster, nodeAddresses);
  const desired = desiredNodes(nodeAddresses, previousRecord);
  const participants = desired.map(({ name }) => name).filter((name) => !without.includes(name));
  const [nodes, revisions, etcd, switchTo] = await Promise.all([
    observeForUndo(cluster, of, previousRecord, connections),
    observeRevisions(cluster, record, connections),
    oldestInstalledVersion(connections, participants, record),
    readPreviousEtcdBinaries(state, of),
  ]);
  const facts: RestoreUndoFacts = {
    nodes,
    without,
    previous: { ...previousRecord, members: previousRecord.members.map(({ name }) => name) },
    unfinished: record.underWay !== undefined,
    started: record.underWay?.kind === 'undo',
    canBump: featuresOf(etcd).bumpRevision,
    switchesTo: switchTo?.version,
    moved: havePeerURLsChanged(previousRecord, nodeAddresses),
  };
  return { cluster, record, connections, of, former: previousRecord, revisions, etcd, switchTo, facts };
}

/**
 * Returns the ID of the restore that created, or is creating, the current cluster. A restored cluster uses that ID as
 * its bootstrap ID.
 */
async function restoreOf(state: StateDir, record: ClusterRecord): Promise<string> {
  const { bootstrapId, underWay, undoes } = record;
  if (underWay !== undefined) return underWay.kind === 'undo' ? underWay.of : (undoes ?? underWay.id);
  // Skip a restore that was already undone and continue with the one before it.
  return undoes === undefined
    ? bootstrapId
    : restoreOf(state, await readRecordBeforeOperation(state, undoes));
}

/** The preparation is too slow to repeat after the prompt, unless another command has invalidated it meanwhile. */
async function isStillPrepared(
  last: RestoreUndoObservation,
  { record, connections, facts }: RestoreUndoTarget,
): Promise<boolean> {
  if (last.record.generation !== record.generation) return false;
  if (last.previous.kind === 'moveBack') return true;
  const links = linksForNodes(connections, requireUndoable(facts).nodes);
  return isStillCurrent(last.cluster, last.previous, links);
}

/** Data that is moved back cannot be edited. An undo that has already started must be able to finish. */
function refuseExposedPatroni({ record, facts, previous }: RestoreUndoObservation): void {
  const { locks } = previous.reviewed.findings;
  const prefix = locks.patroni[0]?.prefix ?? record.edited?.pausedPatroni[0];
  if (prefix === undefined || locks.leasedKeys.kind === 'compared' || facts.started) return;
  throw new Failure({
    exit: 'refused',
    what: `${undoRefusedMessage}: the leader key of Patroni cluster ${prefix} could return to a previous primary`,
    cause: `the undo cannot pause Patroni: ${locks.leasedKeys.reason}`,
    next: [
      `${patronictlCommand('pause --wait', prefix)}   # then stop Patroni on every host; PostgreSQL keeps running`,
      rerunCommand('--exact'),
      'after the leader key has expired, start Patroni on the primary first',
      patronictlHint,
    ].join('\n'),
  });
}

/**
 * Undoes a restore by restoring a snapshot of the pre-restore data in the usual way. This allows the revision to be
 * bumped past the highest one that clients have seen, which is not possible when the old data directories are simply
 * moved back.
 */
async function undoByRestoring(
  context: ClusterOperationContext,
  observed: RestoreUndoObservation,
  { reviewed, content }: PreparedSnapshot,
  auth: KnownAuthSettings | undefined,
): Promise<ClusterOperationResult> {
  const { cluster, record, of, etcd } = observed;
  const { nodes, bumpRevision, revisions } = await planUndoFromSnapshot(observed, {
    bytes: reviewed.data.copy.bytes,
    content,
  });
  await recordAuthSettings(cluster, auth, context.audited);
  return installData(context, {
    reviewed,
    before: record,
    command: resumeRestoreCommand,
    nodes,
    bumpRevision,
    etcdVersion: etcd.text,
    revisions: revisionHistoryAfterRestore(revisions, content.revision, bumpRevision),
    undoes: of,
  });
}
