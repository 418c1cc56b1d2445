/** Runs the preflight checks on every node. Nodes with an outstanding join token are enrolled first. */

import { refusalAdvice } from '../../../base/advice/refusals.js';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import type { CommandContext } from '../../../base/context.js';
import type { ExitCodeName } from '../../../base/failure.js';
import { collectAnswers } from '../../../cluster/agents/optional-query.js';
import { queryDependentUnits } from '../../../cluster/agents/query-dependents.js';
import { connectToNodes } from '../../../cluster/link/connect.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import { checkAgentConfig } from '../../../cluster/preflight/check-agent-config.js';
import { checkAuthentication } from '../../../cluster/preflight/check-authentication.js';
import { checkDependentUnits } from '../../../cluster/preflight/check-dependents.js';
import { checkCipherSuites, checkLeaseRevocation } from '../../../cluster/preflight/check-etcd.js';
import { checkPatroni } from '../../../cluster/preflight/check-patroni.js';
import { evaluatePreflight } from '../../../cluster/preflight/evaluate.js';
import { type PreflightFinding, preflightFinding } from '../../../cluster/preflight/findings.js';
import { runPreflight } from '../../../cluster/preflight/run.js';
import { clusterLinkCredentials, openCluster } from '../../../cluster/record/open-cluster.js';
import { syncEtcdVersion } from '../../../cluster/specs/publish-specs.js';
import { type Diagnosis, diagnose } from '../../../cluster/status/diagnose.js';
import { gatherStatus } from '../../../cluster/status/gather.js';
import {
  type CertificateView,
  certificateExitCode,
  certificateExpiryLine,
  certificateWarnings,
  renewalCommands,
} from '../../../cluster/status/security/certificates.js';
import { checkCommand } from '../../../store/audit/audit-log.js';
import type { StateDir } from '../../../store/state/state-dir.js';
import type { InstallSource } from '../../../store/topology/schema/install-settings.js';
import { architectureRefusals, linksNeedingEtcd } from '../../install-etcd/architecture.js';
import { decideEtcdInstalls } from '../../install-etcd/install-on-nodes.js';
import {
  describeInstallDecision,
  type InstallDecision,
  needsEtcdInstall,
} from '../../install-etcd/plan/plan-install.js';
import { checkSnapshotDir } from '../../rehearsal/check-snapshot-dir.js';
import { agentFindings, healingFindings } from './agent-findings.js';
import { checkDiskCapacity } from './disk-capacity.js';

/** The coordinator host's label in the check results. The host is listed only if it has a problem. */
const own = 'coordinator';

interface CheckResult {
  /** The check results, grouped by node. */
  readonly findings: readonly PreflightFinding[];
  readonly exit: ExitCodeName;
  /** Whether an adoption has begun, or bootstrap has finished and every agent has received its member spec. */
  readonly isRunning: boolean;
  readonly diagnosis: Diagnosis;
}

