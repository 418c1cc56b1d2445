/**
 * Carries a recovery out that a person has agreed to: everything is saved and tried before anything is moved, and what was agreed to
 * is looked at again before each of the two. The moving itself is a restore's.
 */
import { featuresOf, parseEtcdVersion } from '@etcd-agent/etcd';
import { refusals } from '../../base/advice/refusals.js';
import { Failure } from '../../base/failure.js';
import type { Progress } from '../../base/progress.js';
import { wantedNodes } from '../../cluster/core/finished-record.js';
import type { Cluster } from '../../cluster/core/open-cluster.js';
import type { Reached } from '../../cluster/link/connect.js';
import type { Operation } from '../../store/audit/operation.js';
import type { ClusterRecord } from '../../store/state/records.js';
import { observeForRestore, observeRevisions } from '../restore/observe.js';
import { combineRefusals, planRestore } from '../restore/plan/plan-restore.js';
import { revisionsAfter } from '../restore/plan/revisions.js';
import { type RestorableFile, readRestorable } from '../restore/restorable-file.js';
import { restoreCluster } from '../restore/restore-cluster.js';
import { type OperationResult, recoverCommand } from '../restore/run-operation.js';
import { sendAndTest } from '../restore/send-and-test.js';
import type { SavedSnapshot } from '../snapshots/save-snapshot.js';
import { observeForRecovery } from './observe.js';
import { isStillValid, planRecover, type RecoverPlan, type Recovery } from './plan/plan-recover.js';
import { saveSurvivor, startSurvivors } from './save-survivors.js';

/** What one run works with. */
export interface RecoveryContext {
  readonly cluster: Cluster;
  readonly progress: Progress;
  readonly record: ClusterRecord;
  /** Of every node that answers. */
  readonly reached: Reached;
  readonly options: {
    readonly giveUp: readonly string[];
    readonly from: string | undefined;
    readonly timeoutMs: number;
  };
}

export async function observeAndPlan({
  cluster,
  progress,
  record,
  reached,
  options,
}: RecoveryContext): Promise<RecoverPlan> {
  const nodeAddresses = wantedNodes(cluster.nodeAddresses, record);
  const isWanted = ({ nodeAddress }: { nodeAddress: { name: string } }) =>
    nodeAddresses.some(({ name }) => name === nodeAddress.name);
  const wanted = { links: reached.links.filter(isWanted), failures: reached.failures.filter(isWanted) };
  const seen = await progress.phase('Ask every agent what its disk holds', () =>
    observeForRecovery(cluster, record, nodeAddresses, wanted),
  );
  return planRecover({ ...seen, givenUp: options.giveUp, from: options.from });
}

/** A snapshot of every survivor; returns the one that the cluster goes on from. */
export async function saveSurvivors(
  work: RecoveryContext,
  plan: Recovery,
  audited: Operation,
  id: string,
  saved: SavedSnapshot[],
): Promise<RestorableFile> {
  const { cluster, progress, record, reached } = work;
  const stopped = plan.candidates.filter(({ survivor }) => survivor.etcd === 'stopped');
  if (stopped.length > 0) {
    const nodes = stopped.map(({ survivor }) => survivor.node);
    await audited.step(`start etcd on ${nodes.join(', ')}`, () =>
      progress.phase(`Start etcd on ${nodes.join(', ')}`, (report) =>
        startSurvivors(record.bootstrapId, nodes, reached, report),
      ),
    );
  }
  const now = await assertUnchanged(work, plan);
  await cluster.state.makeDirectory('survivors');
  await cluster.state.makeDirectory('survivors', id);
  let chosen: SavedSnapshot | undefined;
  for (const { survivor } of now.candidates) {
    const { node } = survivor;
    const isChosen = node === plan.chosen.survivor.node;
    if (survivor.etcd === 'stopped') {
      if (isChosen) throw notStarted(node, survivor.report.dataDir ?? '');
      continue;
    }
    const each = await audited.step(`save ${node}`, () =>
      progress.phase(`Save what ${node} has`, () =>
        saveSurvivor(cluster, survivor, cluster.state.file('survivors', id), reached),
      ),
    );
    saved.push(each);
    if (isChosen) chosen = each;
  }
  return readRestorable(chosen!.file);
}

