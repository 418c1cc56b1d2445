/** Downloads the etcd release while planning, so that a failure comes before the first change. */
import type { Progress } from '../../base/progress.js';
import type { StateDir } from '../../store/state/state-dir.js';
import type { Topology } from '../../store/topology/read.js';
import { fetchRelease } from '../install-etcd/fetch-release.js';
import type { HostSetupPlan } from './plan/plan-host.js';

/** Considers only the hosts that will be enrolled. The bootstrap stage reuses the download. */
export async function previewRelease(
  progress: Progress,
  state: StateDir | undefined,
  { etcd: { install } }: Topology,
  hosts: readonly HostSetupPlan[],
): Promise<void> {
  const enrolling = hosts
    .filter(({ steps }) => steps.some(({ kind }) => kind === 'token'))
    .map(({ node, probe }) => ({ node, architecture: probe.machine }));
  if (install?.from === 'release' && enrolling.length > 0)
    await fetchRelease(progress, state, install, enrolling);
}
