/** `coordinator explain NODE`: shows a node's state, the agent's next step, any blockers and suggested actions. */
import type { CommandContext } from '../../../base/context.js';
import type { CommandView } from '../../../base/view.js';
import { queryAgents, withAgents } from '../../../cluster/agents/query-agents.js';
import { OutdatedCaFailure } from '../../../cluster/link/missed-rotation.js';
import { nodeAddressOf, openCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { isResumeOnly } from '../../../cluster/record/unfinished-restore.js';
import { queryLatency } from '../../../cluster/status/latency.js';
import { reachabilityRows } from '../../../cluster/status/reachability.js';
import { tlsRemedy } from '../../../cluster/status/tls-advice.js';
import type { CliOptions } from '../../definitions/index.js';
import { type ExplainInputs, explainAdviceLines, explainSections } from '../../output/explain.js';

export async function explainHandler(
  { stateDir }: CommandContext,
  { node }: CliOptions<'explain'>,
): Promise<CommandView> {
  const cluster = await openCluster(stateDir);
  const nodeAddress = nodeAddressOf(cluster, node, 'explain');
  const record = await readClusterRecord(cluster.state);
  const { responded, unreachable } = await withAgents(cluster, cluster.nodeAddresses, (connections) =>
    queryAgents(connections, async (link) =>
      link.nodeAddress === nodeAddress
        ? { own: await Promise.all([link.call('heal.status', {}), queryLatency(link)]) }
        : { view: await link.call('peer.view', {}) },
    ),
  );
  const outdated = unreachable.find(({ failure }) => failure instanceof OutdatedCaFailure);
  if (outdated !== undefined && responded.length === 0) throw outdated.failure;
  const [status, latency] = responded.find(({ value }) => value.own !== undefined)?.value.own ?? [];
  const views = responded.flatMap(({ value }) => value.view ?? []);
  const inputs: ExplainInputs = {
    node,
    dataDir: nodeAddress.dataDir,
    names: cluster.nodeAddresses.map(({ name }) => name),
    own:
      status === undefined
        ? {
            kind: 'silent',
            why:
              unreachable.find((each) => each.nodeAddress === nodeAddress)?.failure.parts.what ??
              "the node's agent was not queried",
          }
        : { kind: 'answers', status },
    latency,
    views,
    isRemoved: record?.unwanted.includes(node) === true,
    isResumeOnly: await isResumeOnly(cluster.state, record),
    tlsRemedy: await tlsRemedy(cluster, status),
    now: new Date(),
  };
  const paragraphs = explainSections(inputs);
  const noAgentResponded = status === undefined && views.length === 0;
  return {
    document: {
      kind: 'Explain',
      node,
      unwanted: inputs.isRemoved,
      status: status ?? null,
      latency: latency ?? null,
      sights: reachabilityRows(views).filter((row) => row.node === node),
      advice: explainAdviceLines(inputs),
    },
    table: [
      `${node} (${nodeAddress.address})`,
      ...paragraphs.flatMap(({ head, lines }) => ['', `${head}:`, ...lines.map((line) => `  ${line}`)]),
    ].join('\n'),
    exit: noAgentResponded ? 'unreachable' : unreachable.length > 0 ? 'degraded' : 'ok',
    notes: unreachable
      .filter((each) => each.nodeAddress !== nodeAddress)
      .map((each) => `${each.nodeAddress.name}: ${each.failure.parts.what}`),
  };
}
