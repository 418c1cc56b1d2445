/** Selects the parts of a diagnosis that concern one node. This module has no side effects. */

import {
  affects,
  formatSlowness,
  type HealStatus,
  type MemberLatency,
  outageRow,
  type Problem,
  utcText,
} from '@etcd-agent/protocol';
import { suggestedInstallCommand } from '../../base/advice/apply-commands.js';
import { shellQuote } from '../../base/advice/shell-quote.js';
import { coordinator } from '../../base/advice/suggested-commands.js';
import { ageText } from '../../base/durations.js';
import type { RefusedRequests } from '../../cluster/members/refused-requests.js';
import { namesOf } from '../../cluster/status/cluster-summary.js';
import type { Diagnosis } from '../../cluster/status/diagnose.js';
import { postponedHealingText, repairProgressText } from '../../cluster/status/healing-text.js';
import { latencyFigureTexts, millisecondText } from '../../cluster/status/latency.js';
import { localEtcdState } from '../../cluster/status/reachability.js';
import type { DifferingKeys } from '../../operations/data/dispute/differing-keys.js';
import { reachabilityTable } from './reachability.js';

/** A member can wait for another node's problem, such as a lost quorum, so only a serving one omits those. */
export function problemsAffecting(node: string, { problems, nodes, outages }: Diagnosis): Problem[] {
  const hadOutage = outages.some((outage) => outage.cause !== 'planned' && affects(outage, node));
  const isWaiting = nodes.some(({ name, serves }) => name === node && !serves);
  const isShared = ({ id, nodes, severity }: Problem) =>
    (nodes.length === 0 && (id !== 'recentOutage' || hadOutage)) ||
    severity === 'critical' ||
    (severity === 'warning' && isWaiting);
  return problems.filter((problem) => problem.nodes.includes(node) || isShared(problem));
}

/** Returns the non-empty sections with their headings. */
export function explainSections(
  node: string,
  diagnosis: Diagnosis,
  differingKeys?: DifferingKeys,
  refusedRequests: readonly RefusedRequests[] = [],
): readonly { head: string; lines: readonly string[] }[] {
  const { facts, agents, reachability, nodes } = diagnosis;
  const failure = facts.agents.failures.find((each) => each.node === node);
  const { healing = failure?.healing, latency } =
    facts.agents.reports.find((report) => report.node === node) ?? {};
  const state = nodes.find(({ name }) => name === node);
  const rows = reachability.filter((row) => row.node === node);
  const isOutdated = healing?.view.etcd === 'healthy' && state?.serves === false;
  return [
    {
      head: isOutdated
        ? 'Seen by its own agent, over an existing connection or before this host failed to read'
        : 'Seen by its own agent',
      lines:
        healing === undefined
          ? [
              `${failure?.kind === 'tooOld' ? 'no report' : 'no response'}: ${failure?.what ?? 'the agent has no report'}`,
            ]
          : ownReportLines(healing),
    },
    { head: 'Latency', lines: latencyLines(node, latency) },
    {
      head: 'Reported by the agents',
      lines: rows.some(({ by }) => by !== node)
        ? reachabilityTable([node], rows, namesOf(agents)).split('\n')
        : [],
    },
    {
      head: 'Outages in the last 24 hours',
      lines: diagnosis.outages
        .filter((outage) => affects(outage, node))
        .map((outage) => `${utcText(outage.downMs)}: ${outageRow(outage).text}`),
    },
    {
      head: 'Requests refused since etcd started',
      lines: refusedRequests.map(
        ({ method, code, count, meaning }) => `${count} ${method} (${code}): ${meaning}`,
      ),
    },
    { head: 'Next', lines: plannedWork(node, healing, diagnosis) },
    { head: 'Waiting for', lines: (state?.waits ?? healing?.waiting ?? []).map(postponedHealingText) },
    { head: 'Keys that differ', lines: differingKeyLines(differingKeys) },
  ].filter(({ lines }) => lines.length > 0);
}

function ownReportLines(status: HealStatus): string[] {
  const { view, seen, history } = status;
  const last = history.at(-1);
  return [
    `etcd state: ${localEtcdState(status)} for ${ageText(view.etcdForMs)}; member ${view.memberId ?? 'none'}, generation ${view.generation}`,
    ...seen.map(({ what, text }) => (what === 'logCommand' ? `etcd log: ${text}` : text)),
    ...(last === undefined
      ? []
      : [
          `last repair (${last.rule}) finished at ${last.endedAt}: ${last.oldMemberId} -> ${last.newMemberId}`,
        ]),
  ];
}

function latencyLines(node: string, latency: MemberLatency | undefined): string[] {
  if (latency === undefined) return [];
  const { slow, delayMs } = latency;
  const verdict =
    slow !== null
      ? `${formatSlowness(node, slow)} (for ${ageText(slow.forMs)})`
      : delayMs === null
        ? 'no verdict until etcd has been observed running for 30s'
        : `the member adds a delay of ${millisecondText(delayMs)}; it is reported as slow only after 30s above the limit`;
  return [verdict, ...Object.values(latencyFigureTexts(latency)).filter((text) => text !== '')];
}

function differingKeyLines(differingKeys: DifferingKeys | undefined): string[] {
  if (differingKeys === undefined) return [];
  const { members, keys, incomplete } = differingKeys;
  const notes = incomplete === null ? [] : [`the list is incomplete: ${incomplete}`];
  const [first] = keys;
  if (first === undefined)
    return incomplete === null
      ? [`no current value differs; if only old revisions do, this discards them: ${coordinator()} compact`]
      : notes;
  const rows = keys.flatMap(({ key, values }) => [
    key,
    ...members.map(({ node }, at) => {
      const value = values[at];
      return `  ${node}: ${value ? `${value.bytes} bytes, SHA-256 ${value.sha256}, revision ${value.modRevision}` : 'missing'}`;
    }),
  ]);
  const reads = members.map(
    ({ node, endpoint }) =>
      `to read a value on ${node}: eval "$(${coordinator()} env)"; ETCDCTL_ENDPOINTS=${shellQuote(endpoint)} etcdctl get -- ${shellQuote(first.key)}`,
  );
  return [...rows, ...notes, ...reads];
}

function plannedWork(node: string, status: HealStatus | undefined, diagnosis: Diagnosis): string[] {
  const { repair, next } = status ?? {};
  if (repair)
    return [`repair in progress (${repair.rule}): ${repairProgressText(repair, diagnosis.facts.at)}`];
  if (next) return [`${next.step} (${next.rule}): ${next.why}`];
  if (diagnosis.record?.unwanted.includes(node))
    return [
      `no action: an operator removed this node from the cluster; to re-add the node: ${coordinator()} member replace ${node}`,
      `if its host is lost: ${suggestedInstallCommand()}`,
    ];
  return problemsAffecting(node, diagnosis).length === 0 ? ['no action needed'] : [];
}
