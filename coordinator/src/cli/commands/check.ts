/** `coordinator check`: the preflight of every node, everything at once. Enrols nodes that hold a token: it needs links. */
import { coordinator } from '../../base/advice/coordinator.js';
import type { CommandContext } from '../../base/context.js';
import type { ExitName } from '../../base/failure.js';
import type { View } from '../../base/view.js';
import { askAgents } from '../../cluster/core/ask-agents.js';
import { followEtcd } from '../../cluster/core/follow-etcd-version.js';
import { adviceOnNode } from '../../cluster/core/node-advice.js';
import { credentialsOf, openCluster } from '../../cluster/core/open-cluster.js';
import { reachAll } from '../../cluster/link/connect.js';
import type { NodeLink } from '../../cluster/link/dial-node.js';
import { type Finding, finding } from '../../cluster/preflight/findings.js';
import { judge } from '../../cluster/preflight/judge.js';
import { comparedKeys } from '../../cluster/preflight/judge-etcd.js';
import { nextLines } from '../../cluster/preflight/next-lines.js';
import { runPreflight } from '../../cluster/preflight/run.js';
import {
  type CertificateView,
  certificateExit,
  certificateLine,
  certificateRows,
  certificateWarnings,
  renewals,
} from '../../cluster/status/certificates.js';
import { ownCertificates } from '../../cluster/status/gather.js';
import { decideInstalls } from '../../operations/etcd-install/install-on.js';
import {
  describeDecision,
  type InstallDecision,
  isToInstall,
  type Source,
} from '../../operations/etcd-install/plan/plan-install.js';
import { openKeyNotes } from '../../store/ca/authority.js';
import { table } from '../output/table.js';

/** Stands in the place of a node for what is on this host, and is listed where something is wrong. */
const own = 'coordinator';

export async function check({ stateDir, progress }: CommandContext): Promise<View> {
  const cluster = await openCluster(stateDir);
  const { state, topology, nodeAddresses } = cluster;
  const credentials = await credentialsOf(cluster);
  const lock = await state.lock('coordinator check');
  const reached = await progress
    .phase('Reach the agents', () =>
      reachAll(nodeAddresses, { state, cluster: topology.name, credentials, mayEnrol: true }),
    )
    .finally(() => lock.release());
  try {
    const record = await followEtcd(cluster, reached);
    const reports =
      reached.links.length === 0
        ? []
        : await progress.phase('Check', () => runPreflight(reached.links, topology));
    const decisions = await decide(reached.links, topology.etcd.install);
    const waits = record === undefined ? [] : await Promise.all(reached.links.map(healingFindings));
    const { answered: members } = await askAgents(reached, (link) => link.call('node.observe', {}));
    const endings = [
      ...members.map(({ nodeAddress: { name: node }, value: { certificates } }) => ({
        node,
        rows: certificateRows(
          certificates.map((each) => ({ ...each, node })),
          new Date(),
        ),
      })),
      { node: own, rows: certificateRows(await ownCertificates(cluster), new Date()) },
    ];
    const findings: Finding[] = [
      ...reached.failures.map(({ nodeAddress, failure: { parts } }) => ({
        node: nodeAddress.name,
        check: 'agent' as const,
        result: 'fail' as const,
        message: parts.what,
        ...(parts.next === undefined ? {} : { next: parts.next }),
      })),
      ...reached.links.map(({ nodeAddress, hello }) => ({
        node: nodeAddress.name,
        check: 'agent' as const,
        result: 'ok' as const,
        message: `etcd-agent ${hello.version}`,
      })),
      ...judge(
        reports,
        record,
        new Map(decisions.filter(isToInstall).map((each) => [each.node, describeDecision(each)])),
      ),
      ...waits.flat(),
      ...comparedKeys(members.map(({ nodeAddress, value: { etcd } }) => ({ nodeAddress, etcd }))),
      ...endings
        .flatMap(({ node, rows }) => endingOf(node, rows))
        .filter(({ node, result }) => node !== own || result !== 'ok'),
      ...decisions.flatMap((each) => {
        if (each.kind !== 'refused') return [];
        const { node, why, next } = each;
        return [{ node, check: 'etcd-install' as const, result: 'fail' as const, message: why, next }];
      }),
    ];
    const exit = exitOf(
      findings,
      reached.failures.map(({ failure }) => failure.parts.exit),
    );
    const isEnding = endings.some(({ rows }) => certificateExit(rows) !== 'ok');
    const seen = view(
      findings,
      [...nodeAddresses.map(({ name }) => name), own],
      exit === 'ok' && isEnding ? 'degraded' : exit,
      record?.completedAt !== undefined && reached.links.every(({ hello }) => hello.generation > 0),
    );
    return { ...seen, notes: [...(await openKeyNotes(state)), ...(seen.notes ?? [])] };
  } finally {
    for (const link of reached.links) link.close();
  }
}

/** What keeps the agent of a cluster that was made from its work, and what it waits for. */
async function healingFindings({ nodeAddress, call }: NodeLink): Promise<readonly Finding[]> {
  const { name: node, dataDir } = nodeAddress;
  const status = await call('heal.status', {}).catch(() => undefined);
  return (status === undefined ? [] : adviceOnNode({ node, dataDir }, status)).map((advice) => ({
    node,
    check: ['access', 'accessDenied'].includes(advice.situation) ? 'access' : 'healing',
    result: 'warn',
    message: advice.cause,
    next: advice.next.join('\n'),
  }));
}

function endingOf(node: string, rows: readonly CertificateView[]): Finding[] {
  const warnings = certificateWarnings(rows);
  const next = renewals(rows).map((command) => `${coordinator()} ${command}`);
  return warnings.length > 0
    ? warnings.map((text) => finding({ name: node }, 'certificates', 'warn', text, { next: next.join('\n') }))
    : [finding({ name: node }, 'certificates', 'ok', certificateLine(rows))];
}

async function decide(links: readonly NodeLink[], source: Source | undefined): Promise<InstallDecision[]> {
  return source === undefined ? [] : decideInstalls(links, source);
}

function exitOf(findings: readonly Finding[], failures: readonly ExitName[]): ExitName {
  if (failures.includes('identity')) return 'identity';
  if (failures.length > 0) return failures[0]!;
  return findings.some(({ result }) => result === 'fail') ? 'refused' : 'ok';
}

/** `runs`: the cluster was made, and every node has its part of it. */
function view(findings: readonly Finding[], order: readonly string[], exit: ExitName, runs: boolean): View {
  const sorted = order.flatMap((node) => findings.filter((finding) => finding.node === node));
  const count = (result: Finding['result']) => sorted.filter((finding) => finding.result === result).length;
  return {
    document: { kind: 'Check', findings: sorted },
    table: table(
      ['NODE', 'CHECK', 'RESULT', 'MESSAGE'],
      sorted.map(({ node, check, result, message }) => [node, check, result, message]),
    ),
    exit,
    notes: [
      `${count('ok')} ok, ${count('warn')} warnings, ${count('fail')} failed`,
      ...nextLines(sorted),
      ...(exit === 'ok' ? [`next: ${coordinator()} ${runs ? 'status' : 'bootstrap'}`] : []),
    ],
  };
}
