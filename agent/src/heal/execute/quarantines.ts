/**
 * Prunes quarantined data directories by age and size. The newest directory is always kept. If the latest repair took
 * several attempts, the directory from the first attempt is also kept, because it holds the original data.
 *
 * Only directories listed in this agent's repair history are deleted. Each of them comes from a repair whose
 * replacement member became a voter.
 */
import { join } from 'node:path';
import { type Files, isOwnPath } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import type { HealStore } from '../../host/state/heal-store.js';
import {
  isWalParentDir,
  modifiableWalParentDir,
  usedBytesWithWal,
  walParentDirOf,
  walPathOf,
} from '../../member/data/wal-links.js';

export interface RepairQuarantine {
  readonly path: string;
  readonly ageMs: number;
  readonly retention: 'protected' | 'history' | 'expired';
}

export async function pruneQuarantines(
  host: Pick<AgentHost, 'files' | 'clock' | 'log'>,
  heal: HealStore,
  spec: Pick<MemberSpec, 'healing' | 'etcd'>,
): Promise<void> {
  for (const { path, retention } of await listRepairQuarantines(host, heal, spec)) {
    if (retention !== 'expired') continue;
    await removeQuarantine(host.files, spec.etcd.dataDir, path);
    host.log.info({ path }, 'deleted a quarantined data directory that exceeded the age or size limit');
    if (await host.files.exists(path)) host.log.warn({ path }, 'kept files that etcd did not create');
  }
}

export async function removeQuarantine(files: Files, dataDir: string, path: string): Promise<void> {
  const wal = await modifiableWalParentDir(files, walPathOf(path));
  if (wal !== undefined && wal !== (await walParentDirOf(files, dataDir))) await files.removeTree(wal);
  await files.removeTree(etcdFilesIn(path));
  await files.removeIfEmpty(path);
}

/** A repair also lists the WAL home of a lost data directory as a quarantine. */
function etcdFilesIn(quarantine: string): string {
  return isWalParentDir(quarantine) ? quarantine : join(quarantine, 'member');
}

/** False if the move was interrupted, or if pruning has left only an operator's files. */
async function hasEtcdFiles(files: Files, path: string): Promise<boolean> {
  if (!isOwnPath(path)) return false;
  const status = await files.stat(path);
  if (status.kind !== 'directory' || status.link) return status.kind !== 'missing';
  const names = await files.list(path);
  for (const name of names) if (await hasEtcdFiles(files, join(path, name))) return true;
  return names.length === 0;
}

/** Newest first. */
export async function listRepairQuarantines(
  { files, clock }: Pick<AgentHost, 'files' | 'clock'>,
  heal: HealStore,
  { healing, etcd }: Pick<MemberSpec, 'healing' | 'etcd'>,
): Promise<RepairQuarantine[]> {
  const { history } = await heal.read();
  // An operator may have copied quarantined data back, in which case its WAL is in use again.
  const liveWal = await walParentDirOf(files, etcd.dataDir);
  const found: { path: string; repair: number; finishedMs: number; bytes: number }[] = [];
  for (const [repair, { quarantines, endedAt }] of history.entries()) {
    for (const path of quarantines) {
      if (path === liveWal || !(await hasEtcdFiles(files, etcdFilesIn(path)))) continue;
      const bytes = await usedBytesWithWal(files, path);
      found.push({ path, repair, finishedMs: Date.parse(endedAt), bytes });
    }
  }
  const newest = found.at(-1);
  const firstOfNewestRepair = found.find(({ repair }) => repair === newest?.repair);
  let keptBytes = 0;
  return found.toReversed().map((each) => {
    const { path, finishedMs, bytes } = each;
    const ageMs = clock.now().getTime() - finishedMs;
    if (each === newest || each === firstOfNewestRepair) return { path, ageMs, retention: 'protected' };
    if (ageMs > healing.quarantineMs || keptBytes + bytes > healing.quarantineBytesMax)
      return { path, ageMs, retention: 'expired' };
    keptBytes += bytes;
    return { path, ageMs, retention: 'history' };
  });
}

/**
 * Returns the member's WAL on a separate disk if its data directory has been lost. No quarantined directory will link
 * to that WAL, so the repair must list it separately.
 */
export async function orphanedWal(files: Files, heal: HealStore, dataDir: string): Promise<string[]> {
  const path = (await heal.read()).fileSystem?.wal?.path;
  if (path === undefined || !isWalParentDir(path) || path === (await walParentDirOf(files, dataDir)))
    return [];
  return (await files.exists(path)) ? [path] : [];
}
