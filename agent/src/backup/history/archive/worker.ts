/** The archive worker: a child process that lives as long as the agent archives one history. */

import { linuxFiles, systemClock } from '@etcd-agent/platform';
import { enableOptimizer, serveRequests } from '../../../host/worker-process.js';
import { WalArchive } from './archive.js';
import type { ArchiveHost } from './archive-host.js';
import type { ArchiveRound } from './round.js';

export const linuxArchiveHost: ArchiveHost = {
  clock: systemClock,
  files: linuxFiles,
  openBucket: async (config, cluster) => (await import('./log-bucket.js')).openLogBucket(config, cluster),
};

export function runArchiveWorker(): Promise<never> {
  // The priority is not lowered, because the archive must keep up with a busy member.
  enableOptimizer();
  let archive: WalArchive | undefined;
  return serveRequests(async (round: ArchiveRound) => {
    archive ??= await WalArchive.open(linuxArchiveHost, round);
    return archive.run(round);
  });
}
