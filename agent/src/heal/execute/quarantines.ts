/**
 * Prunes quarantined data directories by age and size. The newest directory is always kept. If the latest repair took
 * several attempts, the directory from the first attempt is also kept, because it holds the original data.
 *
 * Only directories listed in this agent's repair history are deleted. Each of them comes from a repair whose
 * replacement member became a voter.
 */
import type { Files } from '@etcd-agent/platform';
import type { MemberSpec } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import type { HealStore } from '../../host/state/memory.js';
import {
  isWalHome,
  modifiableWalHome,
  usedBytesWithWal,
  walHomeOf,
  walPathOf,
} from '../../member/data/wal-links.js';

export async function pruneQuarantines(
  { files, clock, log }: Pick<AgentHost, 'files' | 'clock' | 'log'>,
  heal: HealStore,
  { healing, etcd }: Pick<MemberSpec, 'healing' | 'etcd'>,
): Promise<void> {
  const { history } = await heal.read();
  // An operator may have copied quarantined data back, in which case its WAL is in use again.
  const liveWal = await walHomeOf(files, etcd.dataDir);
  const found: { path: string; repair: number; endedMs: number; bytes: number }[] = [];
  for (const [repair, { quarantines, endedAt }] of history.entries()) {
    for (const path of quarantines) {
      if (path === liveWal || (await files.stat(path)).kind !== 'directory') continue;
      const bytes = await usedBytesWithWal(files, path);
      found.push({ path, repair, endedMs: Date.parse(endedAt), bytes });
    }
  }
  const newest = found.at(-1);
  const begunWith = found.find(({ repair }) => repair === newest?.repair);
  let keptBytes = 0;
  for (const { path, endedMs, bytes } of found
    .filter((each) => each !== newest && each !== begunWith)
    .reverse()) {
    const old = clock.now().getTime() - endedMs > healing.quarantineMs;
    if (old || keptBytes + bytes > healing.quarantineBytesMax) {
      const wal = await modifiableWalHome(files, walPathOf(path));
      if (wal !== undefined && wal !== liveWal) await files.removeTree(wal);
      await files.removeTree(path);
      log.info(
        { path, bytes },
        old
          ? 'deleted a quarantined data directory because its retention period expired'
          : 'deleted a quarantined data directory to stay within the size limit for quarantined data',
      );
    } else {
      keptBytes += bytes;
    }
  }
}

/**
 * Returns the member's WAL on a separate disk if its data directory has been lost. No quarantined directory will link
 * to that WAL, so the repair must list it separately.
 */
export async function orphanedWal(files: Files, heal: HealStore, dataDir: string): Promise<string[]> {
  const path = (await heal.read()).fileSystem?.wal?.path;
  if (path === undefined || !isWalHome(path) || path === (await walHomeOf(files, dataDir))) return [];
  return (await files.exists(path)) ? [path] : [];
}
