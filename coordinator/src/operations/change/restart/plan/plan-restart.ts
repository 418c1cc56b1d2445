/** Selects the members that `coordinator restart` will restart. */

import { effectiveQuota } from '@etcd-agent/etcd';
import { coordinator } from '../../../../base/advice/suggested-commands.js';
import type { Warning } from '../../../../base/advice/warning.js';
import type { Remedy } from '../../../../base/failure.js';
import { Failure } from '../../../../base/failure.js';
import type { AgentConnections } from '../../../../cluster/link/connect.js';
import type { MaintenanceContext } from '../../../../cluster/record/open-maintenance.js';
import { isRestartPending } from '../../../../cluster/specs/plan/pending-restart.js';
import type { RestartFacts } from '../../../rolling/plan/check-restarts.js';
import { checkRestartSafety } from '../../../rolling/plan/check-restarts.js';
import type { Canary } from '../../../rolling/restart-members.js';
import { guardRebootDowntime, type RebootFacts } from './reboot-downtime.js';

export interface RestartRequest {
  /** The nodes to restart. An empty list selects all nodes. */
  readonly nodes: readonly string[];
  /** If true, restart only members with pending configuration changes. */
  readonly pending: boolean;
  /** If true, reboot the hosts instead of restarting only etcd. */
  readonly reboot: boolean;
  readonly canary: Canary | undefined;
  readonly yes: boolean;
  readonly allowDowntime?: boolean;
  readonly disconnectClients?: boolean;
}

export interface RestartObservation extends RestartFacts {
  readonly maintenance: MaintenanceContext;
  readonly connections: AgentConnections;
  /** The addresses of the coordinator's host. */
  readonly ownAddresses: readonly string[];
  /** Set for `--reboot`. */
  readonly reboots: RebootFacts | undefined;
}

export interface RestartPlan {
  readonly nodes: readonly string[];
  /** The nodes that will start with different settings or a different binary. */
  readonly changed: readonly string[];
  readonly repairs: readonly string[];
  readonly warnings: readonly Warning[];
}

export function planRestart(request: RestartRequest, observed: RestartObservation): RestartPlan {
  const {
    maintenance: { cluster, nodeAddresses },
    agents,
    unreachable,
    ownAddresses,
  } = observed;
  const named =
    request.nodes.length === 0 ? nodeAddresses.map(({ name }) => name) : [...new Set(request.nodes)];
  const failed = request.reboot ? [] : request.nodes.filter((node) => hasFailed(observed, node));
  // A lost host must not prevent the restart of a failed member, which may restore the quorum.
  const isRepairOnly = request.canary === undefined && named.every((node) => failed.includes(node));
  if (unreachable[0] !== undefined && !isRepairOnly) throw unreachable[0].failure;
  const removed = [...named, request.canary?.node].find((node) => node !== undefined && !agents.has(node));
  if (removed !== undefined)
    throw new Failure({
      exit: 'refused',
      what: `${removed} was removed from the cluster`,
      next: `${coordinator()} status`,
    });
  const waits = (node: string) => {
    const { pending, runs } = agents.get(node)!;
    // If the agent cannot report pending changes, assume that a running member needs a restart.
    return pending === undefined ? runs : isRestartPending(pending);
  };
  const nodes = request.pending
    ? named.filter((node) => waits(node) || agents.get(node)!.hasRevokedConnections)
    : named;
  if (request.reboot) {
    const own = nodeAddresses
      .filter(({ name, address }) => nodes.includes(name) && ownAddresses.includes(address))
      .map(({ name }) => name);
    if (own.length > 0)
      throw new Failure({
        exit: 'usage',
        what: `cannot reboot ${own.join(', ')}: this command is running on that host`,
        ...ownHostAdvice({ others: nodes.filter((node) => !own.includes(node)) }),
      });
  }
  const changed = nodes.filter(
    (node) => agents.get(node)!.isRolledBack || (agents.get(node)!.pending !== undefined && waits(node)),
  );
  const repairs = checkRestartSafety(observed, {
    nodes,
    changed: request.reboot ? [] : [...changed, ...failed],
    quotaBytes: effectiveQuota(cluster.topology.etcd),
    what: 'the members cannot be restarted now',
  });
  const { reboots } = observed;
  if (reboots === undefined) return { nodes, changed, repairs, warnings: [] };
  const hosts = reboots.hosts.filter(({ nodeAddress }) => nodes.includes(nodeAddress.name));
  const warnings = guardRebootDowntime({ ...reboots, hosts }, request.allowDowntime === true);
  return { nodes, changed, repairs, warnings };
}

/** Without a quorum, a member that responds is only waiting for the others, and its vote is still needed. */
function hasFailed({ state: { members }, agents }: RestartFacts, node: string): boolean {
  if (agents.get(node)?.isDown !== true) return false;
  const responds = members.some((member) => member.node === node && member.responds);
  return !responds || members.some(({ healthy }) => healthy);
}

function ownHostAdvice({ others }: { readonly others: readonly string[] }): Remedy {
  return {
    next: [
      ...(others.length === 0 ? [] : [`${coordinator()} restart ${others.join(' ')} --reboot`]),
      `${coordinator()} status; once the cluster is healthy: systemctl reboot`,
    ].join('\n'),
  };
}