export async function checkCluster({ stateDir, progress }: CommandContext): Promise<CheckResult> {
  const cluster = await openCluster(stateDir);
  const { state, topology, nodeAddresses } = cluster;
  const credentials = await clusterLinkCredentials(cluster);
  const lock = await state.lock(checkCommand);
  const connections = await progress
    .phase('Connect to the agents', () =>
      connectToNodes(nodeAddresses, { state, cluster: topology.name, credentials, mayEnrol: true }),
    )
    .finally(() => lock.release());
  try {
    const record = await syncEtcdVersion(cluster, connections);
    const diagnosis = diagnose(await gatherStatus(cluster, connections));
    // A host check would wait for a stalled disk.
    const stalled = diagnosis.problems.find(({ id }) => id === 'diskStalled')?.nodes ?? [];
    const links = connections.links.filter(({ nodeAddress }) => !stalled.includes(nodeAddress.name));
    const reports =
      links.length === 0 ? [] : await progress.phase('Check', () => runPreflight(links, topology));
    const decisions = await decide(state, links, topology.etcd.install);
    const configs = await collectAnswers(links, "the agent's configuration", checkAgentConfig);
    const disks = await collectAnswers(links, 'the disk capacity', (link) =>
      checkDiskCapacity(link, topology),
    );
    const ready = reports
      .filter(({ facts }) => facts.snapshots?.kind === 'ready')
      .map(({ nodeAddress }) => nodeAddress.name);
    const storage = await checkSnapshotDir(
      topology,
      links.filter(({ nodeAddress }) => ready.includes(nodeAddress.name)),
    );
    const { reports: agents } = diagnosis.facts.agents;
    const isOnNode = ({ node }: CertificateView) => agents.some((agent) => agent.node === node);
    const expiries = [
      ...agents.map(({ node }) => ({
        node,
        rows: diagnosis.certificates.filter((row) => row.node === node),
      })),
      { node: own, rows: diagnosis.certificates.filter((row) => !isOnNode(row)) },
    ];
    const all: PreflightFinding[] = [
      ...agentFindings(diagnosis),
      ...configs.flatMap(({ value }) => value),
      ...evaluatePreflight(reports, record, {
        toInstall: new Map(
          decisions.filter(needsEtcdInstall).map((each) => [each.node, describeInstallDecision(each)]),
        ),
        isNewCluster: record === undefined,
      }).map((each) => storage.find(({ node, check }) => node === each.node && check === each.check) ?? each),
      ...reports.flatMap((report) => checkLeaseRevocation(report, nodeAddresses.length)),
      ...reports.flatMap((report) => checkCipherSuites(report, topology)),
      ...disks.flatMap(({ value }) => value),
      ...(await queryDependentUnits(links)).flatMap(checkDependentUnits),
      ...healingFindings(diagnosis),
      ...(await checkAuthentication(cluster, record, diagnosis.members)),
      ...(record?.completedAt === undefined ? [] : await checkPatroni(cluster, diagnosis.members)),
      ...expiries
        .flatMap(({ node, rows }) => expiryFindings(node, rows))
        .filter(({ node, result }) => node !== own || result !== 'ok'),
      ...decisions.flatMap((each) => {
        if (each.kind !== 'refused') return [];
        const { node, why, next } = each;
        return [{ node, check: 'etcd-install' as const, result: 'fail' as const, message: why, next }];
      }),
    ];
    const findings =
      record?.adoption?.stage === 'taking' ? findingsDuringAdoption(all, record.adoption.taken) : all;
    const exit =
      stalled.length > 0
        ? 'failed'
        : exitOf(
            findings,
            connections.failures.map(({ failure }) => failure.parts.exit),
          );
    const order = [...nodeAddresses.map(({ name }) => name), own];
    return {
      findings: order.flatMap((name) => findings.filter(({ node }) => node === name)),
      exit: exit === 'ok' ? diagnosisExit(diagnosis) : exit,
      isRunning:
        record?.adoption !== undefined ||
        (record?.completedAt !== undefined && connections.links.every(({ hello }) => hello.generation > 0)),
      diagnosis,
    };
  } finally {
    for (const link of connections.links) link.close();
  }
}

function expiryFindings(node: string, rows: readonly CertificateView[]): PreflightFinding[] {
  const warnings = certificateWarnings(rows);
  const next = renewalCommands(rows).map((command) => `${coordinator()} ${command}`);
  return warnings.length > 0
    ? warnings.map((text) =>
        preflightFinding({ name: node }, 'certificates', 'warn', text, { next: next.join('\n') }),
      )
    : [preflightFinding({ name: node }, 'certificates', 'ok', certificateExpiryLine(rows))];
}

async function decide(
  state: StateDir,
  links: readonly NodeLink[],
  source: InstallSource | undefined,
): Promise<InstallDecision[]> {
  if (source === undefined) return [];
  const decisions = await decideEtcdInstalls(state, links, source);
  if (source.from !== 'file') return decisions;
  const refused = await architectureRefusals(
    state.file('etcd', source.sha256),
    linksNeedingEtcd(links, decisions),
  );
  return decisions.map((decision) => refused.find(({ node }) => node === decision.node) ?? decision);
}

/** The exit code if no host check has failed. A cluster that is only degraded passes. */
function diagnosisExit({ verdict, exit, certificates, facts, record }: Diagnosis): ExitCodeName {
  if (certificateExitCode(certificates) !== 'ok' || facts.stateDir?.damage !== undefined) return 'degraded';
  return record?.completedAt !== undefined && (verdict === 'down' || verdict === 'rejectingWrites')
    ? exit
    : 'ok';
}

function exitOf(findings: readonly PreflightFinding[], failures: readonly ExitCodeName[]): ExitCodeName {
  if (failures.includes('identity')) return 'identity';
  if (failures.length > 0) return failures[0]!;
  return findings.some(({ result }) => result === 'fail') ? 'refused' : 'ok';
}

/**
 * The checks would report the members that are not taken yet as foreign, and suggest stopping them. Their agents are
 * also unknown to the other agents, and healing is off on all nodes.
 */
export function findingsDuringAdoption(
  findings: readonly PreflightFinding[],
  taken: readonly string[],
): PreflightFinding[] {
  return findings.flatMap((each) => {
    const { node, check } = each;
    if (check === 'healing') return [];
    if (taken.includes(node)) return [each];
    if (check === 'unit')
      return [
        preflightFinding(
          { name: node },
          check,
          'warn',
          'this node is not taken yet',
          refusalAdvice.takeRemaining(),
        ),
      ];
    return ['data-dir', 'wal-dir', 'environment', 'reach-agent'].includes(check) ? [] : [each];
  });
}
