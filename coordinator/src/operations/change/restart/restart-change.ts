/** Implements `coordinator restart`. */
import { effectiveQuota } from '@etcd-agent/etcd';
import { localAddresses } from '@etcd-agent/platform';
import { coordinator } from '../../../base/advice/coordinator.js';
import type { CommandContext } from '../../../base/context.js';
import { requireValidAgentConfigs } from '../../../cluster/preflight/check-agent-config.js';
import { nodeAddressOf } from '../../../cluster/record/open-cluster.js';
import { openMaintenance } from '../../../cluster/record/open-maintenance.js';
import { publishToAll } from '../../../cluster/specs/publish-specs.js';
import { dnsNamesOf } from '../../../store/topology/node-addresses.js';
import { checkNames } from '../../rehearsal/check-names.js';
import { rehearse } from '../../rehearsal/rehearse.js';
import { observeRestarts } from '../../rolling/observe-restarts.js';
import { outageText } from '../../rolling/plan/check-restarts.js';
import { restartMembers } from '../../rolling/restart-members.js';
import type { Change } from '../../runner/change.js';
import type { RestartObserved, RestartPlan, RestartRequest } from './plan/plan-restart.js';
import { planRestart } from './plan/plan-restart.js';

export function restartChange(
  context: CommandContext,
  request: RestartRequest,
): Change<RestartObserved, RestartPlan, void> {
  const { pending, reboot, canary, yes } = request;
  const resume = (nodes: readonly string[]) =>
    nodes.length === 0
      ? `${coordinator()} status`
      : `${coordinator()} restart ${nodes.join(' ')}${pending ? ' --pending' : ''}${reboot ? ' --reboot' : ''}${yes ? ' --yes' : ''}`;
  return {
    action: 'restart',
    interruptsMembers: true,
    excludesMaintenance: true,
    duringAdoption: 'onceTaken',
    async observe(scope) {
      const maintenance = await openMaintenance(context.stateDir);
      const { cluster, nodeAddresses } = maintenance;
      for (const node of [...request.nodes, ...(canary === undefined ? [] : [canary.node])])
        nodeAddressOf(cluster, node, 'restart');
      const reached = await scope.agents(cluster, nodeAddresses);
      if (reboot) await requireValidAgentConfigs(reached, request.nodes);
      const facts = await observeRestarts(maintenance, reached, effectiveQuota(cluster.topology.etcd));
      return { ...facts, maintenance, reached, ownAddresses: localAddresses().map(({ address }) => address) };
    },
    plan: (observed) => planRestart(request, observed),
    outline({ nodes }, { maintenance: { cluster, nodeAddresses } }) {
      const names = `${reboot ? 'the hosts ' : ''}${nodes.join(', ')}`;
      return {
        steps: nodes.length === 0 ? [] : [`restart ${names}, one at a time, the leader last`],
        nodes,
        resume: resume(nodes),
        confirmation: {
          question: `${outageText(nodeAddresses)}Restart ${names} in cluster ${cluster.topology.name}${nodes.length === 1 ? '' : ', one at a time'}?`,
        },
      };
    },
    rehearse({ changed }, { maintenance: { cluster, nodeAddresses }, reached }) {
      if (changed.length > 0)
        return rehearse(context, { reached, topology: cluster.topology, nodes: changed });
      // A member that restarts during a DNS outage cannot reconnect to its peers.
      if (dnsNamesOf(nodeAddresses).length === 0) return undefined;
      return checkNames(context.stateDir, reached.links).then(() => []);
    },
    async execute({ nodes, repairs }, { maintenance, reached }, operation) {
      // Make sure that every agent has the latest configuration before restarting etcd.
      await operation.step('update the agents', () =>
        publishToAll(maintenance.cluster, maintenance.record, reached),
      );
      await restartMembers(context, {
        maintenance,
        reached,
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
