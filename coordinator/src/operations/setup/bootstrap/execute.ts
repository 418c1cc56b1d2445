/**
 * Executes the bootstrap steps. Each step is idempotent, and state is persisted before it is sent to any node, so the
 * command can be killed at any point and rerun.
 */

import { observeUntil } from '@etcd-agent/platform';
import type { CommandContext } from '../../../base/context.js';
import type { PhaseReporter } from '../../../base/progress.js';
import { system } from '../../../base/system.js';
import { failedAgentNotes } from '../../../cluster/agents/query-agents.js';
import { distributeEtcdLogin, ensureEtcdLogin } from '../../../cluster/auth/etcd-login.js';
import { combineNodeFailures, runOnAllAgents } from '../../../cluster/link/connect.js';
import type { NodeLink } from '../../../cluster/link/dial-node.js';
import type { ClusterView } from '../../../cluster/members/probe-members.js';
import type { PreflightFinding } from '../../../cluster/preflight/findings.js';
import { desiredNodes } from '../../../cluster/record/bootstrapped-record.js';
import { newClusterRecord, saveClusterRecord } from '../../../cluster/record/cluster-record.js';
import { revokePreviousHostCertificates } from '../../../cluster/revocation/node-ledger.js';
import { syncRevocations } from '../../../cluster/revocation/revocation.js';
import { sendSecret } from '../../../cluster/secrets/agent-secrets.js';
import { s3UploadSecret } from '../../../cluster/secrets/configure-uploads.js';
import { sendMissingSecrets } from '../../../cluster/secrets/send-missing-secrets.js';
import { withKeyPins } from '../../../cluster/specs/publish-specs.js';
import { readAdoptedPki } from '../../../store/ca/adopted.js';
import { readAdminCredentials } from '../../../store/ca/authority.js';
import type { ClusterRecord } from '../../../store/state/records.js';
import { linksNeedingEtcd } from '../../install-etcd/architecture.js';
import { provideEtcdFile } from '../../install-etcd/etcd-source.js';
import {
  decideEtcdInstalls,
  installEtcdOnNodes,
  installRefusalFailure,
} from '../../install-etcd/install-on-nodes.js';
import { claimBackupDestination } from '../../rehearsal/check-destination.js';
import { installBootstrapCertificates } from '../../security/certificates/install-certificates.js';
import {
  type IssuedNodeCertificates,
  issueCertificatesForNodes,
} from '../../security/certificates/issue-node-certificates.js';
import { newNodeTrustWarnings } from '../../security/certificates/plan/retained-certificates.js';
import { requireCertificatesAccepted } from '../../security/certificates/rehearse-chains.js';
import { enableFirstAuthentication } from '../../security/clients/authentication.js';
import { verifyCluster } from '../../verify/verify-cluster.js';
import type { BootstrapChecks } from './checks.js';
import type { BootstrapObservation } from './observe-and-plan.js';
import type { BootstrapStep } from './plan/plan.js';

export interface BootstrapExecutionOptions extends BootstrapObservation {
  readonly context: CommandContext;
  readonly checks: BootstrapChecks;
  /** How long to wait for the started members to become healthy. */
  readonly timeoutMs: number;
}

export class BootstrapExecution {
  record: ClusterRecord | undefined;
  warnings: readonly PreflightFinding[] = [];
  /** The cluster state from the most recent verification. */
  clusterView: ClusterView | undefined;
  private issued: Promise<readonly IssuedNodeCertificates[]> | undefined;
  /** The test of the certificates in `issued`. */
  private accepted: Promise<unknown> | undefined;
  private etcdVersion = '';

  constructor(private readonly options: BootstrapExecutionOptions) {
    this.record = options.record;
  }

  /**
   * Starts issuing certificates while the I/O-bound preflight checks run. The certificates are installed only after the
   * checks pass. Does nothing if the key type is RSA, because generating RSA keys would saturate the CPUs of a small
   * host and skew the disk latency measurement.
   */
  issueEarly(steps: readonly BootstrapStep[]): void {
    const { cluster, links } = this.options;
    const step = steps.find(({ kind }) => kind === 'certify');
    if (step?.kind !== 'certify' || cluster.topology.pkiSettings.leaf.key.algo !== 'ecdsa') return;
    this.issued = issueCertificatesForNodes(cluster, links.named(step.nodes), { note: () => {} });
    // Prevent an unhandled rejection. If a preflight check fails, this promise is never awaited.
    this.issued.catch(() => {});
  }

