/** Finds the clients that must be stopped before the data goes back in time. */
import { canBeLockKey, decodeLatin1, kubernetes, patroniPrefix } from '@etcd-agent/etcd';
import type { Progress } from '../../../base/progress.js';
import type { ControllerLeaseWatch } from '../../../cluster/members/controller-lease.js';
import { etcdNetwork } from '../../../cluster/members/etcd-network.js';
import { LiveKeyReader } from '../../../cluster/members/live-key-reader.js';
import { metricsLimits } from '../../../cluster/members/running-quota.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import { findStolon } from '../locks/review-locks.js';
import type { RunningClients } from './plan/risks.js';

export async function observeRunningClients(
  cluster: Cluster,
  progress: Progress,
  controllerLease: ControllerLeaseWatch,
): Promise<RunningClients> {
  const live = await LiveKeyReader.open(cluster);
  try {
    const leased = await live.leased(canBeLockKey);
    let patroniMembers = 0;
    await live.read(
      leased.filter((key) => key.includes('/members/')),
      ({ key, value }) => {
        if (patroniPrefix(decodeLatin1(key), decodeLatin1(value)) !== undefined) patroniMembers += 1;
      },
    );
    return {
      isControllerManagerRunning: await isControllerManagerRunning(live, leased, progress, controllerLease),
      watches: Math.max((await countWatches(cluster)) - patroniMembers, 0),
      stolon: await findStolon(live, leased, []),
    };
  } finally {
    live.close();
  }
}

/** A running API server has a leased key, which reveals a custom root without a scan of all keys. */
async function isControllerManagerRunning(
  live: LiveKeyReader,
  leasedKeys: readonly string[],
  progress: Progress,
  controllerLease: ControllerLeaseWatch,
): Promise<boolean> {
  const customRoots = leasedKeys.flatMap((key) => kubernetes.registryRootOf(key) ?? []);
  const reader = { read: (key: string) => live.readOne(key) };
  for (const root of new Set([...kubernetes.defaultRegistryRoots, ...customRoots])) {
    if ((await kubernetes.readControllerLease(reader, root)) === undefined) continue;
    const isRenewed = await progress.phase('Check that the controller manager is stopped', (report) =>
      controllerLease.isRenewed(reader, root, report),
    );
    if (isRenewed) return true;
  }
  return false;
}

async function countWatches({ state, nodeAddresses }: Cluster): Promise<number> {
  const credentials = await readAdminCredentials(state);
  const metrics = await Promise.all(
    nodeAddresses.map(({ clientURL }) =>
      etcdNetwork.getText(`${clientURL}/metrics`, credentials, metricsLimits).catch(() => ''),
    ),
  );
  return metrics.reduce(
    (sum, text) => sum + Number(/^etcd_debugging_mvcc_watcher_total (\d+)$/m.exec(text)?.[1] ?? 0),
    0,
  );
}
