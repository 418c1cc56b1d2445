/** `coordinator webhook test`: makes every agent post a test message. */

import { suggestedApplyCommand } from '../../../base/advice/apply-commands.js';
import { nextStep } from '../../../base/advice/next-step.js';
import { refusalAdvice } from '../../../base/advice/refusals.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { CommandView } from '../../../base/view.js';
import {
  exitCodeForResponses,
  failedAgentNotes,
  failedAgentsDocument,
  queryAgents,
  withAgents,
} from '../../../cluster/agents/query-agents.js';
import { desiredNodes, requireBootstrappedRecord } from '../../../cluster/record/bootstrapped-record.js';
import { openCluster } from '../../../cluster/record/open-cluster.js';
import { queryWebhookStatus, webhookDeliveries } from '../../../cluster/status/webhook-deliveries.js';
import { renderTable } from '../../output/table.js';

/** Longer than the agent's own limit for a delivery. */
const testMsMax = 60_000;

export async function webhookTestHandler({ stateDir, progress }: CommandContext): Promise<CommandView> {
  const cluster = await openCluster(stateDir);
  if (cluster.topology.webhook === undefined)
    throw new Failure({
      exit: 'refused',
      what: 'the topology has no webhook',
      next: `add "webhook: { urlFile: PATH }" to the topology, then run ${suggestedApplyCommand()}`,
    });
  const desired = desiredNodes(cluster.nodeAddresses, await requireBootstrappedRecord(cluster));
  const responses = await progress.phase('Send a test message from every agent', () =>
    withAgents(cluster, desired, (connections) =>
      queryAgents(connections, async (link) => ({
        result: await link.call('webhook.test', {}, testMsMax),
        status: await queryWebhookStatus(link),
      })),
    ),
  );
  const { responded, unreachable } = responses;
  const statuses = responded.map(({ value }) => value.status);
  const { unconfigured } = (await webhookDeliveries(cluster, desired, statuses))!;
  const agents = responded.map(({ nodeAddress, value: { result } }) => ({
    node: nodeAddress.name,
    delivered: result.kind === 'delivered',
    problem: result.kind === 'failed' ? result.problem : null,
  }));
  const causes = new Set(agents.flatMap(({ problem }) => problem?.likelyCause ?? []));
  return {
    document: { kind: 'WebhookTest', agents, unconfigured, silent: failedAgentsDocument(unreachable) },
    table: renderTable(
      ['AGENT', 'RESULT'],
      [
        ...agents.map(({ node, problem }) => [
          node,
          problem === null ? 'delivered' : `failed: ${problem.message}`,
        ]),
        ...unreachable.map(({ nodeAddress }) => [nodeAddress.name, 'not sent']),
      ],
    ),
    exit: causes.size > 0 ? 'failed' : exitCodeForResponses(responses),
    notes: [
      ...causes,
      ...failedAgentNotes(unreachable),
      ...(unconfigured.length > 0
        ? [
            `${unconfigured.join(', ')} used a configuration that differs from the webhook's files`,
            nextStep(refusalAdvice.sendWebhookConfig().next),
          ]
        : causes.size > 0
          ? [
              nextStep(
                `repair the receiver, or correct the webhook's files and run ${suggestedApplyCommand()}`,
              ),
            ]
          : []),
    ],
  };
}