  execute(step: BootstrapStep): Promise<void> {
    const { cluster, links } = this.options;
    const { progress } = this.options.context;
    switch (step.kind) {
      case 'enrol':
        return Promise.resolve();
      case 'quarantine':
        return progress.phase('Quarantine the data from the previous bootstrap', async () => {
          this.record = { ...this.record!, resetting: true };
          await saveClusterRecord(cluster.state, this.record, 'next');
          await links.onNodes(step.nodes, (link) =>
            link.call('etcd.quarantine', { bootstrapId: step.bootstrapId }),
          );
        });
      case 'install':
        return this.install(step.nodes);
      case 'preflight':
        return this.preflight(step.nodes);
      case 'certify':
        return progress.phase(`Issue certificates for ${formatNodeList(step.nodes)}`, async (report) => {
          const certified = links.named(step.nodes);
          const issued = await (this.issued ?? issueCertificatesForNodes(cluster, certified, report));
          const renewed = issued
            .filter(({ keepsServer }) => !keepsServer)
            .map(({ nodeAddress }) => nodeAddress.name);
          for (const line of newNodeTrustWarnings(
            cluster.topology,
            await readAdoptedPki(cluster.state),
            renewed,
          ))
            this.options.context.terminal.show(line);
          await (this.accepted ?? requireCertificatesAccepted(cluster, issued, certified));
          await installBootstrapCertificates(cluster.state, issued, certified);
          const missed = await syncRevocations(cluster.state, links.all, step.nodes);
          // A new member must not start until its node has received the CRLs.
          const added = links.named(step.nodes).filter(({ hello }) => hello.generation === 0);
          const failures = missed.filter(({ nodeAddress }) =>
            added.some((link) => link.nodeAddress === nodeAddress),
          );
          if (failures.length > 0) throw combineNodeFailures(failures);
          for (const note of failedAgentNotes(missed, 'may accept revoked certificates'))
            this.options.context.terminal.show(String(note));
        });
      case 'record':
        return this.keepNextRecord(step.what);
      case 'configure':
        return progress.phase(`Configure ${formatNodeList(step.nodes)}`, () => this.configure(step.nodes));
      case 'start':
        return progress.phase(`Start etcd on ${formatNodeList(step.nodes)}`, () =>
          startMembers(links.named(step.nodes), this.record!.bootstrapId),
        );
      case 'verify':
        return progress.phase('Wait until all members are healthy', (report) => this.verify(report));
    }
  }

  private async install(nodes: readonly string[]): Promise<void> {
    const { state, topology } = this.options.cluster;
    const links = this.options.links.named(nodes);
    const source = topology.etcd.install!;
    const decisions = await decideEtcdInstalls(state, links, source);
    const refusal = installRefusalFailure(decisions);
    if (refusal !== undefined) throw refusal;
    const { progress } = this.options.context;
    const sha256 = await provideEtcdFile(progress, state, source, linksNeedingEtcd(links, decisions));
    await progress.phase(`Install etcd on ${formatNodeList(nodes)}`, async (report) => {
      const outcomes = await installEtcdOnNodes(state, links, sha256, decisions, report);
      const failures = outcomes.flatMap((outcome) =>
        outcome.kind === 'failed'
          ? [
              {
                nodeAddress: links.find(({ nodeAddress }) => nodeAddress.name === outcome.node)!.nodeAddress,
                failure: outcome.failure,
              },
            ]
          : [],
      );
      if (failures.length > 0) throw combineNodeFailures(failures);
    });
  }

  private async preflight(nodes: readonly string[]): Promise<void> {
    const { checks, context, cluster, links } = this.options;
    const { warnings, etcdVersion } = await checks.preflight(nodes, this.options);
    this.warnings = warnings;
    this.etcdVersion = etcdVersion;
    for (const warning of await checks.destination(this.options)) context.terminal.show(warning);
    // Test the certificates alongside the settings. The `certify` step reports the result.
    this.accepted = this.issued?.then((issued) => requireCertificatesAccepted(cluster, issued, links.all));
    const settled = this.accepted?.catch(() => {});
    try {
      for (const warning of await checks.rehearse(this.options)) context.terminal.show(warning);
    } catch (error) {
      // A refused bootstrap must not leave a temporary etcd running.
      await settled;
      throw error;
    }
  }

  /**
   * Saves the next generation of the cluster record. This must happen before any node is configured, because an
   * interrupted bootstrap resumes from the saved record.
   */
  private async keepNextRecord(what: 'new' | 'next'): Promise<void> {
    const { cluster, links, situation } = this.options;
    const unpinned =
      what === 'new' ? newClusterRecord(cluster, this.etcdVersion, situation.lost) : this.record!;
    const base = withKeyPins(cluster, unpinned, links.all);
    const generation =
      Math.max(this.record?.generation ?? 0, ...links.all.map(({ hello }) => hello.generation)) + 1;
    this.record = { ...base, generation, ...links.digests(base) };
    await saveClusterRecord(cluster.state, this.record, what);
  }

