/** `coordinator explain NODE`: shows a node's state, the agent's next step, any blockers and suggested actions. */
import { nodesWithRepeatedOutages, type WaitReason } from '@etcd-agent/protocol';
import { disputeSides } from '../../../base/advice/healing/dispute-advice.js';
import type { CommandContext } from '../../../base/context.js';
import type { CommandView } from '../../../base/view.js';
import { diagnoseTimeout } from '../../../cluster/agents/diagnose-timeout.js';
import { queryAgents, withAgents } from '../../../cluster/agents/query-agents.js';
import { OutdatedCaFailure } from '../../../cluster/link/missed-rotation.js';
import { memberEndpoints } from '../../../cluster/members/member-clients.js';
import {
  type Cluster,
  nodeAddressOf,
  openCluster,
  readClusterRecord,
} from '../../../cluster/record/open-cluster.js';
import { describeUnfinishedOperation } from '../../../cluster/record/unfinished-restore.js';
import { queryLatency } from '../../../cluster/status/latency.js';
import { reachabilityRows } from '../../../cluster/status/reachability.js';
import { verifyQuorumLoss } from '../../../cluster/status/verify-quorum-loss.js';
import { type DifferingKeys, findDifferingKeys } from '../../../operations/data/dispute/differing-keys.js';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import type { CliOptions } from '../../definitions/index.js';
import { type ExplainInputs, explainAdviceLines, explainSections } from '../../output/explain.js';

export async function explainHandler(
  { stateDir, terminal }: CommandContext,
  { node }: CliOptions<'explain'>,
): Promise<CommandView> {
  const cluster = await openCluster(stateDir);
  const nodeAddress = nodeAddressOf(cluster, node, 'explain');
  const record = await readClusterRecord(cluster.state);
  const { responded, unreachable } = await withAgents(cluster, cluster.nodeAddresses, (connections) =>
    queryAgents(connections, async (link) =>
      link.nodeAddress === nodeAddress
        ? { own: await Promise.all([link.call('heal.status', {}), queryLatency(link)]) }
        : { peer: await link.call('heal.status', {}) },
    ),
  );
  const outdated = unreachable.find(({ failure }) => failure instanceof OutdatedCaFailure);
  if (outdated !== undefined && responded.length === 0) throw outdated.failure;
  const [status, latency] = responded.find(({ value }) => value.own !== undefined)?.value.own ?? [];
  const peers = responded.flatMap(({ value }) => value.peer ?? []);
  const views = peers.map(({ view }) => view);
  // A dispute concerns every node, but this node's agent may only have compared its member with one that matches.
  const dispute = [status, ...peers]
    .flatMap((each) => each?.waiting ?? [])
    .find(({ rule }) => rule === 'dataDisputed');
  if (dispute !== undefined) terminal.show('comparing the keys of the members that differ');
  const differingKeys = dispute && (await compareSides(cluster, dispute));
  const failed = unreachable.find((each) => each.nodeAddress === nodeAddress);
  const timeout = failed && diagnoseTimeout(failed, views);
  const quorumLoss = status && (await verifyQuorumLoss(cluster, [status]));
  const inputs: ExplainInputs = {
    node,
    dataDir: nodeAddress.dataDir,
    nodeAddresses: cluster.nodeAddresses,
    own:
      status === undefined
        ? {
            kind: 'silent',
            why: (timeout ?? failed?.failure.parts)?.what ?? "the node's agent was not queried",
            timeout,
          }
        : { kind: 'answers', status },
    latency,
    views,
    servingNodes: quorumLoss?.servingNodes,
    outages: peers
      .flatMap(({ waiting }) => waiting)
      .filter((wait) => nodesWithRepeatedOutages([wait]).includes(node)),
    dispute,
    differingKeys,
    isRemoved: record?.unwanted.includes(node) === true,
    operation: await describeUnfinishedOperation(cluster.state, record),
    tlsRemedy: quorumLoss?.tlsRemedyOf(node),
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
      ...(differingKeys === undefined ? {} : { differingKeys }),
      advice: explainAdviceLines(inputs),
    },
    table: [
      `${node} (${nodeAddress.address})`,
      ...paragraphs.flatMap(({ head, lines }) => ['', `${head}:`, ...lines.map((line) => `  ${line}`)]),
    ].join('\n'),
    exit: noAgentResponded ? 'unreachable' : unreachable.length > 0 ? 'degraded' : 'ok',
    notes: unreachable
      .filter((each) => each.nodeAddress !== nodeAddress)
      .map(
        (each) => `${each.nodeAddress.name}: ${(diagnoseTimeout(each, views) ?? each.failure.parts).what}`,
      ),
  };
}

async function compareSides(cluster: Cluster, { evidence = {} }: WaitReason): Promise<DifferingKeys> {
  const nodes = disputeSides(evidence).flatMap(
    (side) => cluster.nodeAddresses.find(({ name }) => side.includes(name)) ?? [],
  );
  return findDifferingKeys(memberEndpoints(nodes), await readAdminCredentials(cluster.state));
}
