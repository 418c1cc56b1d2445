/** Runs the preflight checks on every node. Nodes with an outstanding join token are enrolled first. */

import { stepsOf } from '../../../base/advice/advice.js';
import { coordinator } from '../../../base/advice/coordinator.js';
import { refusals } from '../../../base/advice/refusals.js';
import type { CommandContext } from '../../../base/context.js';
import type { ExitName } from '../../../base/failure.js';
import { askAgents } from '../../../cluster/agents/ask-agents.js';
import { askDependents } from '../../../cluster/agents/ask-dependents.js';
import { adviceOnNode } from '../../../cluster/agents/node-advice.js';
import { type Reached, reachAll } from '../../../cluster/link/connect.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { checkAgentConfig } from '../../../cluster/preflight/check-agent-config.js';
import { checkAuthentication } from '../../../cluster/preflight/check-authentication.js';
import { dependentFindings } from '../../../cluster/preflight/check-dependents.js';
import { type Finding, finding } from '../../../cluster/preflight/findings.js';
import { judge } from '../../../cluster/preflight/judge.js';
import { keyComparisonFindings } from '../../../cluster/preflight/judge-etcd.js';
import { runPreflight } from '../../../cluster/preflight/run.js';
import { type Cluster, credentialsOf, openCluster } from '../../../cluster/record/open-cluster.js';
import { syncEtcdVersion } from '../../../cluster/specs/publish-specs.js';
import { ownCertificates } from '../../../cluster/status/gather.js';
import {
  type CertificateView,
  certificateExit,
  certificateLine,
  certificateRows,
  certificateWarnings,
  renewals,
} from '../../../cluster/status/security/certificates.js';
import { tlsRemedy } from '../../../cluster/status/tls-advice.js';
import { keyPermissionWarnings } from '../../../store/ca/authority.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import { architectureRefusals, linksNeedingEtcd } from '../../install-etcd/architecture.js';
import { decideInstalls } from '../../install-etcd/install-on-nodes.js';
import {
  describeDecision,
  type InstallDecision,
  needsEtcdInstall,
  type Source,
} from '../../install-etcd/plan/plan-install.js';
import { checkDiskCapacity } from './disk-capacity.js';

/** The coordinator host's label in the check results. The host is listed only if it has a problem. */
const own = 'coordinator';

interface CheckResult {
  /** The check results, grouped by node. */
  readonly findings: readonly Finding[];
  readonly exit: ExitName;
  /** Whether an adoption has begun, or bootstrap has finished and every agent has received its member spec. */
  readonly isRunning: boolean;
  readonly keyNotes: readonly string[];
}

export async function checkCluster({ stateDir, progress }: CommandContext): Promise<CheckResult> {
  const cluster = await openCluster(stateDir);
  const { state, topology, nodeAddresses } = cluster;
  const credentials = await credentialsOf(cluster);
  const lock = await state.lock('coordinator check');
  const reached = await progress
    .phase('Connect to the agents', () =>
      reachAll(nodeAddresses, { state, cluster: topology.name, credentials, mayEnrol: true }),
    )
    .finally(() => lock.release());
  try {
    const record = await syncEtcdVersion(cluster, reached);
    const reports =
      reached.links.length === 0
        ? []
        : await progress.phase('Check', () => runPreflight(reached.links, topology));
    const decisions = await decide(state, reached.links, topology.etcd.install);
    const waits =
      record === undefined
        ? []
        : await Promise.all(reached.links.map((link) => healingFindings(cluster, link)));
    const { answered: members } = await askAgents(reached, (link) => link.call('node.observe', {}));
    const { answered: configs } = await askAgents(reached, checkAgentConfig);
    const { answered: disks } = await askAgents(reached, (link) => checkDiskCapacity(link, topology));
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
    const all: Finding[] = [
      ...agentFindings(reached),
      ...configs.flatMap(({ value }) => value),
      ...judge(
        reports,
        record,
        new Map(decisions.filter(needsEtcdInstall).map((each) => [each.node, describeDecision(each)])),
      ),
      ...disks.flatMap(({ value }) => value),
      ...(await askDependents(reached.links)).flatMap(dependentFindings),
      ...waits.flat(),
      ...(await checkAuthentication(
        cluster,
        record,
        members.map(({ value }) => value.etcd),
      )),
      ...keyComparisonFindings(members.map(({ nodeAddress, value: { etcd } }) => ({ nodeAddress, etcd }))),
      ...endings
        .flatMap(({ node, rows }) => endingOf(node, rows))
        .filter(({ node, result }) => node !== own || result !== 'ok'),
      ...decisions.flatMap((each) => {
        if (each.kind !== 'refused') return [];
        const { node, why, next } = each;
        return [{ node, check: 'etcd-install' as const, result: 'fail' as const, message: why, next }];
      }),
    ];
    const findings =
      record?.adoption?.stage === 'taking' ? whilePartlyAdopted(all, record.adoption.taken) : all;
    const exit = exitOf(
      findings,
      reached.failures.map(({ failure }) => failure.parts.exit),
    );
    const isEnding = endings.some(({ rows }) => certificateExit(rows) !== 'ok');
    const order = [...nodeAddresses.map(({ name }) => name), own];
    return {
      findings: order.flatMap((name) => findings.filter(({ node }) => node === name)),
      exit: exit === 'ok' && isEnding ? 'degraded' : exit,
      isRunning:
        record?.adoption !== undefined ||
        (record?.completedAt !== undefined && reached.links.every(({ hello }) => hello.generation > 0)),
      keyNotes: await keyPermissionWarnings(state),
    };
  } finally {
    for (const link of reached.links) link.close();
  }
}