  private async configure(nodes: readonly string[]): Promise<void> {
    const record = this.record!;
    const specs = this.options.links.specs(record);
    const { state, topology } = this.options.cluster;
    await distributeEtcdLogin(state, topology, this.options.links.named(nodes));
    await this.options.links.onNodes(nodes, (link) =>
      link.call('spec.apply', { spec: specs.find(({ node }) => node === link.nodeAddress.name)! }),
    );
    const settings = topology.snapshots?.s3;
    if (
      settings !== undefined &&
      record.completedAt === undefined &&
      this.options.situation.lost === undefined
    ) {
      await sendSecret(s3UploadSecret, this.options.cluster, this.options.links.named(nodes));
      await claimBackupDestination(state, topology.name, settings);
    }
    await sendMissingSecrets(this.options.cluster, this.options.links.named(nodes));
  }

  private async verify(report: PhaseReporter): Promise<void> {
    const { cluster, links, timeoutMs } = this.options;
    const record = this.record!;
    const credentials = await readAdminCredentials(cluster.state);
    const nodeAddresses = desiredNodes(cluster.nodeAddresses, record);
    this.clusterView = await verifyCluster({
      nodeAddresses,
      links: links.named(nodeAddresses.map(({ name }) => name)),
      record,
      credentials,
      timeoutMs,
      report,
    });
    await ensureEtcdLogin(
      cluster.state,
      cluster.topology,
      links.named(nodeAddresses.map(({ name }) => name)),
    );
    if (record.completedAt === undefined && cluster.topology.authentication === true)
      await enableFirstAuthentication(cluster, record);
    // An earlier run may have been interrupted between sending the specs and the credentials.
    await sendMissingSecrets(cluster, links.all);
    if (record.replaces.length > 0) await this.finishReplacements(record);
    if (record.completedAt === undefined) {
      this.record = { ...record, completedAt: new Date().toISOString() };
      await saveClusterRecord(cluster.state, this.record, 'next');
    }
  }

  /**
   * Clears the `replaces` list in the cluster record once the replacement hosts have joined. The list authorizes those
   * nodes to join, so keeping it would let a host rejoin without approval after a later reinstallation.
   */
  private async finishReplacements(record: ClusterRecord): Promise<void> {
    const { cluster, links, context } = this.options;
    const nodes = record.replaces.map(({ node }) => node);
    await revokePreviousHostCertificates(cluster.state, links.named(nodes));
    const missed = await syncRevocations(cluster.state, links.all, nodes);
    for (const note of failedAgentNotes(missed, 'may accept revoked certificates'))
      context.terminal.show(String(note));
    this.record = { ...record, replaces: [] };
    await this.keepNextRecord('next');
    await this.configure(this.options.links.all.map(({ nodeAddress }) => nodeAddress.name));
  }
}

export function formatNodeList(nodes: readonly string[]): string {
  return nodes.join(', ');
}

/** How often to check whether the first member has created its WAL. */
const logMs = 20;
/** How long to wait for the first member to create its WAL before starting the other members anyway. */
const logMsMax = 2_000;

/**
 * Starts etcd on the given nodes. Resolves once the service manager on every node has accepted the start request. If a
 * request fails, the remaining members are still started before Failure is thrown.
 *
 * A member that starts without data checks with its peers that it has not already been bootstrapped, trying them in
 * URL order until one responds. A peer that is still running the same check accepts the connection but does not
 * respond, so the request times out after one second. If all members started together, they would wait for each other.
 * To avoid this, we start one member first. Its requests fail immediately, because no peer is listening yet. Once it
 * has created its WAL, it can respond to the others.
 */
export async function startMembers(links: readonly NodeLink[], incarnationId: string): Promise<void> {
  const start = (link: NodeLink) => link.call('etcd.start', { bootstrapId: incarnationId });
  const [first] = [...links].sort((a, b) => (a.nodeAddress.peerURL < b.nodeAddress.peerURL ? -1 : 1));
  if (first === undefined) return;
  const started = start(first);
  const hasLog = started.then(() => waitForLog(first)).catch(() => {});
  // Apply the timeout here as well as in `waitForLog`, so that a hung agent on the first node cannot prevent the other
  // members from starting.
  const firstReady = Promise.race([hasLog, system.clock.sleep(logMsMax)]);
  await runOnAllAgents(links, (link) => (link === first ? started : firstReady.then(() => start(link))));
}

async function waitForLog(link: NodeLink): Promise<void> {
  await observeUntil(
    () => link.call('node.observe', { etcd: 'leave' }),
    ({ dataDir }) => dataDir.kind === 'ours' && dataDir.wal.kind === 'present',
    { clock: system.clock, everyMs: logMs, untilMs: system.clock.monotonicMs() + logMsMax },
  );
}
