/**
 * Collects the input for `planRebuild`, and validates the backup, the topology and the hosts. It works on an in-memory
 * copy of the state, so a refusal or a dry run leaves nothing on disk.
 */

import { refusalAdvice } from '../../base/advice/refusals.js';
import { warning } from '../../base/advice/warning.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { withAgents } from '../../cluster/agents/query-agents.js';
import { readLostClusterRecord } from '../../cluster/record/bootstrapped-record.js';
import { isOnNewHosts } from '../../cluster/record/cluster-record.js';
import { type Cluster, readCluster, readClusterRecord } from '../../cluster/record/open-cluster.js';
import { describeUnfinishedOperation } from '../../cluster/record/unfinished-restore.js';
import { readBackupKey } from '../../store/state/backup-key.js';
import { MemoryStateDir } from '../../store/state/memory-state.js';
import type { ClusterRecord } from '../../store/state/records.js';
import { StateDir } from '../../store/state/state-dir.js';
import { prepareStateEncryption } from '../../store/state/state-encryption.js';
import { nodeAddressesOf } from '../../store/topology/node-addresses.js';
import { inspectHosts } from '../converge/inspect-hosts.js';
import { previewRelease } from '../converge/preview-release.js';
import { readOriginalRestoreOptions } from '../recovery/from-snapshot/pipeline/record.js';
import {
  describeForgetHostsSteps,
  forgetHosts,
  openLostClusterState,
  requireLostClusterRecord,
  respondingNodes,
} from '../recovery/lost-hosts/rebuild-change.js';
import { resolveInstallTargets } from '../setup/install-agent/targets.js';
import { type LocatedCoordinatorState, locateCoordinatorState, withStateImportAdvice } from './find-state.js';
import { observeLostFiles } from './lost-files.js';
import { previewTopology, refuseOtherBucket } from './new-topology.js';
import type { LostClusterFacts, RebuildFacts } from './plan/plan-rebuild.js';
import { findRecoveryPoint } from './recovery-point.js';
import { refuseOtherRecoveryPoint } from './refuse-other-recovery-point.js';
import type { RebuildRequest } from './request.js';

export async function observeRebuild(
  context: CommandContext,
  request: RebuildRequest,
): Promise<RebuildFacts> {
  const found = await locateCoordinatorState(context, request);
  return observeCluster(context, request, found).catch((error: unknown) => {
    throw found.backup === undefined ? error : withStateImportAdvice(error, request);
  });
}

async function observeCluster(
  context: CommandContext,
  request: RebuildRequest,
  found: LocatedCoordinatorState,
): Promise<RebuildFacts> {
  const state = new MemoryStateDir(context.stateDir, found.files);
  const cluster = await readCluster(state);
  // A rebuild ends with a backup of the state.
  const backupKey = await readBackupKey(state);
  if (backupKey !== undefined) await prepareStateEncryption(backupKey.passphrase);
  const record = await readClusterRecord(state);
  const forgotten = await readLostClusterRecord(state);
  if (forgotten !== undefined) {
    await refuseReturnedHosts(context, forgotten);
    return observeLost(context, request, found, cluster, undefined);
  }
  const { alive, generations } = await probeHosts(context, cluster);
  const isRebuilt = record !== undefined && (await isOnNewHosts(state, record.bootstrapId));
  if (isRebuilt && alive.length > 0 && found.backup === undefined) {
    // The last step of a restore clears the operation in the record first, and then resumes the agents.
    const isFinished =
      record.underWay === undefined && generations.every((each) => each >= record.generation);
    const started = await readOriginalRestoreOptions(
      await StateDir.open(context.stateDir),
      record.bootstrapId,
    );
    refuseOtherRecoveryPoint(started, request, {
      isFinished,
      operation: await describeUnfinishedOperation(state, record),
    });
    return { kind: isFinished ? 'rebuilt' : 'restoring', cluster: cluster.topology.name };
  }
  const lost = requireLostClusterRecord({ cluster, record, lost: undefined, alive });
  await forgetHosts(state, lost, lost.readdressing?.topology);
  const forget = { clusterId: lost.clusterId, steps: describeForgetHostsSteps(cluster) };
  return observeLost(context, request, found, await readCluster(state), forget);
}

/** `stored` no longer contains the previous hosts. */
async function observeLost(
  context: CommandContext,
  request: RebuildRequest,
  found: LocatedCoordinatorState,
  stored: Cluster,
  forget: LostClusterFacts['forget'],
): Promise<LostClusterFacts> {
  const record = await readClusterRecord(stored.state);
  const { reading, apply } = previewTopology(request.file, found.files, { cluster: stored, record });
  const { topology } = reading;
  refuseOtherBucket(topology, found.destination);
  const cluster = { state: stored.state, topology, nodeAddresses: nodeAddressesOf(topology) };
  const targets = resolveInstallTargets(cluster.nodeAddresses, [], request.hosts);
  const { files, etcdFile, warnings } = await observeLostFiles(cluster, request);
  const { point, doubts, verify } = await findRecoveryPoint(context, cluster, request);
  const { hosts } = await inspectHosts(context, { ...request, reading }, targets, { cluster, record });
  await previewRelease(context.progress, cluster.state, topology, hosts);
  const dataWarnings = await verify();
  return {
    kind: 'lost',
    cluster: topology.name,
    backup: found.backup,
    forget,
    apply,
    files,
    etcdFile,
    targets,
    hosts,
    point,
    warnings: [
      ...dataWarnings,
      ...doubts,
      ...reading.warnings.map(({ where, path, message }) =>
        warning('emergency', `${where}: ${path} ${message}`),
      ),
      ...warnings,
    ],
    preview: cluster,
  };
}

/** `generations` are those of the agents that responded. */
function probeHosts(
  { progress }: CommandContext,
  cluster: Cluster,
): Promise<{ alive: string[]; generations: number[] }> {
  return progress.phase('Check whether any host responds', () =>
    withAgents(
      cluster,
      cluster.nodeAddresses,
      async (connections) => ({
        alive: await respondingNodes(cluster, connections),
        generations: connections.links.map(({ hello }) => hello.generation),
      }),
      true,
    ),
  );
}

/** The previous hosts may have started again since an earlier run forgot them. */
async function refuseReturnedHosts(context: CommandContext, lost: ClusterRecord): Promise<void> {
  const previous = await openLostClusterState(context.stateDir, lost);
  const alive = previous === undefined ? [] : (await probeHosts(context, previous)).alive;
  if (alive.length > 0)
    throw new Failure({
      exit: 'refused',
      what: `the previous ${alive.length === 1 ? 'host' : 'hosts'} of ${alive.join(', ')} responded`,
      cause: 'a previous host may have newer data than the backup, and applications still trust it',
      next: `${refusalAdvice.undoRebuild().next}\nto rebuild anyway, shut them down permanently and run the same command again`,
    });
}
