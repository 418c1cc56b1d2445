/** Runs the preflight checks and a rehearsal (a trial run of the etcd settings) before any member starts. */

import { parseEtcdVersion } from '@etcd-agent/etcd';
import { coordinator } from '../../../base/advice/suggested-commands.js';
import { type Warning, warning } from '../../../base/advice/warning.js';
import type { CommandContext } from '../../../base/context.js';
import { Failure } from '../../../base/failure.js';
import { installedEtcdVersions } from '../../../cluster/agents/etcd-versions.js';
import { requireLogReplaySupport } from '../../../cluster/agents/plan/require-log-replay.js';
import { checkFirstAuthentication } from '../../../cluster/auth/plan/authentication.js';
import { evaluatePreflight } from '../../../cluster/preflight/evaluate.js';
import { type PreflightFinding, preflightFinding } from '../../../cluster/preflight/findings.js';
import { runPreflight } from '../../../cluster/preflight/run.js';
import { readUploadConfig } from '../../../cluster/secrets/configure-uploads.js';
import { readWebhookConfig, webhookSecret } from '../../../cluster/secrets/configure-webhook.js';
import { checkBackupDestination } from '../../rehearsal/check-destination.js';
import { checkSnapshotDir, requireUsableSnapshotDir } from '../../rehearsal/check-snapshot-dir.js';
import { refuseHarmfulSettings, rehearseTopology } from '../../rehearsal/rehearse.js';
import type { BootstrapObservation } from './observe-and-plan.js';
import { desiredNodes, hasMemberData, isEtcdServiceActive } from './plan/bootstrap-facts.js';
import type { BootstrapStep } from './plan/plan.js';

export class BootstrapChecks {
  private readonly rehearsed = new Set<string>();
  private readonly uploaders = new Set<string>();
  private readonly snapshotDirTesters = new Set<string>();

  private readonly shortfalls = new Set<string>();

  constructor(private readonly context: CommandContext) {}

  /** The problems with the new nodes' backups and alerts, which have not stopped the command. */
  get unmet(): string[] {
    return [...this.shortfalls];
  }

  /**
   * Runs the checks that are possible before bootstrap changes anything, and returns any warnings. Skips checks that
   * depend on an earlier step, such as enrolling a node or installing etcd.
   */
  async runEarlyChecks(steps: readonly BootstrapStep[], observed: BootstrapObservation): Promise<Warning[]> {
    const [first] = steps;
    if (first?.kind === 'preflight') await this.preflight(first.nodes, observed);
    const unready = steps.flatMap((step) =>
      step.kind === 'enrol' || step.kind === 'install' ? step.nodes : [],
    );
    return [...(await this.destination(observed)), ...(await this.rehearse(observed, unready))];
  }

  /** Checks the webhook, the S3 destination and the snapshot directory, and returns any warnings. */
  async destination(observed: BootstrapObservation): Promise<Warning[]> {
    return [
      ...(await this.webhook(observed)),
      ...(await this.bucket(observed)),
      ...(await this.snapshotDir(observed)),
    ];
  }

  /** Tests each new node once. A problem stops a new cluster, but not a rebuild or a change to a running cluster. */
  private async snapshotDir(observed: BootstrapObservation): Promise<Warning[]> {
    const { cluster, links } = observed;
    const untested = links.all.filter(
      ({ nodeAddress, hello }) => hello.generation === 0 && !this.snapshotDirTesters.has(nodeAddress.name),
    );
    for (const { nodeAddress } of untested) this.snapshotDirTesters.add(nodeAddress.name);
    if (untested.length === 0 || cluster.topology.snapshots?.dir === undefined) return [];
    if (!isNewCluster(observed))
      return (await checkSnapshotDir(cluster.topology, untested)).map(({ node, message, next }) =>
        this.tolerate(`${node}: ${[message, next].filter(Boolean).join('; ')}`),
      );
    await requireUsableSnapshotDir(this.context, cluster.topology, untested);
    return [];
  }

  /** An unusable file stops a new cluster, but not a rebuild or a change to a running cluster. */
  private async webhook(observed: BootstrapObservation): Promise<Warning[]> {
    const settings = webhookSecret.settingsOf(observed.cluster.topology);
    if (settings === undefined) return [];
    try {
      await readWebhookConfig(settings);
      return [];
    } catch (error) {
      if (!(error instanceof Failure) || isNewCluster(observed)) throw error;
      return [this.tolerate(`new nodes will be unable to notify the webhook: ${error.parts.what}`)];
    }
  }

