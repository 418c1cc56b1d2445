/** Restores a cluster from a snapshot, replacing its current data. */

import { type AuthSettings, effectiveQuota } from '@etcd-agent/etcd';
import { describeDefect } from '@etcd-agent/protocol';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { describeUnreadBackups, findUnreadBackups } from '../../../cluster/agents/available-snapshots.js';
import { expectedAuth } from '../../../cluster/auth/auth-drift.js';
import type { KnownAuthSettings } from '../../../cluster/auth/plan/authentication.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import { desiredNodes, readLostClusterRecord } from '../../../cluster/record/bootstrapped-record.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { openCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { resumeRestoreCommand } from '../../../cluster/record/unfinished-restore.js';
import { loggedActions } from '../../../store/audit/logged-actions.js';
import { readLogin } from '../../../store/ca/etcd-login-file.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { Omission } from '../../backup/history/writes-after-snapshot.js';
import { isSnapshotTooNewFor, refuseNewerSnapshot } from '../../backup/snapshots/snapshot-file.js';
import { rehearseTopology } from '../../rehearsal/rehearse.js';
import type { AuditedSteps, Change, ChangeOutline, ResourceScope } from '../../runner/change.js';
import { readRecordAllowingRollback, requireDataMovedBack } from './abandon-rollback.js';
import { linksForNodes, observeForRestore, observeUnmanagedData } from './observe.js';
import type { OpenSnapshot } from './pipeline/open-snapshot.js';
import { recordAuthSettings } from './pipeline/record.js';
import type { ClusterOperationResult } from './pipeline/run-operation.js';
import { operationAuditDetails } from './pipeline/run-operation.js';
import type { PreparedSnapshot } from './pipeline/stages.js';
import { installData, isStillCurrent, prepareSnapshot } from './pipeline/stages.js';
import { forecastDiskSpace } from './pipeline/working-copies.js';
import { authWarnings, requireLoginUser } from './plan/authentication.js';
import type { RestoreEtcdChoice } from './plan/choose-etcd.js';
import type { SpaceOutlook } from './plan/disk-space.js';
import { refuseOutdatedLatest } from './plan/outdated-latest.js';
import type { RestoreFacts, RestorePlan } from './plan/plan-restore.js';
import { requireRestorable } from './plan/plan-restore.js';
import type { OriginalRestoreOptions } from './plan/rerun.js';
import { revisionHistoryAfterRestore, stopWatchersWarning } from './plan/revisions.js';
import { unmanagedDataConfirmation } from './plan/unmanaged-data.js';
import { observeRestoreEtcd, savePreviousEtcdBinaries } from './restore-etcd.js';
import { observeSnapshotOrigin } from './snapshot-origin.js';

export interface RestoreRequest extends Pick<OriginalRestoreOptions, 'alias' | 'pinnedAlias'> {
  readonly snapshot: OpenSnapshot;
  readonly omission?: Omission | undefined;
  readonly without: readonly string[];
  readonly bumpRevision: number | undefined;
  readonly skipHashCheck: boolean;
  /** Restores Patroni's keys unchanged. */
  readonly exact?: boolean;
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
  readonly auth: { readonly before: KnownAuthSettings | undefined; readonly snapshot: AuthSettings };
  readonly tested: PreparedSnapshot &
    Awaited<ReturnType<typeof observeSnapshotOrigin>> & { readonly space: SpaceOutlook };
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

  constructor(
    private readonly context: CommandContext,
    private readonly request: RestoreRequest,
  ) {}

  async observe(scope: ResourceScope): Promise<RestoreObservation> {
    const { stateDir, progress } = this.context;
    const { snapshot, without, bumpRevision, skipHashCheck, exact = false, consent } = this.request;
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
    if (this.tested === undefined || !(await isStillCurrent(cluster, this.tested, links))) {
      const inspected = await progress.phase('Inspect the nodes', observeFacts);
      requireRestorable(inspected, refused);
      refuseOutdatedLatest(this.request, inspected.nodes);
      const prepared = await prepareSnapshot(
        { cluster, progress, links, binary: etcd.change?.program },
        snapshot,
        exact,
      );
      const origin = await progress.phase('Compare the snapshot with the cluster', () =>
        observeSnapshotOrigin(cluster, record, snapshot, prepared),
      );
      const unread = describeUnreadBackups(await findUnreadBackups(cluster.topology, links));
      const space = await forecastDiskSpace(links, snapshot.copy.bytes);
      this.tested = { ...prepared, ...origin, space, warnings: [...origin.warnings, ...unread] };
    }
    const [facts, before] = await Promise.all([observeFacts(), expectedAuth(cluster, record)]);
    if (cluster.topology.etcd.clientCertificates !== undefined)
      requireLoginUser(snapshot.auth, (await readLogin(cluster.state))?.name);
    return {
      cluster,
      record,
      connections,
      etcd,
      facts,
      auth: { before, snapshot: snapshot.auth },
      tested: this.tested,
    };
  }

  plan({ facts, tested, auth, etcd }: RestoreObservation): RestorePlan {
    const plan = requireRestorable(facts, refused);
    refuseOutdatedLatest(this.request, facts.nodes);
    const { name, defect } = this.request.snapshot;
    return {
      ...plan,
      losses: [...plan.losses, ...tested.losses],
      remaining: tested.space.remaining,
      warnings: [
        ...(defect === undefined ? [] : [`${name} ${describeDefect(defect)}`]),
        ...plan.warnings,
        ...tested.warnings,
        ...tested.space.warnings,
        ...authWarnings(auth.before, auth.snapshot, etcd.version),
      ],
    };
  }

  outline(
    { nodes, steps, losses, goesBack }: RestorePlan,
    { cluster, record, etcd, facts }: RestoreObservation,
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
  ): Promise<string[]> {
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
    await recordAuthSettings(cluster, observed.auth.before, audited);
    return installData(
      { cluster, connections, progress, cancellation, audited, timeoutMs },
      {
        before: record,
        etcdVersion: etcd.version.text,
        switchTo: change?.to,
        reviewed: tested.reviewed,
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
