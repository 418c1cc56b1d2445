/** Implements `coordinator adopt inspect`. */

import { formatBytes } from '@etcd-agent/protocol';
import { withPackageOption } from '../../../base/advice/apply-commands.js';
import { nextStep, type OutputNote } from '../../../base/advice/next-step.js';
import { shellQuote } from '../../../base/advice/shell-quote.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import type { CommandView } from '../../../base/view.js';
import { searchForeignPatroni } from '../../../operations/adopt/inspect/inspect-patroni.js';
import { observeCluster } from '../../../operations/adopt/inspect/observe-cluster.js';
import { observeHosts } from '../../../operations/adopt/inspect/observe-hosts.js';
import { draftTopology } from '../../../operations/adopt/inspect/plan/draft-topology.js';
import type { EtcdFacts, InspectionFacts } from '../../../operations/adopt/inspect/plan/facts.js';
import {
  findingSeverities,
  type InspectionFinding,
} from '../../../operations/adopt/inspect/plan/finding-catalog.js';
import type { MatchedMember } from '../../../operations/adopt/inspect/plan/match-members.js';
import {
  type AdoptionInspection,
  planInspection,
} from '../../../operations/adopt/inspect/plan/plan-inspection.js';
import {
  checkTopologyWritable,
  renderTopology,
  writeTopology,
} from '../../../operations/adopt/inspect/topology-file.js';
import type { CliOptions } from '../../definitions/index.js';
import { renderTable } from '../../output/table.js';
import { sanitizeForTerminal } from '../../output/terminal-text.js';
import { foreignConnectionFromFlags } from './foreign-connection.js';

const stackedLimit =
  "kubeadm's stacked etcd cannot be adopted; to move to an external etcd, follow docs/guides/migrate.md#kubeadm";

export async function adoptInspectHandler(
  context: CommandContext,
  options: CliOptions<'adopt inspect'>,
): Promise<CommandView> {
  const { write, force } = options;
  if (write !== undefined) await checkTopologyWritable(write, force);
  else if (force) throw new Failure({ exit: 'usage', what: '--force requires --write' });
  const connection = await foreignConnectionFromFlags(options);
  // The agents are asked first, so that this command's own connections are not listed as clients.
  const agents = await observeHosts(context);
  const cluster = await context.progress.phase('Query etcd', async () => {
    const observed = await observeCluster(connection, options.timeoutMs);
    return { ...observed, patroni: await searchForeignPatroni(connection, observed, options.timeoutMs) };
  });
  const facts = { ...cluster, hosts: agents.kind === 'asked' ? agents.hosts : [] };
  const inspection = planInspection(facts);
  const blocker = inspection.findings.some(({ id }) => id === 'stackedControlPlane')
    ? stackedLimit
    : undefined;

  const counts = findingSeverities.map(
    (severity) => `${inspection.findings.filter((each) => each.severity === severity).length} ${severity}`,
  );
  const notes: OutputNote[] = [`findings: ${counts.join(', ')}`];
  if (agents.kind === 'skipped') notes.push(`the hosts were not inspected: ${agents.why}`);
  let topology = null;
  if (write !== undefined) {
    const name = agents.kind === 'asked' ? agents.cluster : `etcd-${facts.clusterId.slice(0, 8)}`;
    const draft = draftTopology(facts, inspection.members, name);
    await writeTopology(write, renderTopology(draft, facts.clusterId, blocker), force);
    topology = { file: write, omitted: draft.omitted };
    notes.push(
      `wrote ${write}${draft.omitted.length > 0 ? '; its comments list what it cannot express' : ''}`,
    );
    if (agents.kind === 'skipped' && agents.isStateMissing && blocker === undefined)
      notes.push(
        nextStep(
          `to inspect the hosts too: ${coordinator()} init -f ${shellQuote(write)}; ${withPackageOption(`${coordinator()} install`)}; then run this command again with --force`,
        ),
      );
  }
  return {
    document: { kind: 'Inspection', ...inspectionDocument(facts, inspection), topology },
    table: [blocker, inspectionText(facts, inspection)].filter(Boolean).join('\n\n'),
    exit: inspection.exit,
    notes,
  };
}

function inspectionDocument(facts: InspectionFacts, { members, findings }: AdoptionInspection) {
  const { clusterId, authentication, users, v2, alarms, ports, hosts } = facts;
  return {
    clusterId,
    authentication,
    users,
    v2,
    alarms,
    members: members.map((each) => memberDocument(each, findings)),
    ports,
    hosts,
    patroni: facts.patroni?.clusters ?? [],
    findings,
  };
}

