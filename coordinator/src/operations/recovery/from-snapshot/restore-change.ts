/** Restores a cluster from a snapshot, replacing its current data. */

import { effectiveQuota } from '@etcd-agent/etcd';
import { describeDefect } from '@etcd-agent/protocol';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { type Warning, warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { describeUnreadBackups, findUnreadBackups } from '../../../cluster/agents/available-snapshots.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import { ControllerLeaseWatch } from '../../../cluster/members/controller-lease.js';
import { desiredNodes, readLostClusterRecord } from '../../../cluster/record/bootstrapped-record.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { openCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { resumeRestoreCommand } from '../../../cluster/record/unfinished-restore.js';
import { loggedActions } from '../../../store/audit/logged-actions.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { Omission } from '../../backup/history/writes-after-snapshot.js';
import { isSnapshotTooNewFor, refuseNewerSnapshot } from '../../backup/snapshots/snapshot-file.js';
import { rehearseTopology } from '../../rehearsal/rehearse.js';
import type { AuditedSteps, Change, ChangeOutline, ResourceScope } from '../../runner/change.js';
import { drainWarnings } from '../../runner/drain-gate.js';
import { readRecordAllowingRollback, requireDataMovedBack } from './abandon-rollback.js';
import { linksForNodes, observeForRestore, observeUnmanagedData } from './observe.js';
import type { OpenSnapshot } from './pipeline/open-snapshot.js';
import { isAuthUnchanged, observeAuth } from './pipeline/review-auth.js';
import type { ClusterOperationResult } from './pipeline/run-operation.js';
import { operationAuditDetails } from './pipeline/run-operation.js';
import type { PreparedSnapshot } from './pipeline/stages.js';
import { installData, isStillCurrent, prepareSnapshot } from './pipeline/stages.js';
import { forecastDiskSpace } from './pipeline/working-copies.js';
import {
  type AuthFacts,
  type AuthReview,
  authRecordAfter,
  authRisks,
  authWarnings,
  describeUsers,
  requireLoginUser,
} from './plan/authentication.js';
import type { RestoreEtcdChoice } from './plan/choose-etcd.js';
import { type SpaceOutlook, spaceWarnings } from './plan/disk-space.js';
import { refuseOutdatedLatest } from './plan/outdated-latest.js';
import type { RestoreFacts, RestorePlan } from './plan/plan-restore.js';
import { requireRestorable } from './plan/plan-restore.js';
import type { OriginalRestoreOptions } from './plan/rerun.js';
import { v2KeyRisks } from './plan/review-findings.js';
import { revisionHistoryAfterRestore, stopWatchersWarning } from './plan/revisions.js';
import { type RunningClients, refuseRisks, runningClientRisks } from './plan/risks.js';
import { unmanagedDataConfirmation } from './plan/unmanaged-data.js';
import { observeRestoreEtcd, savePreviousEtcdBinaries } from './restore-etcd.js';
import { observeRunningClients } from './running-clients.js';
import { observeSnapshotOrigin, type SnapshotOrigin } from './snapshot-origin.js';

export interface RestoreRequest extends Pick<OriginalRestoreOptions, 'alias' | 'pinnedAlias'> {
  readonly snapshot: OpenSnapshot;
  readonly omission?: Omission | undefined;
  readonly without: readonly string[];
  readonly bumpRevision: number | undefined;
  readonly skipHashCheck: boolean;
  /** Restores Patroni's keys unchanged. */
  readonly exact?: boolean;
  /** Restores the snapshot's users instead of keeping the current ones. */
  readonly restoreUsers?: boolean;
  /** Accepts the risks to applications. */
  readonly force?: boolean;
  /** A dry run ignores the running clients, so that it can be used before they are stopped. */
  readonly dryRun?: boolean;
  readonly timeoutMs: number;
  /** Set if the command can ask to move unmanaged data aside. `clusterIds` is the value of `--move-aside`. */
  readonly consent?: { readonly clusterIds: string | undefined };
}

export interface RestoreObservation {
  readonly cluster: Cluster;
  readonly record: ClusterRecord;
  readonly connections: AgentConnections;
  readonly etcd: RestoreEtcdChoice;
  readonly facts: RestoreFacts;
  readonly auth: AuthReview;
  /** Undefined without a quorum, and in a dry run. */
  readonly clients: RunningClients | undefined;
  readonly tested: PreparedSnapshot &
    SnapshotOrigin & { readonly space: SpaceOutlook; readonly authFacts: AuthFacts };
}

const refused = 'cannot start the restore';

export class RestoreChange implements Change<RestoreObservation, RestorePlan, ClusterOperationResult> {
  readonly action = loggedActions.restore;
  readonly interruptsMembers = true;
  readonly patroniCheck = 'own';
  readonly excludesMaintenance = true;
  readonly duringAdoption = 'refused';
  readonly audit: (result: ClusterOperationResult) => ReturnType<typeof operationAuditDetails> =
    operationAuditDetails;
  /** The cached result of the test restore, which is too slow to repeat when the plan is recomputed. */
  private tested: RestoreObservation['tested'] | undefined;
  private readonly controllerLease = new ControllerLeaseWatch();

  constructor(
    private readonly context: CommandContext,
    private readonly request: RestoreRequest,
  ) {}

  async observe(scope: ResourceScope): Promise<RestoreObservation> {
    const { stateDir, progress } = this.context;
    const { snapshot, without, bumpRevision, skipHashCheck, exact = false, consent } = this.request;
    const { restoreUsers = false, force = false, dryRun = false } = this.request;
    const cluster = await openCluster(stateDir);
    const record = await readRecordForRestore(cluster);
    const connections = await scope.agents(cluster, cluster.nodeAddresses);
    await requireDataMovedBack(cluster, record, connections);
    const nodes = desiredNodes(cluster.nodeAddresses, record)
      .map(({ name }) => name)
      .filter((name) => !without.includes(name));
    const links = linksForNodes(connections, nodes);
    const etcd = await observeRestoreEtcd(cluster, record, links, progress);
    refuseSnapshotVersion(snapshot, etcd);
    const observeFacts = async (): Promise<RestoreFacts> => {
      const observed = await observeForRestore(cluster, record, connections, etcd.version);
      return {
        ...observed,
        unmanaged: consent === undefined ? [] : await observeUnmanagedData(record, links, observed),
        without,
        bumpRevision,
        allowNoChecksum: skipHashCheck,
        switchesTo: etcd.change?.to.version,
        quotaBytes: effectiveQuota(cluster.topology.etcd),
        snapshot: snapshotFacts(snapshot, this.tested),
        isSnapshotForeign: this.tested?.isForeign === true,
      };
    };
    const inspect = () => Promise.all([observeFacts(), observeAuth(cluster, record)]);
    const [inspected, authFacts] = await (this.tested === undefined
      ? progress.phase('Inspect the nodes', inspect)
      : inspect());
    const hasQuorum = authFacts.live !== undefined;
    let facts = inspected;
    if (
      this.tested === undefined ||
      !isAuthUnchanged(this.tested.authFacts, authFacts) ||
      !(await isStillCurrent(cluster, this.tested, links))
    ) {
      requireRestorable({ ...facts, keepsReserve: hasQuorum && !force }, refused);
      refuseOutdatedLatest(this.request, facts.nodes);
      const auth = { record, facts: authFacts, restoreUsers, force };
      const prepared = await prepareSnapshot(
        { cluster, progress, links, binary: etcd.change?.program, auth },
        snapshot,
        exact,
      );
      const origin = await progress.phase('Compare the snapshot with the cluster', () =>
        observeSnapshotOrigin(cluster, record, snapshot, prepared),
      );
      const unread = describeUnreadBackups(await findUnreadBackups(cluster.topology, links));
      const space = await forecastDiskSpace(links, snapshot.copy.bytes);
      const warnings = [
        ...origin.warnings,
        ...unread.map((text) => warning('unknown', text)),
        ...(await drainWarnings(links)),
      ];
      this.tested = { ...prepared, ...origin, space, authFacts, warnings };
      facts = await observeFacts();
    }
    const clients =
      hasQuorum && !dryRun ? await observeRunningClients(cluster, progress, this.controllerLease) : undefined;
    return {
      cluster,
      record,
      connections,
      etcd,
      facts,
      auth: this.tested.reviewed.findings.auth!,
      clients,
      tested: this.tested,
    };
  }

  plan({ facts, tested, auth, clients, etcd }: RestoreObservation): RestorePlan {
    const plan = requireRestorable(facts, refused);
    refuseOutdatedLatest(this.request, facts.nodes);
    const { snapshot, bumpRevision, force = false } = this.request;
    const { name, defect } = snapshot;
    const {
      authFacts,
      space,
      reviewed: { findings },
    } = tested;
    requireLoginUser(auth.after, authFacts.login, this.request.force !== undefined);
    const hasQuorum = authFacts.live !== undefined;
    const risks = [
      // `--bump-revision` asks for that revision.
      ...runningClientRisks(clients, findings.locks, plan.goesBack && bumpRevision === undefined),
      ...authRisks(authFacts, auth, etcd.version),
      ...(hasQuorum ? [...v2KeyRisks(findings), ...space.shortage] : []),
    ];
    return {
      ...plan,
      losses: [...plan.losses, ...tested.losses, ...describeUsers(auth)],
      remaining: space.remaining,
      warnings: [
        ...refuseRisks(
          tested.isForeign ? `${refused} of a snapshot that seems to be another cluster's` : refused,
          risks,
          force,
        ),
        ...(defect === undefined ? [] : [warning('requested', `${name} ${describeDefect(defect)}`)]),
        ...plan.warnings,
        ...tested.warnings,
        ...spaceWarnings(space, hasQuorum),
        ...authWarnings(authFacts, auth, etcd.version),
      ],
    };
  }

  outline(
    { nodes, steps, losses, goesBack }: RestorePlan,
    { cluster, record, etcd, facts, auth }: RestoreObservation,
  ): ChangeOutline {
    const { name } = cluster.topology;
    const { clusterId, generation } = record;
    const question = `${goesBack ? stopWatchersWarning : ''}This replaces all data in ${name} with the snapshot, using etcd ${etcd.version.text}.`;
    return {
      nodes,
      steps,
      before: {
        clusterId,
        generation,
        losses,
        snapshot: this.request.snapshot.copy.sha256,
        alias: this.request.alias,
        pinnedAlias: this.request.pinnedAlias,
        exact: this.request.exact,
        restoreUsers: this.request.restoreUsers,
        wasAuthEnabled: auth.before?.enabled,
        replacesUsers: auth.source !== 'current' && auth.after.enabled,
        restoredRevision: this.request.snapshot.backend.revision,
      },
      resume: resumeRestoreCommand,
      confirmation: { question, name },
      separateConfirmation: unmanagedDataConfirmation(
        facts.unmanaged ?? [],
        this.request.consent?.clusterIds,
      ),
    };
  }

  async rehearse(
    { nodes }: RestorePlan,
    { cluster: { topology }, connections, etcd }: RestoreObservation,
  ): Promise<readonly Warning[]> {
    if (etcd.change === undefined) return [];
    const { program } = etcd.change;
    return rehearseTopology(this.context, {
      connections,
      nodes,
      topology,
      program,
      replacesData: true,
    });
  }

  async execute(
    { nodes, bumpRevision, isReversible }: RestorePlan,
    observed: RestoreObservation,
    audited: AuditedSteps,
  ): Promise<ClusterOperationResult> {
    const { cluster, record, connections, etcd, facts, tested } = observed;
    const { timeoutMs } = this.request;
    const { progress, cancellation } = this.context;
    const { id } = audited;
    const { change } = etcd;
    if (change !== undefined)
      await audited.step('record the installed etcd version', () =>
        savePreviousEtcdBinaries(cluster.state, id, change.from),
      );
    return installData(
      { cluster, connections, progress, cancellation, audited, timeoutMs },
      {
        before: record,
        etcdVersion: etcd.version.text,
        switchTo: change?.to,
        reviewed: tested.reviewed,
        auth: authRecordAfter(tested.authFacts, observed.auth),
        revisions: revisionHistoryAfterRestore(facts.revisions, tested.content.revision, bumpRevision),
        command: resumeRestoreCommand,
        nodes,
        bumpRevision,
        foreignClusterIds: (facts.unmanaged ?? [])
          .filter(({ isForeign }) => isForeign)
          .map(({ clusterId }) => clusterId),
        ...(!isReversible && { irreversible: true }),
      },
    );
  }
}

/**
 * Reads the cluster record. Throws Failure if any operation other than an address change or a rollback is in progress.
 * Either can leave the cluster with no usable data, so a restore must remain possible. A cluster that is being
 * rebuilt is restored before its bootstrap completes.
 */
export async function readRecordForRestore(cluster: Cluster): Promise<ClusterRecord> {
  const record = await readClusterRecord(cluster.state);
  if (
    record !== undefined &&
    record.resetting === undefined &&
    (await readLostClusterRecord(cluster.state)) !== undefined
  )
    return record;
  return record?.readdressing === undefined ? readRecordAllowingRollback(cluster) : record;
}

function snapshotFacts(
  { copy, seal, backend }: OpenSnapshot,
  prepared: PreparedSnapshot | undefined,
): RestoreFacts['snapshot'] {
  const { bytes } = copy;
  const holder = copy.kind === 'host' ? copy.link.nodeAddress.name : undefined;
  if (prepared === undefined) return { bytes, holder, seal, isKubernetes: false, content: undefined };
  const { reviewed, content } = prepared;
  // The plan counts the lost writes from the snapshot's own revision, not from the one that an edit adds.
  const { revision } = reviewed.data.edited === undefined ? content : backend;
  return { bytes, seal, isKubernetes: reviewed.findings.isKubernetes, content: { ...content, revision } };
}

function refuseSnapshotVersion(
  { name, backend }: OpenSnapshot,
  { version, change }: RestoreEtcdChoice,
): void {
  if (change !== undefined && isSnapshotTooNewFor(backend, version))
    throw new Failure({
      exit: 'refused',
      what: `${name} was written by a newer etcd than ${version.text}, the version specified in the topology`,
      cause:
        'downgrading etcd requires a snapshot from before the upgrade; to keep the newer etcd, set it in etcd.install and apply the topology',
      next: `${coordinator()} snapshot list`,
    });
  refuseNewerSnapshot({ path: name, backend }, version);
}
