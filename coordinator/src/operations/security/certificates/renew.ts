/**
 * Implements `coordinator certs renew`. Private keys are reused, and etcd picks up the renewed certificates for new
 * connections. If a node is unreachable, renewal continues on the other nodes.
 */
import { classifyExpiry, isDueForRenewal, readCertificate } from '@etcd-agent/pki';
import type { Warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import type { FailedAgent } from '../../../cluster/agents/query-agents.js';
import { ignoreRemovedNodeFailures, queryAgents } from '../../../cluster/agents/query-agents.js';
import type { AgentConnections } from '../../../cluster/link/connect.js';
import { enrolledNodes } from '../../../cluster/link/node-records.js';
import type { Cluster } from '../../../cluster/record/open-cluster.js';
import { nodeAddressOf, openCluster, readClusterRecord } from '../../../cluster/record/open-cluster.js';
import { refuseDuringRestore } from '../../../cluster/record/unfinished-restore.js';
import { syncRevocations } from '../../../cluster/revocation/revocation.js';
import { readAdoptedPki } from '../../../store/ca/adopted.js';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import type { CertificateRow } from '../../../store/ca/ledger/certificate-row.js';
import { certificateRowOf } from '../../../store/ca/ledger/certificate-row.js';
import { hasMonitorCertificates, nodesWithoutServerName } from '../../../store/ca/monitor.js';
import { syncOwnCas } from '../../../store/ca/own-ca.js';
import type { AuthorityName } from '../../../store/ca/plan/renewal.js';
import { planRenewal } from '../../../store/ca/plan/renewal.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import type { StateDraft } from '../../../store/state/state-dir.js';
import { StateDir } from '../../../store/state/state-dir.js';
import type { AuditedSteps, Change, ChangeOutline, ResourceScope } from '../../runner/change.js';
import { installCertificatesSequentially } from './install-certificates.js';
import { type IssuedNodeCertificates, issueCertificatesForNodes } from './issue-node-certificates.js';
import type { RenewalRequest, RenewFacts, RenewPlan } from './plan/plan-renew.js';
import { describeRenewSteps, planRenew } from './plan/plan-renew.js';
import { rehearseCertificatesOnNodes, rehearseOperatorCertificate } from './rehearse-chains.js';
import {
  chainRejectedFailure,
  currentTrustedRoots,
  findChainVerificationError,
  userSuppliedCaProblems,
} from './rehearse-locally.js';
import {
  localCertificateFacts,
  renewLocalCertificates,
  storeRenewedOperatorCertificate,
} from './renew-local.js';
import { nodeCertificateFacts, renewAgentCertificates, restrictToNodes } from './renew-nodes.js';

export interface CertificateRenewalResult {
  readonly certificates: readonly CertificateRow[];
  /** Renewed CAs, which members load at their next restart. */
  readonly authorities: readonly AuthorityName[];
  /** Nodes on which some certificates were not renewed. */
  readonly missed: readonly FailedAgent[];
  readonly agentsWait: string | undefined;
  /** Nodes whose adopted server certificate was selected for renewal, but must stay. */
  readonly kept?: readonly string[];
}

interface Observed extends RenewFacts {
  readonly cluster: Cluster;
  /** An in-memory copy of the state directory that contains the replacement CAs. */
  readonly draft: StateDraft;
  readonly record: ClusterRecord | undefined;
  readonly connections: AgentConnections;
  readonly unreachable: readonly FailedAgent[];
}

interface Rehearsed {
  readonly draft: StateDraft;
  readonly rows: readonly CertificateRow[];
  readonly issued: readonly IssuedNodeCertificates[];
  readonly operator: string;
  readonly missed: readonly FailedAgent[];
}

export class RenewCertificatesChange implements Change<Observed, RenewPlan, CertificateRenewalResult> {
  readonly action = 'certs renew';
  readonly interruptsMembers = false;
  readonly excludesMaintenance = false;
  readonly duringAdoption = 'refused';
  readonly dispensableAgents = 'all';
  /** The current time, read only once so that recomputing the plan selects the same certificates for renewal. */
  private readonly now = new Date();
  private rehearsed!: Rehearsed;

  constructor(
    private readonly context: CommandContext,
    private readonly request: RenewalRequest,
  ) {}

  async observe(scope: ResourceScope): Promise<Observed> {
    const cluster = await openCluster(this.context.stateDir);
    const { state, topology, nodeAddresses } = cluster;
    for (const node of this.request.nodes) nodeAddressOf(cluster, node, this.action);
    const record = await readClusterRecord(state);
    await refuseDuringRestore(cluster.state, record);
    const draft = state.draft();
    const replaced = await syncOwnCas(draft, topology.pkiSettings.own);
    const own = await localCertificateFacts({ state: draft, topology }, this.now);

    // If the coordinator certificate is due for renewal, it may already have expired, so connect with a temporary
    // certificate.
    const dialing = { ...cluster, state: draft.draft() };
    await renewLocalCertificates(
      dialing,
      { ...planRenewal({ ...own, nodes: [] }, false, this.now), operator: false },
      this.now,
    );
    const enrolled = await enrolledNodes(
      state,
      nodeAddresses.map(({ name }) => name),
    );
    const all = await scope.agents(
      dialing,
      nodeAddresses.filter(({ name }) => enrolled.has(name)),
      true,
    );
    const connections = ignoreRemovedNodeFailures(all, record ?? { unwanted: [] });
    const { responded, unreachable } = await queryAgents(connections, (link) =>
      link.call('node.observe', { etcd: 'leave' }),
    );
    const adopted = await readAdoptedPki(state);
    const unnamed = (await hasMonitorCertificates(state)) ? nodesWithoutServerName(connections.links) : [];
    return {
      ...own,
      cluster,
      draft,
      record,
      connections,
      unreachable,
      replaced,
      nodes: responded.map(({ nodeAddress, value }) => ({
        ...nodeCertificateFacts(nodeAddress.name, value.certificates, adopted),
        lacksServerName: unnamed.includes(nodeAddress.name),
      })),
      removed: record?.unwanted ?? [],
      isBootstrapped: record?.completedAt !== undefined,
      unready: unreachable.map(({ nodeAddress }) => nodeAddress.name),
    };
  }

  plan(observed: Observed): RenewPlan {
    return planRenew(this.request, observed, this.now);
  }

  outline(plan: RenewPlan, observed: Observed): ChangeOutline {
    return { steps: describeRenewSteps(plan, observed), nodes: plan.members };
  }

  async rehearse(plan: RenewPlan, { cluster, draft, connections, replaced }: Observed): Promise<Warning[]> {
    const next = { ...cluster, state: draft };
    const rows = await renewLocalCertificates(next, { ...plan, operator: false }, new Date());
    const why =
      replaced.length > 0
        ? await findChainVerificationError(next, await currentTrustedRoots(draft))
        : undefined;
    if (why !== undefined) throw chainRejectedFailure([why, ...userSuppliedCaProblems(cluster.topology)]);
    const { issued, missed, warnings } = await this.rehearseMembers(
      next,
      restrictToNodes(connections, plan.members),
    );
    const withOperator = { ...cluster, state: draft.draft() };
    await renewLocalCertificates(
      withOperator,
      { authorities: [], coordinator: false, operator: plan.operator },
      new Date(),
    );
    await rehearseOperatorCertificate(cluster, withOperator.state);
    // Replace a working CA only if every node accepts the new one.
    const refusal = missed.find(
      ({ failure }) => replaced.length > 0 || (issued.length === 0 && failure.parts.exit === 'refused'),
    );
    if (refusal !== undefined) throw refusal.failure;
    this.rehearsed = {
      draft,
      rows,
      issued,
      missed,
      operator: (await readAdminCredentials(withOperator.state)).cert,
    };
    return warnings;
  }

  async execute(
    plan: RenewPlan,
    observed: Observed,
    { step }: AuditedSteps,
  ): Promise<CertificateRenewalResult> {
    const {
      cluster,
      cluster: { state },
      record,
      connections,
    } = observed;
    const { draft, issued, operator } = this.rehearsed;
    const { nodes, due } = this.request;
    const phase = <T>(title: string, act: () => Promise<T>) =>
      step(title, () => this.context.progress.phase(title, act));
    const certificates = [...this.rehearsed.rows, ...issued.flatMap(rowsOf)];
    const missed = [
      ...observed.unreachable.filter(
        ({ nodeAddress }) => nodes.length === 0 || nodes.includes(nodeAddress.name),
      ),
      ...this.rehearsed.missed,
    ];
    await step('update the state directory', () => draft.commit());
    if (issued.length > 0)
      await phase('Install the etcd certificates', () =>
        installCertificatesSequentially(state, issued, connections.links),
      );
    const certified = restrictToNodes(
      connections,
      observed.nodes.filter(({ etcd }) => etcd !== undefined).map(({ node }) => node),
    );
    missed.push(
      ...(await step('synchronize the revocation lists', () => syncRevocations(state, certified.links))),
    );
    if (plan.agents.length > 0) {
      const renewed = await phase('Install the agent certificates', () =>
        renewAgentCertificates(cluster, record!, connections, plan.agents),
      );
      certificates.push(...renewed.responded.flatMap(({ value }) => value));
      missed.push(...renewed.unreachable);
    }
    // Renew the operator certificate last, because other commands use its age to decide whether renewal is due. If a
    // `--due` run missed at least one node, keep the old operator certificate so that those commands retry. An operator
    // certificate that is about to expire is always renewed.
    if (
      plan.operator &&
      (!due || missed.length === 0 || classifyExpiry(observed.operator, this.now) !== 'good')
    ) {
      await step("store the operator's certificate", () =>
        storeRenewedOperatorCertificate(cluster, operator),
      );
      certificates.push(
        certificateRowOf('coordinator', 'operator', (await readAdminCredentials(state)).cert),
      );
    }
    const kept = observed.nodes
      .filter(({ etcd }) => etcd?.adopted === 'fixed' && (!due || isDueForRenewal(etcd, this.now)))
      .map(({ node }) => node);
    return { certificates, authorities: plan.authorities, missed, agentsWait: plan.agentsWait, kept };
  }

  audit({ certificates, missed }: CertificateRenewalResult) {
    const renewed = certificates.map(({ node, name }) => `${name} of ${node}`);
    return { outcome: missed.length === 0 ? 'ok' : 'failed', after: { renewed } } as const;
  }

  private async rehearseMembers(next: Cluster, connections: AgentConnections) {
    if (connections.links.length === 0) return { issued: [], missed: [], warnings: [] };
    return this.context.progress.phase('Issue and test the certificates', async (report) => {
      const { responded, unreachable } = await queryAgents(connections, (link) =>
        issueCertificatesForNodes(next, [link], report),
      );
      const all = responded.flatMap(({ value }) => value);
      const { warnings, rejected } = await rehearseCertificatesOnNodes(next, all, connections.links, {
        running: true,
      });
      const issued = all.filter(
        (node) => !rejected.some(({ nodeAddress }) => nodeAddress === node.nodeAddress),
      );
      return { issued, missed: [...rejected, ...unreachable], warnings };
    });
  }
}

/**
 * Whether the certificates are due for renewal. Only the operator certificate is checked, because it is the same age as
 * the node certificates.
 */
export async function isRenewalDue({ stateDir }: CommandContext): Promise<boolean> {
  const operator = await (await StateDir.open(stateDir)).text('admin', 'etcd-client.pem');
  return operator !== undefined && isDueForRenewal(readCertificate(operator), new Date());
}

function rowsOf({ nodeAddress, certificates, keepsServer }: IssuedNodeCertificates): CertificateRow[] {
  return (keepsServer ? (['peer'] as const) : (['etcd', 'peer'] as const)).map((name) =>
    certificateRowOf(nodeAddress.name, name, certificates[name]),
  );
}
