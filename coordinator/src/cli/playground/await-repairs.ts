/**
 * Waits for pending repairs when a playground restarts. The restart runs bootstrap, which refuses to proceed if a
 * member has lost its data and has not been repaired yet.
 */
import { join } from 'node:path';
import { linuxFiles, systemClock } from '@etcd-agent/platform';
import type { Progress } from '../../base/progress.js';
import { probeCluster } from '../../cluster/members/probe-members.js';
import { type Cluster, readClusterRecord } from '../../cluster/record/open-cluster.js';
import { readAdminCredentials } from '../../store/ca/authority.js';

const repairMsMax = 60_000;
const pollMs = 250;

/**
 * Waits until all members are healthy. A timeout is not an error, because `bootstrap` runs afterward and reports any
 * remaining problems.
 */
export async function awaitRepairs({ state, nodeAddresses }: Cluster, progress: Progress): Promise<void> {
  if ((await readClusterRecord(state))?.completedAt === undefined) return;
  const hasWal = await Promise.all(
    nodeAddresses.map(({ dataDir }) => linuxFiles.exists(join(dataDir, 'member', 'wal'))),
  );
  const broken = nodeAddresses.filter((_, index) => !hasWal[index]).map(({ name }) => name);
  // Skip the wait if no member needs repair. Also skip it if too few members are intact, because a repair requires
  // quorum.
  if (broken.length === 0 || broken.length * 2 >= nodeAddresses.length) return;
  await progress.phase(`Wait until the agents have repaired ${broken.join(', ')}`, async () => {
    const credentials = await readAdminCredentials(state);
    const endMs = systemClock.monotonicMs() + repairMsMax;
    while (systemClock.monotonicMs() < endMs) {
      const { endpoints } = await probeCluster(nodeAddresses, credentials);
      if (endpoints.every(({ health }) => health.kind === 'healthy')) return;
      await systemClock.sleep(pollMs);
    }
  });
}
