/**
 * Moving a node's data aside for an operation, under a name that follows from the operation: where it is need not be
 * remembered, and a step that was cut short finds what it has done.
 */
import { type ClusterOperation, Fault, type MemberSpec, type OperationView } from '@etcd-agent/protocol';
import { walTail } from '../heal/local-facts.js';
import type { AgentHost } from '../host/agent-host.js';
import { isContent, judgeDataDir, moveAside, recordDataDir } from '../member/data-dir.js';
import { effectiveSpec } from '../member/effective-spec.js';
import { findQuarantine } from '../member/find-quarantine.js';
import { killMs } from '../member/stop-deadlines.js';
import { requireOperationSpec } from './operation-spec.js';

/** Stops etcd; moves data of a former cluster aside. Nothing is moved where this cluster's data is there already. */
export async function quarantineForOperation(
  host: AgentHost,
  operation: string,
): Promise<{ movedTo: string | null }> {
  const spec = await requireOperationSpec<ClusterOperation['kind']>(host, operation, 'restore', 'undo');
  await refuseOtherDisk(host, spec);
  const content = await classifyData(host, spec);
  if (content === 'own') return { movedTo: (await findQuarantine(host, spec, operation))?.path ?? null };
  if (content.kind === 'foreign')
    throw new Fault(
      'refused',
      `${spec.etcd.dataDir}: ${content.why}: it is of no cluster that this one was before, and left alone`,
      `look at it, then move it away yourself (mv ${spec.etcd.dataDir} ${spec.etcd.dataDir}.old), and run the same command again`,
    );
  await stopEtcd(host);
  // Whoever wanted this member replaced meant the one whose data goes now.
  await host.heal.change(({ order: _, ...memory }) => memory);
  // One that was joining may have written its first files since.
  const left = await classifyData(host, spec);
  if (left !== 'own' && left.kind === 'former') {
    await recordDataDir(host, spec, 'retired');
    await moveAside(host.files, spec.etcd.dataDir, operation);
  }
  return { movedTo: (await findQuarantine(host, spec, operation))?.path ?? null };
}

/** Ends it at once (`killMs`), and takes back whatever would let it start again. */
export async function stopEtcd({ services, files, paths }: AgentHost): Promise<void> {
  await files.remove(paths.diskVerified);
  await services.stop(killMs);
  await files.remove(paths.firstStartPermit);
  await files.remove(paths.diskVerified);
}

type Content =
  /** Data of the spec's own cluster and member: it was put there by this operation. */
  'own' | { readonly kind: 'none' | 'former' } | { readonly kind: 'foreign'; readonly why: string };

/** Whose data is in the place of this node's. Throws a Fault where nobody can tell. */
export async function classifyData(host: AgentHost, spec: MemberSpec): Promise<Content> {
  const { files, store } = host;
  const { dataDir } = spec.etcd;
  const record = await store.dataDirRecord();
  const view = await judgeDataDir(files, spec.etcd, { record, spec });
  switch (view.kind) {
    case 'missing':
    case 'empty':
      return { kind: 'none' };
    case 'ours':
      if (view.wal.kind === 'present') return 'own';
      // The directory is the one that this agent recorded, whatever is left of what was in it.
      return (await files.list(dataDir)).some(isContent) ? { kind: 'former' } : { kind: 'none' };
    case 'foreign': {
      // Put back already, or never gone; that the ids are not the ones remembered is for the ordinary rules to judge.
      if (spec.hold?.kind === 'undo' && view.clusterId === spec.cluster.clusterId) return 'own';
      const isFormer = spec.cluster.previous?.some(({ clusterId }) => clusterId === view.clusterId) === true;
      return isFormer ? { kind: 'former' } : { kind: 'foreign', why: view.why };
    }
    case 'unknown':
      throw new Fault('failed', `${dataDir} cannot be looked at: ${view.why}`);
  }
}

/** The volume of the data may not be mounted now: what is put in its place would be gone when it is. */
async function refuseOtherDisk(host: AgentHost, spec: MemberSpec): Promise<void> {
  if ((await fileSystemOf(host, spec)) !== 'other') return;
  throw new Fault(
    'refused',
    `another file system than before is under ${spec.etcd.dataDir}: it may be an unmounted volume`,
    `mount it; or, if this is the right one: coordinator node accept-disk ${spec.node}; then run the same command again`,
  );
}

async function fileSystemOf(
  { heal, machine }: Pick<AgentHost, 'heal' | 'machine'>,
  { etcd: { dataDir } }: Pick<MemberSpec, 'etcd'>,
): Promise<OperationView['fileSystem']> {
  const { fileSystem: known } = await heal.read();
  if (known?.dataDir !== dataDir) return 'neverSeen';
  return (await machine.fileSystemOf(dataDir)).id === known.id ? 'same' : 'other';
}

/** What any operation has left here; changes nothing. */
export async function observeOperation(host: AgentHost, operation: string): Promise<OperationView> {
  const spec = await effectiveSpec(host);
  if (spec === undefined)
    throw new Fault('refused', 'this node has no member spec yet', 'coordinator bootstrap');
  const [dataDir, kept, journal, fileSystem, freeBytes] = await Promise.all([
    host.store.dataDirRecord().then((record) => judgeDataDir(host.files, spec.etcd, { record, spec })),
    findQuarantine(host, spec, operation),
    host.heal.journal(),
    fileSystemOf(host, spec),
    host.files.freeBytes(spec.etcd.dataDir),
  ]);
  const quarantine = kept === null ? null : { ...kept, ...(await logPositionIn(host, kept.path)) };
  return { dataDir, quarantine, repairOf: journal?.bootstrapId ?? null, fileSystem, freeBytes };
}

async function logPositionIn(
  host: Pick<AgentHost, 'files'>,
  path: string,
): Promise<Pick<NonNullable<OperationView['quarantine']>, 'log'>> {
  const tail = await walTail(host, path).catch(() => undefined);
  return tail?.kind === 'position' ? { log: { term: tail.lastTerm, index: tail.lastIndex } } : {};
}
