/** Pauses and resumes automatic repair on every reachable agent. */
import type { AgentMethods, RpcParams } from '@etcd-agent/protocol';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import {
  type AgentResponses,
  failedAgentsDocument,
  queryAgents,
} from '../../../cluster/agents/query-agents.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import { operatorName } from '../../../store/audit/operator.js';
import type { Change } from '../../runner/change.js';

/** Maximum length of the pause reason. Agents enforce the same limit. */
const reasonCharsMax = 500;

export interface PauseHealingRequest {
  readonly forMs: number;
  readonly reason: string;
}

interface Paused extends AgentResponses<unknown> {
  readonly pause: RpcParams<AgentMethods, 'heal.pause'>;
}

export function pauseHealingChange(
  context: CommandContext,
  { forMs, reason }: PauseHealingRequest,
): Change<AgentConnections, string, Paused> {
  if (reason.trim() === '' || reason.length > reasonCharsMax) {
    throw new Failure({
      exit: 'usage',
      what: `the reason is ${reason.trim() === '' ? 'empty' : `longer than ${reasonCharsMax} characters`}`,
      next: `${coordinator()} heal pause --for 1h --reason "maintenance"`,
    });
  }

  return broadcast(context, 'pause', { forMs, reason }, async (connections) => {
    // Compute the pause's end time after connecting to the agents, because connecting can take several seconds.
    const pause = { until: new Date(Date.now() + forMs).toISOString(), reason, by: operatorName() };
    return { pause, ...(await queryAgents(connections, (link) => link.call('heal.pause', pause))) };
  });
}

export function resumeHealingChange(context: CommandContext) {
  return broadcast(context, 'resume', {}, (connections) =>
    queryAgents(connections, (link) => link.call('heal.resume', { by: operatorName() })),
  );
}

export function notifiedAgents({ responded, unreachable }: AgentResponses<unknown>) {
  return {
    told: responded.map(({ nodeAddress }) => nodeAddress.name),
    silent: failedAgentsDocument(unreachable),
  };
}

function broadcast<R extends AgentResponses<unknown>>(
  { stateDir }: CommandContext,
  verb: 'pause' | 'resume',
  detail: object,
  send: (connections: AgentConnections) => Promise<R>,
): Change<AgentConnections, string, R> {
  return {
    action: `heal ${verb}`,
    interruptsMembers: false,
    excludesMaintenance: false,
    duringAdoption: 'allowed',
    urgent: true,
    async observe(scope) {
      const cluster = await openCluster(stateDir);
      return scope.agents(cluster, cluster.nodeAddresses);
    },
    plan: () => `${verb} healing on every reachable agent`,
    outline: (step) => ({ steps: [step] }),
    execute: (step, connections, operation) => operation.step(step, () => send(connections)),
    audit: (responses) => ({
      outcome: responses.responded.length > 0 ? 'ok' : 'failed',
      after: { ...detail, ...notifiedAgents(responses) },
    }),
  };
}