function agentFindings(reached: Reached): Finding[] {
  return [
    ...reached.failures.map(
      ({ nodeAddress, failure: { parts } }): Finding => ({
        node: nodeAddress.name,
        check: 'agent',
        result: 'fail',
        message: parts.what,
        ...(parts.next === undefined ? {} : { next: parts.next }),
      }),
    ),
    ...reached.links.map(
      ({ nodeAddress, hello }): Finding => ({
        node: nodeAddress.name,
        check: 'agent',
        result: 'ok',
        message: `etcd-agent ${hello.version}`,
      }),
    ),
  ];
}

/** Reports the conditions that block an agent's automatic repairs on a bootstrapped cluster. */
async function healingFindings(
  cluster: Cluster,
  { nodeAddress, call }: NodeLink,
): Promise<readonly Finding[]> {
  const { name: node, dataDir } = nodeAddress;
  const status = await call('heal.status', {}).catch(() => undefined);
  if (status === undefined) return [];
  return adviceOnNode({ node, dataDir }, status, await tlsRemedy(cluster, status)).map((advice) => ({
    node,
    check: ['access', 'accessDenied'].includes(advice.situation) ? 'access' : 'healing',
    result: 'warn',
    message: advice.cause,
    next: stepsOf(advice).join('\n'),
  }));
}

function endingOf(node: string, rows: readonly CertificateView[]): Finding[] {
  const warnings = certificateWarnings(rows);
  const next = renewals(rows).map((command) => `${coordinator()} ${command}`);
  return warnings.length > 0
    ? warnings.map((text) => finding({ name: node }, 'certificates', 'warn', text, { next: next.join('\n') }))
    : [finding({ name: node }, 'certificates', 'ok', certificateLine(rows))];
}

async function decide(
  state: StateDir,
  links: readonly NodeLink[],
  source: Source | undefined,
): Promise<InstallDecision[]> {
  if (source === undefined) return [];
  const decisions = await decideInstalls(links, source);
  if (source.from !== 'file') return decisions;
  const refused = await architectureRefusals(
    state.file('etcd', source.sha256),
    linksNeedingEtcd(links, decisions),
  );
  return decisions.map((decision) => refused.find(({ node }) => node === decision.node) ?? decision);
}

function exitOf(findings: readonly Finding[], failures: readonly ExitName[]): ExitName {
  if (failures.includes('identity')) return 'identity';
  if (failures.length > 0) return failures[0]!;
  return findings.some(({ result }) => result === 'fail') ? 'refused' : 'ok';
}

/**
 * The checks would report the members that are not taken yet as foreign, and suggest stopping them. Their agents are
 * also unknown to the other agents, and healing is off on all nodes.
 */
export function whilePartlyAdopted(findings: readonly Finding[], taken: readonly string[]): Finding[] {
  return findings.flatMap((each) => {
    const { node, check } = each;
    if (check === 'healing') return [];
    if (taken.includes(node)) return [each];
    if (check === 'unit')
      return [finding({ name: node }, check, 'warn', 'this node is not taken yet', refusals.takeRemaining())];
    return ['data-dir', 'wal-dir', 'environment', 'reach-agent'].includes(check) ? [] : [each];
  });
}
