/** This node's part of `coordinator destroy`. It retires the node, and moves its data and snapshots aside. */
import { join, resolve } from 'node:path';
import { type DestroyedNode, Fault, type MemberSpec } from '@etcd-agent/protocol';
import type { Archiver } from '../backup/history/archiver.js';
import { SnapshotStore } from '../backup/snapshots/snapshot-store.js';
import { awaitsCoordinatorTakeover } from '../certificates/replaced-coordinator.js';
import type { AgentHost } from '../host/agent-host.js';
import { retiredByDestroy, retiredMember } from '../host/state/retirement.js';
import type { StoredIdentity } from '../host/state/store.js';
import { moveAside } from '../host/state/unenrol.js';
import { effectiveSpec } from '../member/config/effective-spec.js';
import { classifyDataDir } from '../member/data/data-dir.js';
import { findQuarantine, moveToQuarantine, quarantineBlocker } from '../member/data/quarantine-data.js';
import { walParentDirOf } from '../member/data/wal-links.js';
import type { Reconciler } from '../reconciler/reconciler.js';
import { clusterIdsOf } from '../reconciler/retirement/plan/plan-retirement.js';

const backupRecordName = /\.(snapshot|defect)\.json$|^(log|tested\.json|\.etcd-agent-work)$/;
const stateCopyName = /^coordinator(\.state|-state\.json)$/;

interface LocalNode {
  readonly host: AgentHost;
  readonly reconciler: Pick<Reconciler, 'retire' | 'mutex'>;
  readonly archiver: Pick<Archiver, 'whileStopped'>;
}

/** Throws a Fault if `destroyNode` would fail halfway, or would stop a member that this coordinator does not manage. */
export async function checkDestroy(host: AgentHost, identity: StoredIdentity): Promise<void> {
  const spec = await memberOf(host);
  if (spec === undefined) {
    if ((await host.store.dataDirRecord())?.stage !== 'begun') return;
    throw new Fault(
      'refused',
      'the agent has lost its configuration, so it cannot identify its member',
      'coordinator status   # shows how to send the configuration again',
    );
  }
  if (await awaitsCoordinatorTakeover(host, spec, identity))
    throw new Fault(
      'refused',
      "this host runs the member of a previous coordinator, and that member's adoption has not started",
      'coordinator adopt take',
    );
  const blocker = (await hasOwnData(host, spec)) && (await quarantineBlocker(host.files, spec.etcd.dataDir));
  if (blocker) throw new Fault('refused', blocker);
}

/** Returns the data directory if the member is neither in it nor moved aside, as with an unmounted disk. */
export async function findMissingData(host: AgentHost, mark: string): Promise<string | null> {
  const spec = await memberOf(host);
  if (spec === undefined || (await host.store.dataDirRecord())?.stage !== 'begun') return null;
  const { dataDir } = spec.etcd;
  const isFound =
    (await host.files.exists(join(dataDir, 'member'))) || (await findQuarantine(host, spec, mark)) !== null;
  return isFound ? null : dataDir;
}

/** The caller must hold the agent's mutex. */
export async function refuseConfiguredNode({ store }: AgentHost): Promise<void> {
  if ((await store.spec()) !== undefined)
    throw new Fault('refused', 'another coordinator has just configured this node again');
}

/** The agent keeps its identity, so the coordinator can repeat the call until it has recorded the result. */
export async function destroyNode(
  { host, reconciler, archiver }: LocalNode,
  mark: string,
): Promise<DestroyedNode> {
  const { files, paths } = host;
  // A retirement would delete this copy.
  await moveAside(files, paths.stateDir, (name) => stateCopyName.test(name), mark);
  await reconciler.retire(retiredByDestroy, Number.MAX_SAFE_INTEGER);
  const backups = await archiver.whileStopped(() => moveSnapshots(host, mark));
  return reconciler.mutex.run(async () => {
    await refuseConfiguredNode(host);
    const spec = await memberOf(host);
    const data = spec === undefined ? null : await moveData(host, spec, mark);
    const sharedDir = spec?.snapshots?.dir;
    return {
      data,
      wal: (data && (await walParentDirOf(files, data))) ?? null,
      ...backups,
      sharedSnapshots: sharedDir && resolve(sharedDir) !== resolve(paths.snapshotsDir) ? sharedDir : null,
      state: join(paths.stateDir, mark),
    };
  });
}

async function memberOf(host: AgentHost): Promise<MemberSpec | undefined> {
  const retirement = await host.store.retirement();
  return retirement === undefined ? effectiveSpec(host) : retiredMember(retirement);
}

/** An unfinished repair or restore leaves this cluster's data under another member or cluster ID. */
async function hasOwnData({ files, store }: AgentHost, spec: MemberSpec): Promise<boolean> {
  const view = await classifyDataDir(files, spec.etcd, { record: await store.dataDirRecord(), spec });
  if (view.kind === 'foreign') return clusterIdsOf(spec).some((id) => id === view.clusterId);
  return view.kind === 'ours';
}

/** No healing history lists this quarantine, so no later cluster prunes it. */
async function moveData(host: AgentHost, spec: MemberSpec, mark: string): Promise<string | null> {
  const earlier = await findQuarantine(host, spec, mark);
  // The node may have been added again since an interrupted attempt.
  const name = earlier === null ? mark : `${mark}-${host.chance.uuid()}`;
  const moved = (await hasOwnData(host, spec))
    ? await moveToQuarantine(host.files, spec.etcd.dataDir, name)
    : null;
  return moved ?? earlier?.path ?? null;
}

/** Returns the paths of the directory and of its newest usable snapshot. Snapshots without metadata are not the agent's. */
async function moveSnapshots(
  { files, paths }: AgentHost,
  mark: string,
): Promise<Pick<DestroyedNode, 'snapshots' | 'newestSnapshot'>> {
  const own = await new SnapshotStore(files, paths.snapshotsDir).listRestorable();
  const isOwn = (name: string) =>
    backupRecordName.test(name) || own.some(({ snapshot }) => snapshot.name === name);
  await moveAside(files, paths.snapshotsDir, isOwn, mark);
  const moved = new SnapshotStore(files, join(paths.snapshotsDir, mark));
  const newest = (await moved.listUnmarked()).findLast(({ origin }) => origin !== 'received');
  return {
    snapshots: (await files.exists(moved.directory)) ? moved.directory : null,
    newestSnapshot: newest === undefined ? null : { path: moved.pathOf(newest), at: newest.at },
  };
}
