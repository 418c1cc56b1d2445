/**
 * Carries out the steps of a bootstrap. Each is idempotent, and what must be remembered is on disk before any node hears of it: the run
 * can be killed anywhere and begun again.
 */
import type { CommandContext } from '../../base/context.js';
import type { PhaseReport } from '../../base/progress.js';
import { silentNotes } from '../../cluster/core/ask-agents.js';
import { keepRecord, newRecord } from '../../cluster/core/cluster-record.js';
import { wantedNodes } from '../../cluster/core/finished-record.js';
import type { ClusterView } from '../../cluster/core/probe-members.js';
import { failureOf } from '../../cluster/link/connect.js';
import type { Finding } from '../../cluster/preflight/findings.js';
import { readAdminCredentials } from '../../store/ca/authority.js';
import type { ClusterRecord } from '../../store/state/records.js';
import { type IssuedNode, issue } from '../certificates/certify-nodes.js';
import { rehearseAndInstall } from '../certificates/install-certificates.js';
import { revokePreviousHosts } from '../certificates/node-ledger.js';
import { syncRevocations } from '../certificates/revocation.js';
import { decideInstalls, installOn, refusalOf } from '../etcd-install/install-on.js';
import type { BootstrapChecks } from './checks.js';
import type { Observed } from './observe-and-plan.js';
import type { BootstrapStep } from './plan/plan.js';
import { startMembers } from './start.js';
import { verify } from './verify.js';

export interface ExecutionParts extends Observed {
  readonly context: CommandContext;
  readonly checks: BootstrapChecks;
  /** How long the members may take to become healthy after their start. */
  readonly timeoutMs: number;
}

export class BootstrapExecution {
  record: ClusterRecord | undefined;
  warnings: readonly Finding[] = [];
  /** The cluster as the last check saw it. */
  seen: ClusterView | undefined;
  private issued: Promise<readonly IssuedNode[]> | undefined;
  private etcdVersion = '';

  constructor(private readonly parts: ExecutionParts) {
    this.record = parts.record;
  }

  /**
   * Certificates are made while the checks wait for disks and the network; they are installed when the checks have passed.
   * Not with RSA: its keys keep every CPU of a small host busy, and the latency of its disk would be measured under that.
   */
  issueEarly(steps: readonly BootstrapStep[]): void {
    const { cluster, links } = this.parts;
    const step = steps.find(({ kind }) => kind === 'certify');
    if (step?.kind !== 'certify' || cluster.topology.pkiSettings.leaf.key.algo !== 'ecdsa') return;
    this.issued = issue(cluster, links.named(step.nodes), { note: () => {} });
    // Awaited by the certify step; after a failed check nobody asks any more.
    this.issued.catch(() => {});
  }

  execute(step: BootstrapStep): Promise<void> {
    const { cluster, links } = this.parts;
    const { progress } = this.parts.context;
    switch (step.kind) {
      case 'enrol':
        return Promise.resolve();
      case 'quarantine':
        return progress.phase('Move the data of the former bootstrap aside', async () => {
          this.record = { ...this.record!, resetting: true };
          await keepRecord(cluster.state, this.record, 'next');
          await links.onNodes(step.nodes, (link) =>
            link.call('etcd.quarantine', { bootstrapId: step.bootstrapId }),
          );
        });
      case 'install':
        return progress.phase(`Install etcd on ${list(step.nodes)}`, (report) =>
          this.install(step.nodes, report),
        );
      case 'preflight':
        return this.preflight(step.nodes);
      case 'certify':
        return progress.phase(`Certify ${list(step.nodes)}`, async (report) => {
          const certified = links.named(step.nodes);
          await rehearseAndInstall(
            cluster,
            await (this.issued ?? issue(cluster, certified, report)),
            certified,
          );
          const missed = await syncRevocations(cluster.state, links.all, step.nodes);
          // A new member must not start without the lists.
          const added = links.named(step.nodes).filter(({ hello }) => hello.generation === 0);
          const failures = missed.filter(({ nodeAddress }) =>
            added.some((link) => link.nodeAddress === nodeAddress),
          );
          if (failures.length > 0) throw failureOf(failures);
          for (const note of silentNotes(missed, 'may accept revoked certificates'))
            this.parts.context.terminal.show(note);
        });
      case 'record':
        return this.keepNextRecord(step.what);
      case 'configure':
        return progress.phase(`Configure ${list(step.nodes)}`, () => this.configure(step.nodes));
      case 'start':
        return progress.phase(`Start etcd on ${list(step.nodes)}`, () =>
          startMembers(links.named(step.nodes), this.record!.bootstrapId),
        );
      case 'verify':
        return progress.phase('Wait until all members are healthy', (report) => this.verify(report));
    }
  }

