/** `coordinator heal status|pause|resume` and `node accept-disk`, which monitor and control self-healing. */

import { nextStep } from '../../../base/advice/next-step.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import type { CommandView } from '../../../base/view.js';
import {
  type AgentResponses,
  exitCodeForResponses,
  failedAgentNotes,
  failedAgentsDocument,
  queryAgents,
  withAgents,
} from '../../../cluster/agents/query-agents.js';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import {
  acceptDiskChange,
  formatDataDirectories,
} from '../../../operations/maintenance/healing/accept-disk.js';
import {
  notifiedAgents,
  pauseHealingChange,
  resumeHealingChange,
} from '../../../operations/maintenance/healing/pause.js';
import { resultOfChange, runChange } from '../../../operations/runner/run-change.js';
import { operatorName } from '../../../store/audit/operator.js';
import type { CliOptions } from '../../definitions/index.js';
import { healingTable } from '../../output/healing.js';

export async function healStatusHandler({ stateDir }: CommandContext): Promise<CommandView> {
  const cluster = await openCluster(stateDir);
  const responses = await withAgents(cluster, cluster.nodeAddresses, (connections) =>
    queryAgents(connections, (link) => link.call('heal.status', {})),
  );
  const order = cluster.nodeAddresses.map(({ name }) => name);
  return {
    document: {
      kind: 'HealStatus',
      nodes: responses.responded.map(({ value }) => value),
      silent: failedAgentsDocument(responses.unreachable),
    },
    table: healingTable(order, responses, new Date()),
    exit: exitCodeForResponses(responses),
    notes: failedAgentNotes(responses.unreachable),
  };
}

export async function healPauseHandler(
  context: CommandContext,
  request: CliOptions<'heal pause'>,
): Promise<CommandView> {
  const { pause, ...responses } = resultOfChange(
    await runChange(context, pauseHealingChange(context, request)),
  );
  return {
    document: { kind: 'HealPause', ...pause, ...notifiedAgents(responses) },
    table: `paused until ${pause.until}: ${named(responses)}`,
    exit: exitCodeForResponses(responses),
    notes: [
      ...failedAgentNotes(responses.unreachable, 'was not notified and is not paused'),
      `any repair that has already removed the old member will run to completion; see ${coordinator()} heal status`,
    ],
  };
}

export async function healResumeHandler(context: CommandContext): Promise<CommandView> {
  const by = operatorName();
  const responses = resultOfChange(await runChange(context, resumeHealingChange(context)));
  const wasPaused = responses.responded
    .filter(({ value }) => value.wasPaused)
    .map(({ nodeAddress }) => nodeAddress.name);
  return {
    document: { kind: 'HealResume', by, wasPaused, ...notifiedAgents(responses) },
    table: `healing resumed: ${named(responses)}${wasPaused.length === 0 ? ' (no agent was paused)' : ''}`,
    exit: exitCodeForResponses(responses),
    notes: failedAgentNotes(
      responses.unreachable,
      'was not notified and stays paused until the pause expires',
    ),
  };
}

function named({ responded }: AgentResponses<unknown>): string {
  return responded.map(({ nodeAddress }) => nodeAddress.name).join(', ') || 'no agents';
}

/** Confirms that the node's data directory is meant to be on a new file system. */
export async function acceptDiskHandler(
  context: CommandContext,
  { node }: CliOptions<'node accept-disk'>,
): Promise<CommandView> {
  const outcome = await runChange(context, acceptDiskChange(context, node));
  const { fileSystem } = resultOfChange(outcome);
  return {
    document: { kind: 'AcceptDisk', node, fileSystem },
    table: `${node}: accepted file system ${fileSystem} for ${formatDataDirectories(outcome.observed.nodeAddress)}`,
    notes: [nextStep(`${coordinator()} explain ${node}`)],
  };
}
