/** Implements `coordinator quota set` by applying the stored topology with a new quota. */
import { isDeepStrictEqual } from 'node:util';
import { sizeText } from '@etcd-agent/protocol';
import { coordinator } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import { quotaBytesMax } from '../../base/sizes.js';
import { requireBootstrappedRecord } from '../../cluster/core/finished-record.js';
import type { Cluster } from '../../cluster/core/open-cluster.js';
import { healthyMember, openMaintenance } from '../../cluster/core/open-maintenance.js';
import { memberSizes } from '../../cluster/core/plan/member-states.js';
import { tuningOf } from '../../cluster/core/plan/tuning.js';
import type { Tuning } from '../../store/state/records.js';
import type { TopologyReading } from '../../store/topology/read.js';
import { withQuota } from '../../store/topology/with-quota.js';
import type { Outline } from '../runner/change.js';
import type { ApplyChange, ApplyObserved } from './apply-change.js';
import { applyChange } from './apply-change.js';
import type { ApplyPlan } from './plan/apply-facts.js';
import { quotaBytesMin } from './plan/quota-minimum.js';

export function quotaChange(context: CommandContext, bytes: number): ApplyChange {
  const request = {
    file: 'the topology',
    remove: [],
    noRestart: false,
    canary: undefined,
    restartsPending: true,
    setsQuota: true,
  };
  const read = async (cluster: Cluster): Promise<TopologyReading> => {
    await requireBootstrappedRecord(cluster);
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
    async observe(scope) {
      const observed = await change.observe(scope);
      // `apply` reads the running quota only from members that are nearly full.
      const { members } = await (await openMaintenance(context.stateDir)).observe();
      const { state } = observed.live!;
      const withQuotas = state.members.map((member) => ({
        ...member,
        quotaBytes: members.find(({ node }) => node === member.node)?.quotaBytes,
      }));
      return { ...observed, live: { ...observed.live!, state: { ...state, members: withQuotas } } };
    },
    plan(observed) {
      healthyMember(observed.live!.state);
      refuseSize(bytes);
      refuseUnfinishedApply(observed);
      return { ...change.plan(observed), leaving: observed.record!.leaving ?? [] };
    },
    outline: (plan, observed) => ({
      ...withBypassWarning(change.outline(plan, observed), plan),
      before: {
        configuredBytes: observed.cluster.topology.etcd.quotaBackendBytes ?? null,
        members: memberSizes(observed.live!.state.members),
      },
    }),
  };
}

function withBypassWarning(outline: Outline, plan: ApplyPlan): Outline {
  const { confirmation } = outline;
  if (plan.kind !== 'live' || plan.bypassed === undefined || confirmation === undefined) return outline;
  const warning = `${plan.bypassed.join(', ')} cannot be restarted now, and each restart may interrupt reads for a few seconds.`;
  return { ...outline, confirmation: { ...confirmation, question: `${warning} ${confirmation.question}` } };
}

/**
 * Throws Failure if an interrupted `apply` has already changed the settings of some members. Setting the quota
 * reapplies the stored topology, which would silently revert those changes.
 */
function refuseUnfinishedApply({ record, cluster }: ApplyObserved): void {
  const withoutQuota = (settings: Tuning) =>
    JSON.parse(JSON.stringify({ ...settings, quotaBackendBytes: undefined }));
  const stored = withoutQuota(tuningOf(cluster.topology));
  if (record?.rollout?.some(({ settings }) => !isDeepStrictEqual(withoutQuota(settings), stored)))
    throw new Failure({
      exit: 'refused',
      what: 'an interrupted apply has changed the settings of some members',
      ...refusals.clusterUnhealthy(),
    });
}

function refuseSize(bytes: number): void {
  if (bytes < quotaBytesMin || bytes > quotaBytesMax)
    throw new Failure({
      exit: 'usage',
      what: `the quota must be between ${sizeText(quotaBytesMin)} and ${sizeText(quotaBytesMax)}`,
      ...refusals.noSuchQuota(),
    });
}
