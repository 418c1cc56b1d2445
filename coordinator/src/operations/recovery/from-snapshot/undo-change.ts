/** Undoes the most recent restore, using the quarantined pre-restore data. */

import { featuresOf } from '@etcd-agent/etcd';
import { coordinator, rerunCommand } from '../../../base/advice/suggested-commands.js';
import { type Warning, warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { oldestInstalledVersion } from '../../../cluster/agents/etcd-versions.js';
import type { AuthRecord } from '../../../cluster/auth/auth-drift.js';
import { isLoginNewerThan } from '../../../cluster/auth/etcd-login.js';
import { ControllerLeaseWatch } from '../../../cluster/members/controller-lease.js';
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
import {
  readBootstrappedRecord,
  readOriginalRestoreOptions,
  readRecordBeforeOperation,
} from './pipeline/record.js';
import { type AuthRequest, isAuthUnchanged, observeAuth } from './pipeline/review-auth.js';
import type { ClusterOperationContext, ClusterOperationResult } from './pipeline/run-operation.js';
import { operationAuditDetails } from './pipeline/run-operation.js';
import type { PreparedSnapshot } from './pipeline/stages.js';
import { installData, isStillCurrent } from './pipeline/stages.js';
import { forecastDiskSpace } from './pipeline/working-copies.js';
import { loginUserMissingAdvice } from './plan/advice.js';
import {
  authRecordAfter,
  authRisks,
  authWarnings,
  describeUsers,
  expectedAuth,
  unconfirmedAuth,
} from './plan/authentication.js';
import { type SpaceOutlook, spaceWarnings } from './plan/disk-space.js';
import {
  type RestoreUndoFacts,
  type RestoreUndoPlan,
  requireUndoable,
  undoRefusedMessage,
} from './plan/plan-undo.js';
import { v2KeyRisks } from './plan/review-findings.js';
import { revisionHistoryAfterRestore, stopWatchersWarning, watchingClientsText } from './plan/revisions.js';
import { type Risk, type RunningClients, refuseRisks, runningClientRisks } from './plan/risks.js';
import {
  type PreRestoreData,
  planUndoFromSnapshot,
  preparePreRestoreData,
  type RestoreUndoTarget,
} from './pre-restore-data.js';
import type { RestoreRequest } from './restore-change.js';
import { readPreviousEtcdBinaries } from './restore-etcd.js';
import { observeRunningClients } from './running-clients.js';

export type RestoreUndoObservation = Awaited<ReturnType<typeof observe>> & {
  readonly previous: PreRestoreData;
  readonly space: SpaceOutlook;
  /** Undefined without a quorum, and in a dry run. */
  readonly clients: RunningClients | undefined;
};

export type ReviewedUndoPlan = RestoreUndoPlan & { readonly warnings: readonly Warning[] };

type UndoRequest = Pick<
  RestoreRequest,
  'without' | 'exact' | 'restoreUsers' | 'force' | 'dryRun' | 'timeoutMs'
>;

export function undoRestoreChange(
  command: CommandContext,
  request: UndoRequest,
): Change<RestoreUndoObservation, ReviewedUndoPlan, ClusterOperationResult> {
  const { stateDir, progress, cancellation } = command;
  const { without, exact = false, force = false, dryRun = false, timeoutMs } = request;
  const controllerLease = new ControllerLeaseWatch();
  let last: RestoreUndoObservation | undefined;
  return {
    action: loggedActions.restoreUndo,
    interruptsMembers: true,
    patroniCheck: 'own',
    excludesMaintenance: true,
    duringAdoption: 'refused',
    async observe(scope) {
      const target = await observe(scope, stateDir, request);
      const isReusable = last !== undefined && (await isStillPrepared(last, target));
      const previous = isReusable ? last!.previous : await preparePreRestoreData(command, target, exact);
      const links = target.connections.links.filter(({ nodeAddress }) => !without.includes(nodeAddress.name));
      const space = await forecastDiskSpace(
        links,
        previous.kind === 'snapshot' ? previous.reviewed.data.copy.bytes : 0,
      );
      const checksClients = target.auth.facts.live !== undefined && !dryRun;
      const clients = checksClients
        ? await observeRunningClients(target.cluster, progress, controllerLease)
        : undefined;
      last = { ...target, previous, space, clients };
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
      if (plan.source === undefined) refuseRemovedNodes(plan, observed);
      const { auth } = previous.reviewed.findings;
      return {
        ...plan,
        losses: [...plan.losses, ...(auth === undefined ? [] : describeUsers(auth))],
        warnings: [
          ...refuseRisks(undoRefusedMessage, undoRisks(plan, observed), force),
          ...undoWarnings(plan, observed),
        ],
      };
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
        restoreUsers: request.restoreUsers,
      };
      return { nodes, steps, before, resume: resumeRestoreCommand, confirmation: { question, name } };
    },
    async rehearse({ nodes }, { cluster, connections, switchTo }) {
      const warnings: Warning[] = [];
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
      const auth = authRecordAfterUndo(observed);
      if (previous.kind === 'snapshot') return undoByRestoring(context, observed, previous, auth);
      // If the restored cluster never served requests, no client has seen its revisions, so ignore them.
      const { highest } = goesBack ? revisions : (record.revisions ?? revisions);
      return installData(context, {
        reviewed: previous.reviewed,
        auth,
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

async function observe(scope: ResourceScope, stateDir: string, request: UndoRequest) {
  const { without, restoreUsers = false, force = false } = request;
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
  const [nodes, revisions, etcd, switchTo, authFacts] = await Promise.all([
    observeForUndo(cluster, of, previousRecord, connections),
    observeRevisions(cluster, record, connections),
    oldestInstalledVersion(connections, participants, record),
    readPreviousEtcdBinaries(state, of),
    observeAuth(cluster, record),
  ]);
  const { wasAuthEnabled, replacesUsers = false } = await readOriginalRestoreOptions(state, of);
  const auth: AuthRequest = {
    record,
    facts: authFacts,
    // The undo also reverts what the restore did to the users.
    restoreUsers: restoreUsers || replacesUsers,
    undo: { wasAuthEnabled: replacesUsers ? wasAuthEnabled : undefined },
  };
  const keepsReserve = authFacts.live !== undefined && !force;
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
  return {
    cluster,
    record,
    connections,
    of,
    former: previousRecord,
    revisions,
    etcd,
    switchTo,
    facts,
    auth,
    wasAuthEnabled,
    keepsReserve,
  };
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
  { record, connections, facts, auth }: RestoreUndoTarget,
): Promise<boolean> {
  if (last.record.generation !== record.generation) return false;
  if (!isAuthUnchanged(last.auth.facts, auth.facts)) return false;
  if (last.previous.kind === 'moveBack') return true;
  const links = linksForNodes(connections, requireUndoable(facts).nodes);
  return isStillCurrent(last.cluster, last.previous, links);
}

/** The previous data lists them as members, but their removal has revoked their certificates. */
function refuseRemovedNodes({ nodes }: RestoreUndoPlan, { record }: RestoreUndoObservation): void {
  const removed = nodes.filter((node) => record.unwanted.includes(node));
  if (removed.length === 0) return;
  throw new Failure({
    exit: 'refused',
    what: `${undoRefusedMessage}: the previous data needs ${removed.join(', ')}, removed since the restore`,
    next: [
      ...removed.map((node) => `${coordinator()} member replace ${node}   # then run the same command again`),
      `or: ${rerunCommand(`--without ${removed.join(' ')}`)}`,
    ].join('\n'),
  });
}

function undoRisks({ goesBack }: RestoreUndoPlan, observed: RestoreUndoObservation): Risk[] {
  const { previous, clients, space, etcd, auth, wasAuthEnabled } = observed;
  const { live } = auth.facts;
  if (live === undefined) return [];
  const { findings } = previous.reviewed;
  const risks = [
    ...runningClientRisks(clients, findings.locks, goesBack),
    ...v2KeyRisks(findings),
    ...space.shortage,
  ];
  if (findings.auth !== undefined) return [...risks, ...authRisks(auth.facts, findings.auth, etcd)];
  if (live.enabled && wasAuthEnabled === false && auth.undo?.wasAuthEnabled !== false)
    risks.push({
      what: 'the previous data has authentication disabled, and cannot be edited',
      next: `to keep authentication, restore a snapshot instead: ${coordinator()} snapshot list`,
    });
  return risks;
}

function undoWarnings(
  { goesBack }: RestoreUndoPlan,
  { previous, space, etcd, auth }: RestoreUndoObservation,
): Warning[] {
  const review = previous.reviewed.findings.auth;
  const warnings = spaceWarnings(space, auth.facts.live !== undefined);
  if (goesBack)
    warnings.push(
      warning(
        'unknown',
        `etcd will reuse revisions that clients have already seen: stop ${watchingClientsText} first, and start them again afterwards`,
      ),
    );
  if (review !== undefined) warnings.push(...authWarnings(auth.facts, review, etcd));
  else if (auth.facts.live?.enabled)
    warnings.push(
      warning('unknown', 'authentication, users and roles revert to what they were before the restore'),
    );
  return warnings;
}

function authRecordAfterUndo({
  previous,
  auth,
  facts,
  wasAuthEnabled,
}: RestoreUndoObservation): AuthRecord | undefined {
  const review = previous.reviewed.findings.auth;
  if (review !== undefined) return authRecordAfter(auth.facts, review);
  // An unfinished restore blocks `auth enable` and `auth disable`, so the previous settings are the intended ones.
  if ((auth.restoreUsers || facts.unfinished) && wasAuthEnabled !== undefined)
    return { enabled: wasAuthEnabled };
  const expected = expectedAuth(auth.facts);
  // Without the list of users, `status` asks the operator to check the passwords.
  return expected && unconfirmedAuth({ enabled: expected.enabled });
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
  auth: AuthRecord | undefined,
): Promise<ClusterOperationResult> {
  const { record, of, etcd } = observed;
  const { nodes, bumpRevision, revisions } = await planUndoFromSnapshot(observed, {
    bytes: reviewed.data.copy.bytes,
    content,
  });
  return installData(context, {
    reviewed,
    auth,
    before: record,
    command: resumeRestoreCommand,
    nodes,
    bumpRevision,
    etcdVersion: etcd.text,
    revisions: revisionHistoryAfterRestore(revisions, content.revision, bumpRevision),
    undoes: of,
  });
}
