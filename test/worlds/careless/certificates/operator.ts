/** Runs certificate commands on one cluster, and checks who can connect during and after each of them. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type ProgramOutcome, sleep } from '../../../support/index.js';
import type { DisturbedCommandResult } from '../disturbances.js';
import { ClusterInspector } from '../inspector.js';
import {
  claimsNoChange,
  configurationDifferences,
  expectOrderlyExit,
  expectUnchanged,
} from '../outcome-checks.js';
import type { TestSite } from '../site.js';
import { TlsClients } from './clients.js';
import { gatewayUser } from './connect.js';

export type CheckedOutcome = DisturbedCommandResult & { readonly changes: readonly string[] };

/** ECDSA keys, because they are quick to generate. */
const pkiWith = (cas: object) => ({ key: { algo: 'ecdsa', size: 256 }, ...cas });

export class CertificateOperator {
  readonly inspector: ClusterInspector;
  readonly clients: TlsClients;

  constructor(readonly site: TestSite) {
    this.inspector = new ClusterInspector(site);
    this.clients = new TlsClients(site, this.inspector);
  }

  /** Undefined unless a rotation is in progress. */
  get stage(): string | undefined {
    const file = join(this.site.cluster.stateDir, 'ca', 'rotation.json');
    return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as { stage: string }).stage : undefined;
  }

  /** Returns the command that refused the CAs, if any. */
  async bootstrap(size: number, cas: object = {}): Promise<'init' | 'bootstrap' | undefined> {
    const { site } = this;
    const { cluster } = site;
    const nodes = cluster.nodes.slice(0, size);
    site.write({ ...site.inFile(), nodes: site.takeSpares(size), pki: pkiWith(cas) });
    if ((await this.logged(['init', '-f', 'cluster.yaml'])).outcome.code !== 0) {
      if (existsSync(join(cluster.stateDir, 'cluster.yaml')))
        throw new Error('init failed, but stored the topology');
      return 'init';
    }
    await cluster.installTokens(nodes.map(({ name }) => name));
    await cluster.startAgents(nodes);
    if ((await this.logged(['bootstrap', '--yes'])).outcome.code !== 0) {
      if (nodes.some(({ dataDir }) => existsSync(join(dataDir, 'member'))))
        throw new Error('bootstrap failed after starting etcd');
      return 'bootstrap';
    }
    await this.inspector.settle();
    await this.issue('app');
    return undefined;
  }

  async mustBootstrap(size: number, cas: object = {}): Promise<void> {
    const refusal = await this.bootstrap(size, cas);
    if (refusal !== undefined) throw new Error(`${refusal} failed`);
  }

  /** Runs a command while the clients connect. `start` replaces the undisturbed run. */
  async run(args: readonly string[], start?: () => Promise<DisturbedCommandResult>): Promise<CheckedOutcome> {
    const { inspector, clients } = this;
    const before = inspector.configuration();
    const runAndSettle = async () => {
      const result = await this.logged(args, start);
      // Once `--stolen` replaces certificates, members and the operator may distrust each other until it is resumed.
      const mayDistrust = args.includes('--stolen') && this.stage !== undefined && this.stage !== 'trusting';
      if (!mayDistrust) await inspector.settle();
      return result;
    };
    const checked = () =>
      clients.whileConnecting(() =>
        inspector.expectQuorumDuring(runAndSettle, ({ effect }) => effect === 'crash' || effect === 'wipe'),
      );
    // The streams use the operator's current credentials, which these options invalidate.
    const locksOut = args.some((word) => ['--stolen', '--abort', '--operator'].includes(word));
    const result = await (locksOut || args.includes('--dry-run')
      ? checked()
      : inspector.whileStreaming(checked));
    const changes = configurationDifferences(before, inspector.configuration(), result.wiped?.name);
    if (claimsNoChange(args, result)) expectUnchanged(changes);
    if (changes.length > 0) await clients.expectAccepted();
    return { ...result, changes };
  }

  /** Returns false if the command is refused, which must change nothing. */
  async attempt(args: readonly string[]): Promise<boolean> {
    const { outcome, changes } = await this.run(args);
    if (!this.isCompleted(outcome)) expectUnchanged(changes);
    return this.isCompleted(outcome);
  }

  /** Exit code 3 is expected if a restart would cost the quorum, or if certificates from an abandoned CA stay valid. */
  isCompleted({ code, stderr }: ProgramOutcome): boolean {
    if (code !== 3) return code === 0;
    if (stderr.includes('open connections keep their access')) return this.inspector.members.length < 3;
    return stderr.includes('etcd accepts that CA until they are revoked');
  }

  async must(args: readonly string[]): Promise<void> {
    if (!(await this.attempt(args))) throw new Error(`${args.join(' ')} was refused`);
  }

  /** Edits the topology file and returns the command that applies it. */
  nameCas(cas: object): string[] {
    return [...this.site.write({ ...this.site.inForce(), pki: pkiWith(cas) }), '--yes'];
  }

  /** With `rootFile`, a second copy trusts only that file. */
  async issue(name: string, rootFile?: string): Promise<void> {
    const { clients } = this;
    const program = name === gatewayUser ? ['--for', name] : [];
    const { outcome } = await this.logged(['certs', 'client', name, '--out', name, ...program]);
    if (outcome.code !== 0) throw new Error(`no certificate was issued to ${name}`);
    const deployed = [
      clients.deploy(name),
      ...(rootFile === undefined ? [] : [clients.deploy(name, rootFile)]),
    ];
    await clients.expectAccepted(deployed);
  }

  /** Agents may need a few rounds to notice that the cluster is healthy. */
  async expectHealthy(): Promise<void> {
    for (let attempts = 10; attempts > 0; attempts--) {
      const { outcome } = await this.logged(['status']);
      if (outcome.code === 0) return;
      await sleep(1_000);
    }
    throw new Error('status reports a problem');
  }

  private async logged(
    args: readonly string[],
    start?: () => Promise<DisturbedCommandResult>,
  ): Promise<DisturbedCommandResult> {
    this.site.log(`$ coordinator ${args.join(' ')}`);
    const result = (await start?.()) ?? { outcome: await this.site.run(args) };
    this.site.logOutcome(result.outcome);
    expectOrderlyExit(result);
    return result;
  }
}
