/** `coordinator quota` and `quota set SIZE`: how full every member's database is, and another limit for a running cluster. */
import { coordinator } from '../../base/advice/coordinator.js';
import { refusals } from '../../base/advice/refusals.js';
import type { CommandContext } from '../../base/context.js';
import { Failure } from '../../base/failure.js';
import type { View } from '../../base/view.js';
import { withAgents } from '../../cluster/core/ask-agents.js';
import { healthyMember, type Maintenance, openMaintenance } from '../../cluster/core/open-maintenance.js';
import type { ClusterState } from '../../cluster/core/plan/member-states.js';
import { memberSizes } from '../../cluster/core/plan/member-states.js';
import { publishToAll } from '../../cluster/core/publish-specs.js';
import { refuseRestarts } from '../../operations/rolling/refuse-restarts.js';
import { outageText, restartMembers } from '../../operations/rolling/restart-members.js';
import { runAudited } from '../../store/audit/operation.js';
import { withQuota } from '../../store/topology/with-quota.js';
import { memberSizeTable, size, sizeNotes } from '../output/maintenance.js';
import { agree, refuseChanged } from './ask.js';

/** etcd's own warning at its start says so. */
const advisedBytesMax = 8 * 1024 ** 3;
const quotaBytesMin = 16 * 1024 * 1024;
const quotaBytesMax = 16 * 1024 ** 3;

export async function quota({ stateDir }: CommandContext): Promise<View> {
  const { cluster, observe } = await openMaintenance(stateDir);
  const seen = await observe();
  const configured = cluster.topology.etcd.quotaBackendBytes;
  const waits = configured === undefined ? [] : waitingFor(seen, configured);
  return {
    document: {
      kind: 'Quota',
      configuredBytes: configured ?? null,
      members: memberSizes(seen.members),
      alarms: seen.alarms,
    },
    table: memberSizeTable(seen.members),
    exit: seen.alarms.length > 0 || seen.members.some(({ answers }) => !answers) ? 'degraded' : 'ok',
    notes: [
      ...sizeNotes(seen),
      ...(configured === undefined || waits.length === 0
        ? []
        : [
            `${waits.join(', ')} ${waits.length === 1 ? 'runs' : 'run'} with another quota than the configured ${size(configured)}: ${refusals.otherQuotaRuns({ bytes: configured }).next}`,
          ]),
    ],
  };
}

export interface QuotaFlags {
  readonly bytes: number;
  readonly yes: boolean;
}

/** A newer generation for every agent, then a restart of every member that does not run with it yet, one at a time. */
export async function quotaSet(context: CommandContext, { bytes, yes }: QuotaFlags): Promise<View> {
  const asked = await judge(context.stateDir, bytes);
  await agree(questionOf(asked, bytes), yes);
  const done = await asked.maintenance.cluster.state.whileLocked('coordinator quota set', async () => {
    // Read again: while a person thought, another command may have changed state and cluster.
    const now = await judge(context.stateDir, bytes);
    if (!yes) refuseChanged(questionOf(asked, bytes), questionOf(now, bytes));
    const { maintenance, before, waits } = now;
    await runAudited(
      maintenance.cluster.state,
      {
        action: 'quota set',
        nodes: waits,
        plan: [
          `a quota of ${bytes} bytes in the topology and in a newer generation`,
          'restart one member at a time, the leader last',
        ],
        before: {
          configuredBytes: maintenance.cluster.topology.etcd.quotaBackendBytes ?? null,
          members: memberSizes(before.members),
        },
        resume: `${coordinator()} quota set ${bytes}`,
      },
      (operation) => carryOut(context, maintenance, { bytes, waits, step: operation.step }),
    );
    return now;
  });
  const { waits } = done;
  const after = await done.maintenance.observe();
  return {
    document: {
      kind: 'QuotaSet',
      outcome: 'done',
      configuredBytes: bytes,
      restarted: waits,
      members: memberSizes(after.members),
    },
    table: memberSizeTable(after.members),
    notes: [
      `in your own topology file too: etcd: { quotaBackendBytes: ${bytes} }`,
      ...(bytes > advisedBytesMax
        ? [`etcd's authors advise no more than ${size(advisedBytesMax)}: snapshots and repairs take long`]
        : []),
      ...(after.alarms.some(({ type }) => type === 'NOSPACE') ? [`next: ${refusals.spaceFreed().next}`] : []),
    ],
  };
}

interface Judged {
  readonly maintenance: Maintenance;
  readonly before: ClusterState;
  /** Nodes to restart. */
  readonly waits: readonly string[];
}

/** Throws Failure where it must not be changed now. */
async function judge(stateDir: string, bytes: number): Promise<Judged> {
  const maintenance = await openMaintenance(stateDir);
  const before = await maintenance.observe();
  healthyMember(before);
  refuseSize(bytes);
  const waits = waitingFor(before, bytes);
  await refuseRestarts(maintenance, before, {
    nodes: waits,
    quotaBytes: bytes,
    what: 'the quota is not changed now',
  });
  return { maintenance, before, waits };
}

function questionOf({ maintenance, waits }: Judged, bytes: number): string {
  const { cluster, nodeAddresses } = maintenance;
  const stop = waits.length > 0 ? outageText(nodeAddresses) : '';
  return `${stop}Give every member of ${cluster.topology.name} a quota of ${size(bytes)}, and restart ${waits.join(', ') || 'none'}, one at a time?`;
}

interface Carried {
  readonly bytes: number;
  readonly waits: readonly string[];
  readonly step: <T>(name: string, run: () => Promise<T>) => Promise<T>;
}

async function carryOut(
  context: CommandContext,
  maintenance: Maintenance,
  { bytes, waits, step }: Carried,
): Promise<void> {
  const { cluster, record, nodeAddresses } = maintenance;
  const { text, topology } = withQuota(cluster.topology, (await cluster.state.text('cluster.yaml'))!, bytes);
  await withAgents(cluster, nodeAddresses, async (reached) => {
    if (reached.failures[0] !== undefined) throw reached.failures[0].failure;
    const generation = await step('tell every agent', async () => {
      const keep = () => cluster.state.write(text, 'cluster.yaml');
      return (await publishToAll({ ...cluster, topology }, record, reached, keep)).generation;
    });
    await restartMembers(context, {
      ...{ maintenance, reached, generation, operation: { step } },
      nodes: waits,
      resume: () => `${coordinator()} quota set ${bytes}`,
    });
  });
}

/** Nodes whose etcd does not run with it. */
function waitingFor({ members }: ClusterState, bytes: number): string[] {
  return members.filter(({ quotaBytes }) => quotaBytes !== bytes).map(({ node }) => node);
}

function refuseSize(bytes: number): void {
  if (bytes < quotaBytesMin || bytes > quotaBytesMax)
    throw new Failure({
      exit: 'usage',
      what: `a quota is between ${size(quotaBytesMin)} and ${size(quotaBytesMax)}`,
      ...refusals.noSuchQuota(),
    });
}