function memberDocument(
  { id, name, label, role, started, peerURLs, clientURLs, endpoint, host, etcd }: MatchedMember,
  findings: readonly InspectionFinding[],
) {
  const isUnchecked =
    endpoint === undefined && findings.some((each) => each.id === 'memberNotChecked' && each.node === label);
  return {
    id,
    name,
    role,
    isLeader: endpoint?.status?.leader === id,
    health: endpoint?.isHealthy ? 'healthy' : !started ? 'unstarted' : isUnchecked ? 'unknown' : 'unhealthy',
    version: endpoint?.version ?? null,
    dbSizeBytes: endpoint?.status?.dbSizeBytes ?? null,
    quotaBytes: endpoint?.quotaBytes ?? null,
    revision: endpoint?.status?.revision ?? null,
    raftIndex: endpoint?.status?.raftIndex ?? null,
    peerURLs,
    clientURLs,
    node: host?.node ?? null,
    pid: etcd?.pid ?? null,
  };
}

function inspectionText(facts: InspectionFacts, { members, findings }: AdoptionInspection): string {
  const sections = [
    `Cluster ${facts.clusterId}: authentication ${facts.authentication}, v2 API ${facts.v2.api}`,
    tableUnlessEmpty(
      ['MEMBER', 'ID', 'ROLE', 'HEALTH', 'VERSION', 'DATABASE', 'PEER-URLS', 'CLIENT-URLS'],
      members
        .map((each) => memberDocument(each, findings))
        .map((row) => [
          row.name,
          row.id,
          row.isLeader ? 'leader' : row.role,
          row.health,
          row.version ?? '',
          row.dbSizeBytes === null ? '' : formatBytes(row.dbSizeBytes),
          row.peerURLs.join(','),
          row.clientURLs.join(','),
        ]),
    ),
    tableUnlessEmpty(
      ['TLS-PORT', 'CLIENT-CERT', 'SUBJECT', 'ISSUER', 'EXPIRES', 'SHA-256'],
      facts.ports.map(({ url, clientCertificate, certificate }) => [
        url,
        clientCertificate === 'notRequired' ? 'optional' : clientCertificate,
        certificate?.subject ?? '',
        certificate?.issuer ?? '',
        certificate?.notAfter.slice(0, 10) ?? '',
        certificate?.sha256.slice(0, 16) ?? '',
      ]),
    ),
    facts.authentication === 'enabled' && facts.users === null
      ? 'The users are not listed, because that requires the root role.'
      : tableUnlessEmpty(
          ['USER', 'ROLES'],
          (facts.users ?? []).map(({ name, roles }) => [name, roles.join(',')]),
        ),
    ...facts.hosts.flatMap(({ node, hostname, etcds }) =>
      etcds.map((etcd) => etcdText(`${node} (${hostname})`, etcd)),
    ),
    ...[...Map.groupBy(findings, ({ id }) => id).values()].map(findingText),
  ];
  return sections.filter((section) => section !== '').join('\n\n');
}

function etcdText(
  host: string,
  { pid, program, user, launcher, files, dataDir, wal, listeners }: EtcdFacts,
): string {
  const startedBy =
    launcher.kind === 'unit'
      ? launcher.name
      : launcher.kind === 'staticPod'
        ? 'a static pod'
        : launcher.kind === 'container'
          ? 'a container runtime'
          : 'unknown';
  const rows = [
    ['started by', startedBy],
    ...files.map(({ role, path }) => [role === 'trustedCa' ? 'trusted CA' : role, path]),
    ...(dataDir === null ? [] : [['data', `${dataDir.path} (${dataDir.owner}, ${dataDir.mode})`]]),
    ...(wal === null ? [] : [['WAL', `${wal.path} (member ${wal.memberId})`]]),
    ...listeners.map(({ kind, url, clients }) => [
      `${kind} port`,
      `${url}; connections: ${clients.map(({ address, connections }) => `${address} (${connections})`).join(', ') || 'none'}`,
    ]),
  ];
  return lines([
    `Node ${host}: ${program}, PID ${pid}, user ${user}`,
    ...rows.map(([name, value]) => `  ${name!.padEnd(14)}${value}`),
  ]);
}

/** Formats all findings with the same ID, so that their consequence and fix appear once. */
function findingText(group: readonly InspectionFinding[]): string {
  const { severity, id, consequence, fix } = group[0]!;
  return lines([
    `${severity.toUpperCase()} ${id}`,
    ...group.map(({ node, message }) => `  ${node ?? 'cluster'}: ${message}`),
    `  consequence: ${consequence}`,
    ...(fix?.split('\n') ?? []).map((line, at) => `  ${at === 0 ? 'fix:' : '    '} ${line}`),
  ]);
}

function tableUnlessEmpty(head: readonly string[], rows: readonly (readonly string[])[]): string {
  return rows.length === 0 ? '' : renderTable(head, rows);
}

function lines(all: readonly string[]): string {
  return all.map(sanitizeForTerminal).join('\n');
}
