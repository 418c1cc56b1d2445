/** Lays out the cluster status as a document or a page. The findings are defined in `cluster/status/findings`. */

import { nextStep, type OutputNote } from '../../base/advice/next-step.js';
import { refusalAdvice } from '../../base/advice/refusals.js';
import type { CommandView } from '../../base/view.js';
import type { ClusterStatus } from '../../cluster/status/cluster-status.js';
import type { Finding, PageSection } from '../../cluster/status/findings/finding.js';
import { headlineText, type StatusHeadline, verdictHeadline } from '../../cluster/status/verdict.js';
import { alarmTable } from './alarms.js';
import { memberTable } from './members.js';
import { reachabilityTable } from './reachability.js';
import { renderTable } from './table.js';

/** Keeps the printed order of these fields stable. A new field needs no entry, and follows them. */
const fieldOrder: readonly string[] = [
  'cluster',
  'quorum',
  'readsTimeOut',
  'leader',
  'alarms',
  'members',
  'agents',
  'unwanted',
  'underWay',
  'adoption',
  'accessDenied',
  'pauses',
  'advice',
  'sights',
  'snapshots',
  'uploads',
  'archive',
  'diskBudgets',
  'webhook',
  'certificates',
  'hardening',
  'caExchange',
  'authDrift',
  'staleState',
  'unfinished',
  'failedWrites',
  'slowMembers',
  'latency',
  'missedQuota',
  'nearQuota',
  'lowDisks',
  'recentCrashes',
  'rewrittenFiles',
  'tlsFailures',
  'staleTrust',
  'stateCaOutdated',
];

export function statusDocument(status: ClusterStatus): NonNullable<CommandView['document']> {
  const { record, quorum, leader, members, agents, findings } = status;
  const fields: Record<string, unknown> = {
    cluster: {
      name: status.name,
      id: record?.clusterId ?? null,
      bootstrapped: record?.completedAt !== undefined,
    },
    quorum,
    leader: leader ?? null,
    members,
    agents,
  };
  for (const { json } of findings) Object.assign(fields, json);
  const ordered = fieldOrder.filter((key) => key in fields).map((key) => [key, fields[key]]);
  return { kind: 'Status', ...Object.fromEntries(ordered), ...fields };
}

export function statusPage(status: ClusterStatus): string {
  const { name, record, alarms, members, agents, reachability } = status;
  const headline = headlineText(statusHeadline(status));
  const lines = (section: PageSection) => sectionLines(status, section);
  const override = overridesOf(status).lines;
  if (override !== undefined)
    return [`Cluster ${name}: ${headline}`, ...override, '', memberTable(members), ...lines('footer')].join(
      '\n',
    );
  const id = record === undefined ? '' : ` (${record.clusterId})`;
  const names = agents.map((agent) => agent.name);
  return [
    `Cluster ${name}${id}: ${headline}`,
    ...paragraph(lines('adoption')),
    ...paragraph(lines('restore')),
    ...paragraph(lines('summary')),
    ...paragraph(alarms.length === 0 ? [] : [alarmTable(alarms)]),
    ...paragraph(members.length === 0 ? [] : [memberTable(members, status.slowMembers)]),
    ...paragraph([agentTable(status)]),
    ...paragraph(lines('versions')),
    ...paragraph(lines('restarts')),
    ...paragraph(lines('files')),
    ...paragraph(
      reachability.length === 0
        ? []
        : [reachabilityTable(names, reachability), ...lines('network').map((line) => `  ${line}`)],
    ),
    ...paragraph(lines('removed')),
    ...paragraph(lines('leaving')),
    ...paragraph(record === undefined ? [] : [...lines('backups'), ...lines('diskBudgets')]),
    ...lines('webhook'),
    ...paragraph(lines('certificates')),
    ...paragraph(lines('hardening')),
    ...lines('footer'),
  ].join('\n');
}

/** Returns the first line of the page, without the cluster's name. */
export function statusHeadline(status: ClusterStatus): StatusHeadline {
  const headline = verdictHeadline(status.verdict, status.quorum, status.alarms);
  const phrases = status.findings.flatMap((finding) => finding.headline ?? []);
  return overridesOf(status).headline ?? { ...headline, findings: [...headline.findings, ...phrases] };
}

/** Returns the findings on the page as separate sentences, for views that have their own tables. */
export function statusProblems(status: ClusterStatus): readonly string[] {
  return (
    overridesOf(status).lines ?? status.findings.flatMap(({ problems, lines }) => problems ?? lines ?? [])
  );
}

/** Returns the suggested next steps. */
export function statusNotes(status: ClusterStatus): readonly OutputNote[] {
  return [
    ...status.findings.flatMap((finding) => finding.leadingNotes ?? []),
    ...(overridesOf(status).notes ?? nextStepNotes(status)),
    ...status.findings.flatMap((finding) => finding.trailingNotes ?? []),
  ];
}

function nextStepNotes(status: ClusterStatus): readonly OutputNote[] {
  const steps = status.next.map(nextStep);
  return status.verdict === 'ok' ? steps : [...status.facts.agents.notes, ...steps, ...explainNotes(status)];
}

function explainNotes({ findings }: ClusterStatus): readonly OutputNote[] {
  const [node] = findings.flatMap((finding) => finding.node ?? []);
  if (node === undefined && findings.some((finding) => finding.isUnrelatedToRepairs)) return [];
  const { next } = refusalAdvice.memberUnhealthy({ node: node ?? 'NODE' });
  return [nextStep(`${next}   # shows the node's repair status and suggested actions`)];
}

function overridesOf({ findings }: ClusterStatus): NonNullable<Finding['overrides']> {
  return Object.assign({}, ...findings.map(({ overrides }) => overrides).reverse());
}

function sectionLines({ findings }: ClusterStatus, section: PageSection): readonly string[] {
  return findings
    .filter((finding) => (finding.section ?? 'summary') === section)
    .flatMap(({ lines = [], table: cells }) =>
      cells === undefined ? lines : [...lines, renderTable(cells.head, cells.rows)],
    );
}

function agentTable({ agents }: ClusterStatus): string {
  return renderTable(
    ['AGENT', 'ADDRESS', 'VERSION', 'CONNECTED', 'ETCD'],
    agents.map(({ name, address, version, connected, state }) => [
      name,
      address,
      version ?? '',
      connected ? 'yes' : 'no',
      state,
    ]),
  );
}

/** Adds a blank line before the lines, if there are any. */
function paragraph(lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : ['', ...lines];
}
