/** `coordinator quota set`: applies the stored topology with another quota. */
import { sizeText } from '@etcd-agent/protocol';
import { coordinator } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { finishedRecord } from '../../cluster/core/finished-record.js';
import type { Cluster } from '../../cluster/core/open-cluster.js';
import { healthyMember } from '../../cluster/core/open-maintenance.js';
import { memberSizes } from '../../cluster/core/plan/member-states.js';
import type { TopologyReading } from '../../store/topology/read.js';
import { withQuota } from '../../store/topology/with-quota.js';
import type { ApplyChange } from './apply-change.js';
import { applyChange } from './apply-change.js';

const quotaBytesMin = 16 * 1024 * 1024;
const quotaBytesMax = 16 * 1024 ** 3;

export function quotaChange(context: CommandContext, bytes: number): ApplyChange {
  const request = {
    file: 'the topology',
    remove: [],
    noRestart: false,
    canary: undefined,
    restartsPending: true,
  };
  const read = async (cluster: Cluster): Promise<TopologyReading> => {
    await finishedRecord(cluster);
    const { text, topology } = withQuota(
      cluster.topology,
      (await cluster.state.text('cluster.yaml'))!,
      bytes,
    );
    return { topology, sources: new Map([['cluster.yaml', text]]), warnings: [] };
  };
  const change = applyChange(context, request, read, `${coordinator()} quota set ${bytes}`);
  return {
    ...change,
    action: 'quota set',
    plan(observed) {
      healthyMember(observed.live!.state);
      refuseSize(bytes);
      return { ...change.plan(observed), leaving: observed.record!.leaving ?? [] };
    },
    outline: (plan, observed) => ({
      ...change.outline(plan, observed),
      before: {
        configuredBytes: observed.cluster.topology.etcd.quotaBackendBytes ?? null,
        members: memberSizes(observed.live!.state.members),
      },
    }),
  };
}

function refuseSize(bytes: number): void {
  if (bytes < quotaBytesMin || bytes > quotaBytesMax)
    throw new Failure({
      exit: 'usage',
      what: `a quota is between ${sizeText(quotaBytesMin)} and ${sizeText(quotaBytesMax)}`,
      ...refusals.noSuchQuota(),
    });
}
