/** `coordinator explain NODE`: shows the problems that affect a node, and the evidence about it. */
import { actionTexts, affects, disputeSides, outageRow, type WaitReason } from '@etcd-agent/protocol';
import type { CommandContext } from '../../../base/context.js';
import type { ExitCodeName } from '../../../base/failure.js';
import type { CommandView } from '../../../base/view.js';
import { memberEndpoints } from '../../../cluster/members/member-clients.js';
import { readRefusedRequests } from '../../../cluster/members/refused-requests.js';
import { type Cluster, nodeAddressOf, openCluster } from '../../../cluster/record/open-cluster.js';
import { diagnose } from '../../../cluster/status/diagnose.js';
import { gatherStatus } from '../../../cluster/status/gather.js';
import type { AgentsView } from '../../../cluster/status/gather-agents.js';
import { type DifferingKeys, findDifferingKeys } from '../../../operations/data/dispute/differing-keys.js';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import type { CliOptions } from '../../definitions/index.js';
import { explainSections, problemsAffecting } from '../../output/explain.js';
import { diagnosisText, paragraphs } from '../../output/status.js';

export async function explainHandler(
  { stateDir, terminal }: CommandContext,
  { node }: CliOptions<'explain'>,
): Promise<CommandView> {
  const cluster = await openCluster(stateDir);
  const { address, clientURL } = nodeAddressOf(cluster, node, 'explain');
  const [facts, refusedRequests] = await Promise.all([
    gatherStatus(cluster),
    readAdminCredentials(cluster.state).then(
      (credentials) => readRefusedRequests(clientURL, credentials),
      () => [],
    ),
  ]);
  const diagnosis = diagnose(facts);
  const { reports, failures } = diagnosis.facts.agents;
  const report = reports.find((each) => each.node === node);
  const dispute = diagnosis.nodes.flatMap(({ waits }) => waits).find(({ rule }) => rule === 'dataDisputed');
  if (dispute !== undefined) terminal.show('comparing the keys of the members that differ');
  const differingKeys = dispute && (await compareSides(cluster, dispute));
  const problems = problemsAffecting(node, diagnosis);
  const sections = explainSections(node, diagnosis, differingKeys, refusedRequests);
  return {
    document: {
      kind: 'Explain',
      node,
      verdict: diagnosis.verdict,
      problems,
      unwanted: diagnosis.record?.unwanted.includes(node) === true,
      status: (report ?? failures.find((each) => each.node === node))?.healing ?? null,
      latency: report?.latency ?? null,
      sights: diagnosis.reachability.filter((row) => row.node === node && row.by !== node),
      ...(differingKeys === undefined ? {} : { differingKeys }),
      outages: diagnosis.outages.filter((outage) => affects(outage, node)).map(outageRow),
      refusedRequests,
      advice: problems.flatMap(actionTexts),
    },
    table: paragraphs([
      [diagnosisText(diagnosis, problems)],
      [`${node} (${address})`],
      ...sections.map(({ head, lines }) => [`${head}:`, ...lines.map((line) => `  ${line}`)]),
    ]),
    exit: exitOf(diagnosis.facts.agents),
  };
}

/** Reports whether the evidence is complete. `status` has the exit code for the cluster's health. */
function exitOf({ reports, failures, caOutdated }: AgentsView): ExitCodeName {
  if (failures.some(({ kind }) => kind === 'tooOld')) return 'degraded';
  const silent = failures.filter(({ healing }) => healing === undefined);
  if (reports.length === 0 && silent.length === failures.length)
    return caOutdated ? 'identity' : 'unreachable';
  return silent.length > 0 ? 'degraded' : 'ok';
}

async function compareSides(cluster: Cluster, { evidence = {} }: WaitReason): Promise<DifferingKeys> {
  const nodes = disputeSides(evidence).flatMap(
    (side) => cluster.nodeAddresses.find(({ name }) => side.includes(name)) ?? [],
  );
  return findDifferingKeys(memberEndpoints(nodes), await readAdminCredentials(cluster.state));
}
