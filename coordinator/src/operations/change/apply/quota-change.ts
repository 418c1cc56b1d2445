/** Implements `coordinator quota set` by applying the stored topology with a new quota. */
import { isDeepStrictEqual } from 'node:util';
import { type EtcdTuning, formatBytes } from '@etcd-agent/protocol';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { quotaBytesMax } from '../../../base/sizes.js';
import { hasNoSpaceAlarm, memberSizes } from '../../../cluster/members/plan/member-states.js';
import { requireBootstrappedRecord } from '../../../cluster/record/bootstrapped-record.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { openMaintenanceContext, pickHealthyMember } from '../../../cluster/record/open-maintenance.js';
import { withQuota } from '../../../store/topology/changes/edit.js';
import type { ParsedTopology } from '../../../store/topology/read.js';
import { etcdTuningOf } from '../../../store/topology/schema/etcd-settings.js';
import type { ChangeOutline } from '../../runner/change.js';
import type { ApplyChange, ApplyObservation } from './apply-change.js';
import { applyChange } from './apply-change.js';
import type { ApplyPlan } from './plan/apply-facts.js';
import { quotaBytesMin } from './plan/refuse-changes.js';

export function quotaChange(context: CommandContext, bytes: number, disconnectClients = false): ApplyChange {
  const request = {
    file: 'the topology',
    remove: [],
    noRestart: false,
    canary: undefined,
    restartsPending: true,
    setsQuota: true,
    disconnectClients,
  };
  const read = async (cluster: Cluster): Promise<ParsedTopology> => {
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
    interruptsMembers: true,
    excludesMaintenance: true,
    respectsDrain: true,
    duringAdoption: 'refused',
    async observe(scope) {
      const observed = await change.observe(scope);
      // `apply` reads the running quota only from members that are nearly full.
      const { members } = await (await openMaintenanceContext(context.stateDir)).observe();
      const { state } = observed.live!;
      const withQuotas = state.members.map((member) => {
        const { quotaBytes, isQuotaUnknown = false } = members.find(({ node }) => node === member.node) ?? {};
        return { ...member, quotaBytes, isQuotaUnknown };
      });
      return { ...observed, live: { ...observed.live!, state: { ...state, members: withQuotas } } };
    },
    plan(observed) {
      pickHealthyMember(observed.live!.state);
      refuseSize(bytes);
      // Writes have already stopped, and finishing the `apply` may be impossible while a host is down.
      if (revertsApply(observed) && !hasNoSpaceAlarm(observed.live!.state))
        throw new Failure({
          exit: 'refused',
          what: 'an interrupted apply has changed the settings of some members',
          next: `${coordinator()} status`,
        });
      return { ...change.plan(observed), leaving: observed.record!.leaving ?? [] };
    },
    outline: (plan, observed) => ({
      ...withWarnings(change.outline(plan, observed), plan, observed),
      before: {
        configuredBytes: observed.cluster.topology.etcd.quotaBackendBytes ?? null,
        members: memberSizes(observed.live!.state.members),
      },
    }),
  };
}

function withWarnings(outline: ChangeOutline, plan: ApplyPlan, observed: ApplyObservation): ChangeOutline {
  const { confirmation } = outline;
  if (plan.kind !== 'live' || confirmation === undefined) return outline;
  const sentences = [
    revertsApply(observed) && 'This reverts the settings of an interrupted apply.',
    plan.bypassed &&
      `${plan.bypassed.join(', ')} cannot be restarted now, and each restart may interrupt reads for a few seconds.`,
    confirmation.question,
  ];
  return { ...outline, confirmation: { ...confirmation, question: sentences.filter(Boolean).join(' ') } };
}

/**
 * Whether an interrupted `apply` has already changed the settings of some members. Setting the quota reapplies the
 * stored topology, which reverts those changes.
 */
function revertsApply({ record, cluster }: ApplyObservation): boolean {
  const withoutQuota = (settings: EtcdTuning) =>
    JSON.parse(JSON.stringify({ ...settings, quotaBackendBytes: undefined }));
  const stored = withoutQuota(etcdTuningOf(cluster.topology));
  return record?.rollout?.some(({ settings }) => !isDeepStrictEqual(withoutQuota(settings), stored)) === true;
}

function refuseSize(bytes: number): void {
  if (bytes < quotaBytesMin || bytes > quotaBytesMax)
    throw new Failure({
      exit: 'usage',
      what: `the quota must be between ${formatBytes(quotaBytesMin)} and ${formatBytes(quotaBytesMax)}`,
      next: `${coordinator()} quota set 8GiB`,
    });
}