  /**
   * Tests `snapshots.s3` from the connected agents that have no member yet, and returns any warnings. Each node is tested
   * only once. An unusable bucket stops a new cluster, but not a rebuild or a change to a running cluster.
   */
  private async bucket({
    cluster: { state, topology },
    links,
    record,
    reset,
    situation,
  }: BootstrapObservation): Promise<Warning[]> {
    const settings = topology.snapshots?.s3;
    if (settings === undefined) return [];
    const hasClients = record?.completedAt !== undefined && !reset;
    const untested = links.all.filter(
      ({ nodeAddress, hello }) =>
        !this.uploaders.has(nodeAddress.name) && (!hasClients || hello.generation === 0),
    );
    for (const { nodeAddress } of untested) this.uploaders.add(nodeAddress.name);
    try {
      const config = await readUploadConfig(state, settings);
      if (untested.length === 0) return [];
      return await this.context.progress.phase('Test the S3 destination', () =>
        checkBackupDestination(state, topology, config, untested),
      );
    } catch (error) {
      if (!(error instanceof Failure) || (!hasClients && situation.lost === undefined)) throw error;
      const { what, where = [] } = error.parts;
      return [this.tolerate(`new nodes may be unable to upload snapshots: ${[what, ...where].join('; ')}`)];
    }
  }

  /** A node that joins may replace a lost member, so a problem with its backups or alerts must not delay it. */
  private tolerate(text: string): Warning {
    this.shortfalls.add(text);
    return warning('emergency', text);
  }

  /** Runs the preflight checks on the given nodes. Throws Failure if a check fails. */
  preflight(
    nodes: readonly string[],
    observed: BootstrapObservation,
  ): Promise<{ readonly warnings: readonly PreflightFinding[]; readonly etcdVersion: string }> {
    const { cluster, links, record, reset } = observed;
    return this.context.progress.phase(`Check ${nodes.join(', ')}`, async () => {
      const reports = await runPreflight(links.named(nodes), cluster.topology);
      const findings = evaluatePreflight(reports, reset ? undefined : record, {
        isNewCluster: isNewCluster(observed),
      });
      const failed = findings.filter(({ result }) => result === 'fail');
      if (failed.length > 0)
        throw new Failure({
          exit: 'refused',
          what: `${failed.length} check${failed.length === 1 ? '' : 's'} failed, so nothing was started`,
          where: failed.map(({ node, check, message }) => `${node} ${check}: ${message}`),
          next: [
            ...new Set(failed.flatMap(({ next }) => next?.split('\n') ?? [])),
            `${coordinator()} check   # shows every check on every node`,
          ].join('\n'),
        });
      const { etcd } = reports[0]!.facts;
      const etcdVersion = etcd.kind === 'found' ? etcd.version : '';
      const risks = isNewCluster(observed)
        ? checkFirstAuthentication(cluster.topology, parseEtcdVersion(etcdVersion))
        : [];
      return {
        warnings: [
          ...findings.filter(({ result }) => result === 'warn'),
          ...risks.map((risk) => preflightFinding({ name: 'coordinator' }, 'access', 'warn', risk.why, risk)),
        ],
        etcdVersion,
      };
    });
  }

  /**
   * Tests the etcd settings on each node that will start a new member, and returns any warnings. Each node is tested
   * only once. Existing members are skipped because their settings do not change.
   */
  async rehearse(
    { cluster: { topology }, links, situation }: BootstrapObservation,
    unready: readonly string[] = [],
  ): Promise<Warning[]> {
    const pending = desiredNodes(situation)
      .filter((node) => situation.reset || !(hasMemberData(node) || isEtcdServiceActive(node)))
      .map(({ nodeAddress }) => nodeAddress.name)
      .filter((name) => !this.rehearsed.has(name));
    if (pending.length === 0) return [];
    await refuseHarmfulSettings(this.context.stateDir, topology, pending);
    const nodes = pending.filter((name) => !unready.includes(name));
    for (const name of nodes) this.rehearsed.add(name);
    const peers = links.named(desiredNodes(situation).map(({ nodeAddress }) => nodeAddress.name));
    if (topology.snapshots?.continuous)
      requireLogReplaySupport((await installedEtcdVersions({ links: links.named(nodes) })).values());
    return rehearseTopology(this.context, {
      connections: { links: peers, failures: [] },
      topology,
      nodes,
      replacesData: true,
    });
  }
}

/** Nothing waits for a new cluster, so it may be refused for a problem that must not delay a repair or a rebuild. */
function isNewCluster({ record, reset, situation }: BootstrapObservation): boolean {
  return (record?.completedAt === undefined || reset) && situation.lost === undefined;
}
