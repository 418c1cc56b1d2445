/** Lists what the agent stores besides etcd's live data, and how to delete each item. */
import { join } from 'node:path';
import type { MemberSpec, StoredSnapshot } from '@etcd-agent/protocol';
import { listRepairQuarantines, removeQuarantine } from '../../heal/execute/quarantines.js';
import type { AgentHost } from '../../host/agent-host.js';
import { fileBytes } from '../../member/data/file-systems.js';
import { listHistories, listSegments, segmentPath } from '../history/archive/layout.js';
import { listBaseSnapshots } from '../history/base-snapshots.js';
import { lastTakenBy, snapshotAges } from '../snapshots/retention/snapshot-order.js';
import type { SnapshotStore } from '../snapshots/snapshot-store.js';
import { reconnectMsMax } from '../snapshots/work/plan/copy-use.js';
import type { WorkingCopy } from '../snapshots/work/working-copies.js';
import type { DiskItem, RetentionClass } from './plan/plan-disk.js';

export interface RemovableDiskItem extends DiskItem {
  readonly kind: 'snapshot' | 'log' | 'quarantine' | 'temporary';
  readonly path: string;
  remove(): Promise<void>;
}

type Host = Pick<AgentHost, 'files' | 'clock' | 'heal'>;

/** Until then, a rerun of a killed command can resume its transfer. */
const leftoverMsMax = 24 * 3_600_000;

/** @param scheduled oldest first */
export async function snapshotDiskItems(
  store: SnapshotStore,
  scheduled: readonly StoredSnapshot[],
  everyMs: number,
  nowMs: number,
): Promise<RemovableDiskItem[]> {
  const defective = new Set((await store.listDefective()).map(({ name }) => name));
  const newest = scheduled.findLastIndex(({ verified }) => verified !== null);
  const ages = snapshotAges(scheduled, everyMs, nowMs);
  const kept = lastTakenBy(scheduled, await store.marks.cleanTimes());
  const retentionOf = ({ name }: StoredSnapshot, at: number): RetentionClass => {
    if (!defective.has(name)) return at >= newest ? 'protected' : 'history';
    // Without a good snapshot, this may be the last copy of the data.
    return newest === -1 && at === scheduled.length - 1 ? 'protected' : 'abandoned';
  };
  return scheduled.map((snapshot, at) => ({
    kind: 'snapshot',
    path: store.pathOf(snapshot),
    bytes: snapshot.bytes,
    // The last snapshot without a zeroed block gives way after all other history.
    ageMs: kept.includes(snapshot) ? 0 : ages[at]!,
    retention: retentionOf(snapshot, at),
    remove: () => store.remove(snapshot),
  }));
}

/**
 * Returns the log from each snapshot to the next one as an item of that snapshot's age. This reads the size of every
 * segment, so call it only if space is short.
 */
export async function logDiskItems(
  { files }: Host,
  store: SnapshotStore,
  snapshots: readonly RemovableDiskItem[],
  currentHistory: string,
): Promise<RemovableDiskItem[]> {
  const bases = await listBaseSnapshots(store, files);
  const items: RemovableDiskItem[] = [];
  for (const history of await listHistories(store.logDir, files)) {
    const own = bases.filter((base) => base.history === history);
    const segments = await listSegments(store.logDir, history, files);
    // The archive resumes after its last segment.
    if (history === currentHistory) segments.pop();
    for (const [at, base] of [undefined, ...own].entries()) {
      const names = segments.filter(
        ({ last }) => last > (base?.index ?? 0) && last <= (own[at]?.index ?? last),
      );
      if (names.length === 0) continue;
      const paths = names.map((name) => segmentPath(store.logDir, history, name));
      let bytes = 0;
      for (const path of paths) bytes += await fileBytes(files, path);
      const snapshot = snapshots.find(({ path }) => path === base?.file);
      const isNewest =
        snapshot?.retention === 'protected' || (history === currentHistory && at === own.length);
      items.push({
        kind: 'log',
        path: join(store.logDir, history),
        bytes,
        // A log is useless without its snapshot, so it goes first.
        ageMs: (snapshot?.ageMs ?? Number.MAX_VALUE) + 0.5,
        retention: isNewest ? 'newestLog' : 'history',
        async remove() {
          for (const path of paths) await files.remove(path, { volatile: true });
        },
      });
    }
  }
  return items;
}

export async function quarantineDiskItems(host: Host, spec: MemberSpec): Promise<RemovableDiskItem[]> {
  const found = (await listRepairQuarantines(host, host.heal, spec)).map(
    async (quarantine): Promise<RemovableDiskItem> => ({
      ...quarantine,
      kind: 'quarantine',
      bytes: await host.files.usedBytes(quarantine.path),
      remove: () => removeQuarantine(host.files, spec.etcd.dataDir, quarantine.path),
    }),
  );
  return Promise.all(found);
}

/** A kept copy is protected rather than in use, because it may stay for days. */
export function workingDiskItems(copies: readonly WorkingCopy[]): RemovableDiskItem[] {
  const retentionOf = ({ use, idleMs }: WorkingCopy): RetentionClass => {
    if (use === 'leftover') return idleMs > leftoverMsMax ? 'expired' : 'leftover';
    return use === 'command' || idleMs < reconnectMsMax ? 'inUse' : 'protected';
  };
  return copies.map((copy) => ({
    ...copy,
    kind: 'temporary',
    ageMs: copy.idleMs,
    retention: retentionOf(copy),
  }));
}
