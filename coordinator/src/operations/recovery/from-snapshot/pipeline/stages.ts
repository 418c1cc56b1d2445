/**
 * The stages that replace a cluster's data, in order. `restore`, `restore undo`, `recover`, `rebuild`, `migrate` and an
 * address change each supply their own source.
 *
 * 1. Review the data, and apply the edits that protect the applications.
 * 2. Distribute and test the snapshot. The cluster is still unchanged, and a dry run ends here.
 * 3. Record the operation. From here on, the cluster record is all that is needed to resume.
 * 4. Stage, switch, start and compare.
 */

import type { SnapshotContent } from '@etcd-agent/protocol';
import type { PhaseReporter, Progress } from '../../../../base/progress.js';
import type { SnapshotCopy } from '../../../../cluster/agents/distribute.js';
import {
  distributeSnapshot,
  linksWithSnapshot,
  storeOnOneHost,
} from '../../../../cluster/agents/distribute.js';
import type { NodeLink } from '../../../../cluster/link/dial-node.js';
import type { Cluster } from '../../../../cluster/record/open-cluster.js';
import type { ClusterRecord } from '../../../../store/state/records.js';
import { pendingSurvivorCopies } from '../../../../store/state/recovery-files.js';
import { findChangedConfigs } from '../../locks/kept-configs.js';
import type { OpenSnapshot } from './open-snapshot.js';
import type { InstallRequest } from './record.js';
import { recordAuthSettings, recordOperationStart } from './record.js';
import type { Reviewed, ReviewOptions, SnapshotData } from './review.js';
import { reviewSnapshot } from './review.js';
import type { ClusterOperationContext, ClusterOperationResult } from './run-operation.js';
import { OperationRun } from './run-operation.js';
import { finishedOutage } from './stopped-operation.js';
import { testCopies } from './test-copies.js';
import { keepCopies } from './working-copies.js';

export interface PreparedSnapshot {
  readonly reviewed: Reviewed<SnapshotData>;
  readonly content: SnapshotContent;
}

interface Destination extends ReviewOptions {
  readonly cluster: Cluster;
  readonly progress: Progress;
  readonly links: readonly NodeLink[];
  /** The etcd build that the nodes will switch to. */
  readonly binary?: string | undefined;
}

export async function prepareSnapshot(
  destination: Destination,
  snapshot: OpenSnapshot,
  exact: boolean,
): Promise<PreparedSnapshot> {
  const { cluster, progress } = destination;
  const review = await reviewSnapshot(cluster, progress, snapshot, exact, destination);
  return deliverSnapshot(destination, await review.applyEdits());
}

export async function deliverSnapshot(
  { progress, links, binary }: Destination,
  reviewed: Reviewed<SnapshotData>,
): Promise<PreparedSnapshot> {
  const nodes = links.map(({ nodeAddress }) => nodeAddress.name).join(', ');
  const content = await progress.phase(`Send the snapshot to ${nodes} and test it`, (report) =>
    distributeAndTest(reviewed.data.copy, links, report, binary),
  );
  return { reviewed, content };
}

/** While the operator reads the plan, a copy may be deleted, or a live value that the edits preserve may change. */
export async function isStillCurrent(
  cluster: Cluster,
  { reviewed }: PreparedSnapshot,
  links: readonly NodeLink[],
): Promise<boolean> {
  if ((await findChangedConfigs(cluster, reviewed.data.edited)).length > 0) return false;
  return (await linksWithSnapshot(reviewed.data.copy.sha256, links)).length === links.length;
}

/** @param survivors the snapshots that stay on their hosts until the coordinator has downloaded them */
export async function installData(
  context: ClusterOperationContext,
  request: InstallRequest,
  survivors: readonly { readonly node: string; readonly sha256: string }[] = [],
): Promise<ClusterOperationResult> {
  const { cluster, connections, audited } = context;
  const title =
    request.reviewed.data.kind === 'quarantines'
      ? 'revert to the previous cluster configuration'
      : 'record the new cluster configuration';
  const { reviewed, nodes, before } = request;
  const links = connections.links.filter(({ nodeAddress }) => nodes.includes(nodeAddress.name));
  await recordAuthSettings(cluster, request, audited);
  const record = await audited.step(title, async () => {
    const earlier = await pendingSurvivorCopies(cluster.state, before);
    // Once the record exists, a resume needs these copies, even if this command is killed before it pauses the agents.
    await keepCopies(links, before.bootstrapId, {
      operation: [...('copy' in reviewed.data ? [{ sha256: reviewed.data.copy.sha256 }] : []), ...survivors],
      survivor: earlier,
    });
    return recordOperationStart(cluster, audited.id, request, connections).catch(async (error: unknown) => {
      await keepCopies(links, before.bootstrapId, { operation: [], survivor: earlier });
      throw error;
    });
  });
  return runClusterOperation(context, record);
}

/** Runs or resumes the operation in the record. A Failure says whether the cluster is down, and how to continue. */
export async function runClusterOperation(
  context: ClusterOperationContext,
  record: ClusterRecord,
): Promise<ClusterOperationResult> {
  const run = await OperationRun.open(context, record);
  context.cancellation.outage = run;
  try {
    run.requireEnoughNodes();
    await keepSurvivors(context, record);
    await run.pauseAgents();
    if (run.operation.kind === 'undo') {
      await run.putDataBack(run.operation.of);
      await run.switchEtcd();
    } else {
      await run.replaceMissingCopies(run.operation.snapshot);
      await run.stageWhileServing();
      await run.recheckKeptConfigs();
      await run.stopMembers();
      await run.snapshotStoppedMembers(distributeAndTest);
      await run.switchEtcd();
      await run.placeData();
    }
    await run.startMembers();
    const observation = await run.compareMembers();
    const result = await run.resumeAgents(observation);
    context.cancellation.outage = finishedOutage(result.operation);
    return result;
  } catch (error) {
    throw await run.explain(error);
  }
}

/** The survivors' snapshots of this and any earlier recovery would otherwise lapse with the previous cluster's spec. */
async function keepSurvivors(
  { cluster, connections }: ClusterOperationContext,
  record: ClusterRecord,
): Promise<void> {
  const survivor = await pendingSurvivorCopies(cluster.state, record);
  if (survivor.length === 0) return;
  const operation = record.underWay?.kind === 'restore' ? [record.underWay.snapshot] : [];
  await keepCopies(connections.links, record.bootstrapId, { operation, survivor });
}

async function distributeAndTest(
  copy: SnapshotCopy,
  links: readonly NodeLink[],
  report: PhaseReporter,
  binary?: string,
): Promise<SnapshotContent> {
  const source = await storeOnOneHost(copy, links, report);
  const distributed = distributeSnapshot(copy, source, links, report);
  const tested = testCopies({ sha256: copy.sha256, source, distributed }, links, report, binary);
  await Promise.allSettled([distributed, tested]);
  await distributed;
  return tested;
}