  private async install(nodes: readonly string[], report: PhaseReport): Promise<void> {
    const { state, topology } = this.parts.cluster;
    const links = this.parts.links.named(nodes);
    const source = topology.etcd.install!;
    const decisions = await decideInstalls(links, source);
    const refusal = refusalOf(decisions);
    if (refusal !== undefined) throw refusal;
    const outcomes = await installOn(state, links, source, decisions, report);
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
    if (failures.length > 0) throw failureOf(failures);
  }

  private async preflight(nodes: readonly string[]): Promise<void> {
    const { checks, context } = this.parts;
    const { warnings, etcdVersion } = await checks.preflight(nodes, this.parts);
    this.warnings = warnings;
    this.etcdVersion = etcdVersion;
    for (const warning of await checks.rehearse(this.parts)) context.terminal.show(warning);
  }

  /** Written before any node hears of it: every later resume starts from here. */
  private async keepNextRecord(what: 'new' | 'next'): Promise<void> {
    const { cluster, links } = this.parts;
    const base = what === 'new' ? newRecord(cluster, this.etcdVersion) : this.record!;
    const generation =
      Math.max(this.record?.generation ?? 0, ...links.all.map(({ hello }) => hello.generation)) + 1;
    this.record = { ...base, generation, ...links.digests(base) };
    await keepRecord(cluster.state, this.record, what);
  }

  private async configure(nodes: readonly string[]): Promise<void> {
    const record = this.record!;
    const specs = this.parts.links.specs(record);
    await this.parts.links.onNodes(nodes, (link) =>
      link.call('spec.apply', { spec: specs.find(({ node }) => node === link.nodeAddress.name)! }),
    );
  }

  private async verify(report: PhaseReport): Promise<void> {
    const { cluster, links, timeoutMs } = this.parts;
    const record = this.record!;
    const credentials = await readAdminCredentials(cluster.state);
    const nodeAddresses = wantedNodes(cluster.nodeAddresses, record);
    this.seen = await verify({
      nodeAddresses,
      links: links.named(nodeAddresses.map(({ name }) => name)),
      record,
      credentials,
      timeoutMs,
      report,
    });
    if (record.replaces.length > 0) await this.endReplacements(record);
    if (record.completedAt === undefined) {
      this.record = { ...record, completedAt: new Date().toISOString() };
      await keepRecord(cluster.state, this.record, 'next');
    }
  }

  /** The reinstalled hosts are members of their own now: were one reinstalled again, it must not take that old place. */
  private async endReplacements(record: ClusterRecord): Promise<void> {
    const { cluster, links, context } = this.parts;
    const nodes = record.replaces.map(({ node }) => node);
    await revokePreviousHosts(cluster.state, links.named(nodes));
    const missed = await syncRevocations(cluster.state, links.all, nodes);
    for (const note of silentNotes(missed, 'may accept revoked certificates')) context.terminal.show(note);
    this.record = { ...record, replaces: [] };
    await this.keepNextRecord('next');
    await this.configure(this.parts.links.all.map(({ nodeAddress }) => nodeAddress.name));
  }
}

export function list(nodes: readonly string[]): string {
  return nodes.join(', ');
}
