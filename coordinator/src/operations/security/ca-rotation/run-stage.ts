/** Runs one stage of a CA rotation. Prepares and tests the changes in memory, then saves and applies them. */
import { effectiveQuota } from '@etcd-agent/etcd';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { type Warning, warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import type { PhaseReporter } from '../../../base/progress.js';
import type { FailedAgent } from '../../../cluster/agents/query-agents.js';
import { failedAgentNotes } from '../../../cluster/agents/query-agents.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import { combineNodeFailures } from '../../../cluster/link/connect.js';
import { requireBootstrappedRecord } from '../../../cluster/record/bootstrapped-record.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import type { MaintenanceContext } from '../../../cluster/record/open-maintenance.js';
import { openMaintenanceContext } from '../../../cluster/record/open-maintenance.js';
import { syncRevocations } from '../../../cluster/revocation/revocation.js';
import { publishSpecsToAll } from '../../../cluster/specs/publish-specs.js';
import type { RotationStage } from '../../../store/ca/plan/rotation-stages.js';
import { rotatedAuthorities } from '../../../store/ca/plan/rotation-stages.js';
import { clearRotation, readRotation, saveRotation } from '../../../store/ca/rotation-record.js';
import type { RotationRecord } from '../../../store/state/records.js';
import type { StateDraft } from '../../../store/state/state-dir.js';
import type { Topology } from '../../../store/topology/read.js';
import { observeForRestart } from '../../rolling/observe-restarts.js';
import type { RestartFacts } from '../../rolling/plan/check-restarts.js';
import { checkRestartSafety } from '../../rolling/plan/check-restarts.js';
import { restartMembers } from '../../rolling/restart-members.js';
import type { AuditedSteps } from '../../runner/change.js';
import { installCertificatesSequentially } from '../certificates/install-certificates.js';
import {
  type IssuedNodeCertificates,
  issueCertificatesForNodes,
  issueMissingCertificates,
  settleCertificateRequests,
} from '../certificates/issue-node-certificates.js';
import { rehearseOperatorCertificate, requireCertificatesAccepted } from '../certificates/rehearse-chains.js';
import type { TrustedRoots } from '../certificates/rehearse-locally.js';
import {
  chainRejectedFailure,
  currentTrustedRoots,
  findChainVerificationError,
  userSuppliedCaProblems,
} from '../certificates/rehearse-locally.js';
import { renewAgentCertificates, restrictToNodes } from '../certificates/renew-nodes.js';
import { replaceAgentKey, revokeReplacedKeys } from '../certificates/replace-keys.js';
import { dropInactiveAuthorities, enterRotationStage, reissueLocalCertificates } from './enter-stage.js';
import { cannotCrossSignAdvice, stageRestartsMembers } from './plan/plan-rotation.js';

export interface RotationStageContext {
  readonly context: CommandContext;
  readonly cluster: Cluster;
  readonly connections: AgentConnections;
  readonly record: RotationRecord;
}

export interface PreparedRotationStage {
  readonly draft: StateDraft;
  readonly issued: readonly IssuedNodeCertificates[];
  /** The nodes that get new keys in this stage. */
  readonly rekeying: readonly string[];
  readonly warnings: readonly Warning[];
}

/**
 * Issues and tests the certificates for a rotation stage without saving or installing them. Throws Failure if a
 * certificate chain fails the test.
 */
export function prepareRotationStage(
  stageContext: RotationStageContext,
  stage: RotationStage,
): Promise<PreparedRotationStage> {
  const { context, cluster, connections, record } = stageContext;
  if (stage === 'restarting' || stage === 'overlapping')
    return draftStage(stageContext, stage, { note() {} });
  return context.progress.phase('Issue and test the certificates', async (report) => {
    const prepared = await draftStage(stageContext, stage, report);
    // The `trusting` stage changes only which CAs are trusted and leaves the certificate chains as they are. Test the
    // chains that the following `issuing` stage will install instead.
    const { draft, issued } =
      stage === 'trusting'
        ? await draftStage(
            { ...stageContext, cluster: { ...cluster, state: prepared.draft } },
            'issuing',
            report,
          )
        : prepared;
    const next = { ...cluster, state: draft };
    const isNew = (await readRotation(cluster.state)) === undefined;
    const previous = isNew && !record.stolen ? await currentTrustedRoots(cluster.state) : undefined;
    if (isNew) await requireProbesAccepted(next, previous);
    const warnings = await requireCertificatesAccepted(next, issued, connections.links, {
      previous,
      running: !record.stolen,
    });
    if (stage !== 'trusting') await rehearseOperatorCertificate(cluster, draft);
    const notes = isNew
      ? userSuppliedCaProblems(cluster.topology).map((note) => warning('requested', note))
      : [];
    return { ...prepared, warnings: [...warnings, ...notes] };
  });
}

export async function executeRotationStage(
  stageContext: RotationStageContext,
  stage: RotationStage,
  prepared: PreparedRotationStage,
  operation: AuditedSteps,
): Promise<void> {
  const { cluster, record } = stageContext;
  await operation.step(stage, async () => {
    await prepared.draft.commit();
    if (stage === 'overlapping') return;
    await distribute(
      stageContext,
      prepared.issued,
      stage !== 'trusting' && stage !== 'restarting',
      prepared.rekeying,
    );
    if (stage === 'aborting') await dropAbandoned(stageContext);
    if (stage === 'aborting' || stage === 'finishing') {
      const draft = cluster.state.draft();
      await clearRotation(draft);
      await draft.commit();
    }
    // Revoke the cross-certificates now that no node presents them.
    if (stage === 'aborting') await distribute(stageContext, [], false);
  });
  if (stageRestartsMembers(record, stage)) await restartForTrust(stageContext, stage, operation);
}

export async function observeForRotation(
  maintenance: MaintenanceContext,
  connections: AgentConnections,
): Promise<RestartFacts> {
  return observeForRestart(maintenance, connections, effectiveQuota(maintenance.cluster.topology.etcd));
}

export function requireRestartable(facts: RestartFacts, { etcd }: Topology, nodes: readonly string[]): void {
  checkRestartSafety(facts, {
    nodes,
    quotaBytes: effectiveQuota(etcd),
    what: 'the members cannot be restarted now',
  });
}

async function draftStage(
  stageContext: RotationStageContext,
  stage: RotationStage,
  report: PhaseReporter,
): Promise<PreparedRotationStage> {
  const { cluster, record } = stageContext;
  const isResumed = (await readRotation(cluster.state))?.stage === stage;
  const next = { ...cluster, state: cluster.state.draft() };
  await enterRotationStage(next, record, stage);
  // The `trusting` stage has no new keys, because the compromised CA would certify them.
  const rekeying = record.stolen && stage === 'issuing' ? await nodesToRekey(stageContext) : [];
  // Request all certificates at once, so that a single run produces every CSR that the operator must sign manually.
  const members =
    stage === 'overlapping' ? [] : issueForMembers({ ...stageContext, cluster: next }, report, rekeying);
  await settleCertificateRequests<unknown>([
    reissueLocalCertificates(next, record.stolen === true && stage === 'issuing' && !isResumed),
    members,
  ]);
  return { draft: next.state, issued: await members, rekeying, warnings: [] };
}

async function nodesToRekey({ cluster, connections: { links } }: RotationStageContext): Promise<string[]> {
  const rekeyed = (await readRotation(cluster.state))?.rekeyed ?? [];
  return links.map(({ nodeAddress }) => nodeAddress.name).filter((name) => !rekeyed.includes(name));
}

async function issueForMembers(
  { cluster, connections, record: { former } }: RotationStageContext,
  report: PhaseReporter,
  rekeying: readonly string[] = [],
): Promise<IssuedNodeCertificates[]> {
  if ((former.etcd ?? former.peer) === undefined) return [];
  const perNode = connections.links.map((link) =>
    rekeying.includes(link.nodeAddress.name)
      ? issueCertificatesForNodes(cluster, [link], report, { newKeys: true })
      : issueMissingCertificates(cluster, [link], report),
  );
  return (await settleCertificateRequests(perNode)).flat();
}

async function requireProbesAccepted(next: Cluster, previous: TrustedRoots | undefined): Promise<void> {
  const newTrustError = await findChainVerificationError(next, await currentTrustedRoots(next.state));
  if (newTrustError !== undefined)
    throw chainRejectedFailure([newTrustError, ...userSuppliedCaProblems(next.topology)]);
  const previousTrustError = previous && (await findChainVerificationError(next, previous));
  if (previousTrustError !== undefined)
    throw chainRejectedFailure([previousTrustError], cannotCrossSignAdvice());
}

async function distribute(
  { context: { progress, terminal }, cluster, connections, record }: RotationStageContext,
  issued: readonly IssuedNodeCertificates[],
  toAgents: boolean,
  rekeying: readonly string[] = [],
): Promise<void> {
  const requireAll = (unreachable: readonly FailedAgent[]) => {
    if (unreachable.length > 0) throw combineNodeFailures(unreachable);
  };
  if (toAgents && record.former.agent !== undefined)
    await progress.phase('Install the agent certificates', async () => {
      const nodes = connections.links
        .map(({ nodeAddress }) => nodeAddress.name)
        .filter((name) => !rekeying.includes(name));
      requireAll(
        (await renewAgentCertificates(cluster, await requireBootstrappedRecord(cluster), connections, nodes))
          .unreachable,
      );
      for (const link of restrictToNodes(connections, rekeying).links) {
        await replaceAgentKey(cluster, link);
        await publishSpecsToAll(cluster, await requireBootstrappedRecord(cluster), connections);
      }
    });
  if (issued.length > 0)
    await progress.phase('Install the etcd certificates', () =>
      installCertificatesSequentially(cluster.state, issued, connections.links, !record.stolen),
    );
  if (rekeying.length > 0) await recordRekeyed(cluster, rekeying, issued);
  const missed = await syncRevocations(cluster.state, connections.links);
  // If a CA or its root stays trusted, only the lists reject the replaced keys.
  const rekeyed = (await readRotation(cluster.state))?.rekeyed ?? [];
  requireAll(missed.filter(({ nodeAddress }) => rekeyed.includes(nodeAddress.name)));
  for (const note of failedAgentNotes(missed, 'lacks the current revocation lists'))
    terminal.show(String(note));
}

async function recordRekeyed(
  cluster: Cluster,
  nodes: readonly string[],
  installed: readonly IssuedNodeCertificates[],
): Promise<void> {
  const { state } = cluster;
  // A removed member gets new keys when it returns, because its current ones are revoked.
  const { unwanted } = await requireBootstrappedRecord(cluster);
  if (installed.length > 0) await revokeReplacedKeys(state, [...nodes, ...unwanted], installed);
  const stored = (await readRotation(state))!;
  await saveRotation(state, { ...stored, rekeyed: [...(stored.rekeyed ?? []), ...nodes] });
}

/**
 * Removes the new CAs from the trust bundles when a rotation is aborted. Call this only after every node has rolled
 * back to the previous CAs.
 */
async function dropAbandoned(stageContext: RotationStageContext): Promise<void> {
  const draft = stageContext.cluster.state.draft();
  for (const name of rotatedAuthorities(stageContext.record))
    await dropInactiveAuthorities(draft, name, stageContext.record);
  await draft.commit();
  await distribute(stageContext, await issueForMembers(stageContext, { note() {} }), true);
}

async function restartForTrust(
  { context, cluster, connections, record }: RotationStageContext,
  stage: RotationStage,
  operation: AuditedSteps,
): Promise<void> {
  const maintenance = await openMaintenanceContext(context.stateDir);
  const facts = await observeForRotation(maintenance, connections);
  const all = maintenance.nodeAddresses.map(({ name }) => name);
  const pending = all.filter((node) => facts.agents.get(node)?.pending?.trust !== false);
  // A new intermediate CA leaves the trusted roots unchanged, but only a restart closes the open connections.
  const closesConnections = record.stolen && stage === 'dropping' && pending.length === 0;
  const nodes = closesConnections ? all : pending;
  requireRestartable(facts, cluster.topology, nodes);
  await publishSpecsToAll(cluster, maintenance.record, connections);
  await restartMembers(context, {
    maintenance,
    connections,
    nodes,
    repairs: [],
    operation,
    resume: () => `${coordinator()} certs rotate-ca --yes`,
  });
}