export async function restoreFrom(
  work: RecoveryContext,
  plan: Recovery,
  audited: Operation,
  id: string,
  file: RestorableFile,
): Promise<OperationResult> {
  const { cluster, progress, record, reached, options } = work;
  const links = reached.links.filter(({ nodeAddress }) => plan.takePart.includes(nodeAddress.name));
  const content = await audited.step('try it on every node', () =>
    progress.phase(`Send what is saved to ${plan.takePart.join(', ')} and try it there`, (report) =>
      sendAndTest(file, links, report),
    ),
  );
  const { nodes, bumpRevision, revisions } = await assertRestorable(work, plan, { file, content });
  // The last moment at which nothing is lost: a host that came back may have made a quorum of them.
  await assertUnchanged(work, plan);
  return restoreCluster(
    { cluster, reached, progress, audited, timeoutMs: options.timeoutMs },
    {
      before: record,
      etcdVersion: record.etcdVersion,
      revisions: revisionsAfter(revisions, content.revision, bumpRevision),
      operation: {
        kind: 'restore',
        id,
        command: recoverCommand,
        nodes: [...nodes],
        snapshot: { sha256: file.sha256, bytes: file.bytes, bumpRevision },
      },
    },
  );
}

/** What a person agreed to is what is done: there is no quorum still, and the same survivor is the one to go on from. */
async function assertUnchanged(work: RecoveryContext, before: Recovery): Promise<Recovery> {
  const { options } = work;
  const now = await observeAndPlan({ ...work, options: { ...options, from: before.chosen.survivor.node } });
  if (now.kind === 'recover' && isStillValid(before, now, options.from !== undefined)) return now;
  throw new Failure({
    exit: 'refused',
    what: 'the nodes are not as they were when this was agreed to; no data was moved',
    ...refusals.changedMeanwhile(),
    cause:
      now.kind === 'recover'
        ? `another survivor goes further now, or other nodes answer: ${now.recommended.survivor.node}, with ${now.takePart.join(', ')}`
        : now.kind === 'quorum'
          ? `there is a quorum again: reads go through ${now.through.join(', ')}`
          : 'others answer now, or their data counts again',
  });
}

/** What the restore itself refuses. Throws Failure while nothing was moved. */
export async function assertRestorable(
  { cluster, record, reached }: RecoveryContext,
  { givenUp }: Recovery,
  tried: { file: RestorableFile; content: { revision: string; keys: number } } | undefined,
) {
  const revisions = await observeRevisions(cluster, record, reached);
  const plan = planRestore({
    nodes: await observeForRestore(cluster, record, reached),
    revisions,
    without: givenUp,
    leaveOut: '--give-up',
    unwanted: record.unwanted,
    snapshot: {
      bytes: tried?.file.bytes ?? 1,
      seal: 'right',
      isKubernetes: tried?.file.isKubernetes ?? false,
      content: tried?.content,
    },
    allowNoChecksum: false,
    bumpRevision: undefined,
    canBump: featuresOf(parseEtcdVersion(record.etcdVersion)!).bumpRevision,
  });
  if (plan.kind === 'restore') return { ...plan, revisions };
  throw new Failure({
    exit: 'refused',
    what: 'this recovery must not begin; no data was moved',
    ...combineRefusals(plan.refusals),
  });
}

function notStarted(node: string, dataDir: string): Failure {
  return new Failure({
    exit: 'refused',
    what: `etcd of ${node} does not start, so what it has cannot be saved whole; no data was moved`,
    ...refusals.survivorNotStarted({ node, dataDir }),
  });
}
