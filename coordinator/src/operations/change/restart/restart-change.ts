/** Implements `coordinator restart`. */

import { effectiveQuota } from '@etcd-agent/etcd';
import { localAddresses } from '@etcd-agent/platform';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { Warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { requireValidAgentConfigs } from '../../../cluster/preflight/check-agent-config.js';
import { nodeAddressOf } from '../../../cluster/record/open-cluster.js';
import { openMaintenanceContext } from '../../../cluster/record/open-maintenance.js';
import { publishSpecsToAll } from '../../../cluster/specs/publish-specs.js';
import { dnsNamesOf } from '../../../store/topology/node-addresses.js';
import { checkNameResolution } from '../../rehearsal/check-names.js';
import { rehearseTopology } from '../../rehearsal/rehearse.js';
import { observeForRestart } from '../../rolling/observe-restarts.js';
import { downtimeWarning } from '../../rolling/plan/check-restarts.js';
import { restartMembers } from '../../rolling/restart-members.js';
import type { Change } from '../../runner/change.js';
import { observeReboots } from './check-primaries.js';
import type { RestartObservation, RestartPlan, RestartRequest } from './plan/plan-restart.js';
import { planRestart } from './plan/plan-restart.js';

export function restartChange(
  context: CommandContext,
  request: RestartRequest,
): Change<RestartObservation, RestartPlan, void> {
  const { pending, reboot, canary, allowDowntime, disconnectClients, yes } = request;
  const resume = (nodes: readonly string[]) =>
    nodes.length === 0
      ? `${coordinator()} status`
      : `${coordinator()} restart ${nodes.join(' ')}${pending ? ' --pending' : ''}${reboot ? ' --reboot' : ''}${allowDowntime ? ' --allow-downtime' : ''}${disconnectClients ? ' --disconnect-clients' : ''}${yes ? ' --yes' : ''}`;
  return {
    action: 'restart',
    interruptsMembers: true,
    excludesMaintenance: true,
    respectsDrain: true,
    duringAdoption: 'onceTaken',
    async observe(scope) {
      const maintenance = await openMaintenanceContext(context.stateDir);
      const { cluster, nodeAddresses } = maintenance;
      for (const node of [...request.nodes, ...(canary === undefined ? [] : [canary.node])])
        nodeAddressOf(cluster, node, 'restart');
      const connections = await scope.agents(cluster, nodeAddresses);
      if (reboot) await requireValidAgentConfigs(connections, request.nodes);
      const facts = await observeForRestart(maintenance, connections, effectiveQuota(cluster.topology.etcd));
      const named = connections.links.filter(
        ({ nodeAddress }) => request.nodes.length === 0 || request.nodes.includes(nodeAddress.name),
      );
      return {
        ...facts,
        reboots: reboot ? await observeReboots(maintenance, named) : undefined,
        maintenance,
        connections,
        ownAddresses: localAddresses().map(({ address }) => address),
      };
    },
    plan: (observed) => planRestart(request, observed),
    outline({ nodes }, { maintenance: { cluster, nodeAddresses } }) {
      const hosts = nodes.length === 1 ? 'the host ' : 'the hosts ';
      const names = `${reboot ? hosts : ''}${nodes.join(', ')}`;
      return {
        steps:
          nodes.length === 0
            ? []
            : [`${reboot ? 'reboot' : 'restart'} ${names}, one at a time, the leader last`],
        nodes,
        resume: resume(nodes),
        confirmation: {
          question: `${reboot ? 'Reboot' : `${downtimeWarning(nodeAddresses)}Restart`} ${names} in cluster ${cluster.topology.name}${nodes.length === 1 ? '' : ', one at a time'}?`,
        },
      };
    },
    rehearse: (plan, observed) => (reboot ? rehearseReboot : rehearseRestart)(context, plan, observed),
    async execute({ nodes, repairs }, { maintenance, connections }, operation) {
      // Make sure that the agents have the latest configuration. The plan has decided whether one may be unreachable.
      await operation.step('update the agents', () =>
        publishSpecsToAll(maintenance.cluster, maintenance.record, {
          links: connections.links,
          failures: [],
        }),
      );
      await restartMembers(context, {
        maintenance,
        connections,
        nodes,
        repairs,
        canary,
        hosts: reboot,
        operation,
        resume,
      });
    },
  };
}

function rehearseRestart(
  context: CommandContext,
  { changed }: RestartPlan,
  { maintenance: { cluster, nodeAddresses }, connections }: RestartObservation,
): Promise<readonly Warning[]> | undefined {
  if (changed.length > 0)
    return rehearseTopology(context, { connections, topology: cluster.topology, nodes: changed });
  // A member that restarts during a DNS outage cannot reconnect to its peers.
  if (dnsNamesOf(nodeAddresses).length === 0) return undefined;
  return checkNameResolution(context.stateDir, connections.links).then(() => []);
}

async function rehearseReboot(
  context: CommandContext,
  plan: RestartPlan,
  observed: RestartObservation,
): Promise<readonly Warning[]> {
  return [...((await rehearseRestart(context, plan, observed)) ?? []), ...plan.warnings];
}
