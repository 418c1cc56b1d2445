/** A foreign cluster, the application that writes to it, and the operator who adopts it. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { type Document, parseDocument } from 'yaml';
import { type CommandOutput, pollUntil } from '../lab/commands.js';
import type { LabHost } from '../lab/host.js';
import type { Lab } from '../lab/lab.js';
import { runDir } from '../lab/paths.js';
import { adoptOptions } from './agents.js';
import { hostConfigFootprint } from './footprint.js';
import { type ClusterLayout, type EtcdClientConfig, mustEtcdctl, type UnmanagedCluster } from './layout.js';
import { WriterProcess } from './writer.js';

export interface AdoptionOperator {
  /** The working directory, as a path on the test machine. */
  readonly dir: string;
  connection(admin: EtcdClientConfig): string[];
  run(args: readonly string[]): Promise<CommandOutput>;
}

/** The topology that `adopt take` writes to the working directory. */
export const adoptedTopologyFile = 'cluster.adopted.yaml';

interface Status {
  readonly members: readonly { readonly id: string; readonly name: string; readonly health: string }[];
  readonly hardening: readonly { readonly id: string; readonly next: readonly string[] }[];
}

export class AdoptionFixture {
  /** Set by `start`. */
  cluster!: UnmanagedCluster;
  writer!: WriterProcess;
  /** The members before the adoption, in the order of the lab's hosts. */
  original: readonly { readonly id: string; readonly name: string }[] = [];
  /** The footprint just before the first `adopt take`. */
  footprintBeforeTakeover: readonly string[] = [];

  constructor(
    readonly lab: Lab,
    readonly operator: AdoptionOperator = {
      dir: runDir,
      connection: adoptOptions,
      run: (args) => lab.coordinator(args, { cwd: runDir }),
    },
  ) {}

  async start(layout: ClusterLayout): Promise<void> {
    this.cluster = await layout(this.lab);
    for (const host of this.lab.hosts) host.foreignFiles.plant([...this.cluster.dataDirs, '/etc/etcd']);
    this.writer = new WriterProcess(this.cluster.application);
    this.original = await this.members();
  }

  /** Asks etcd itself. The result is in the order of the lab's hosts. */
  async members(): Promise<{ id: string; name: string }[]> {
    const lines = (await mustEtcdctl(this.cluster.admin, 'member', 'list')).trim().split('\n');
    return this.lab.hosts.flatMap(({ address }) =>
      lines
        .filter((line) => line.includes(`//${address}:2380`))
        .map((line) => line.split(', '))
        .map(([id, , name]) => ({ id: id!, name: name! })),
    );
  }

  nodeOf(host: LabHost): string {
    return this.original[this.lab.hosts.indexOf(host)]!.name;
  }

  footprint(): Promise<string[]> {
    return hostConfigFootprint(this.lab, this.cluster);
  }

  /** Runs the coordinator, checks its exit code, and returns its output. */
  async expect(code: number, ...args: string[]): Promise<CommandOutput> {
    const output = await this.operator.run(args);
    expect(output.code, `coordinator ${args.join(' ')}\n${output.stdout}${output.stderr}`).toBe(code);
    return output;
  }

  /** The arguments of an `adopt` command with the cluster's original credentials. */
  adopt(...args: string[]): string[] {
    return ['adopt', ...args, ...this.operator.connection(this.cluster.admin)];
  }

  /** Waits until `status` reports no problem. */
  healthy(): Promise<Status> {
    return pollUntil('status reports no problem', 120_000, async () => {
      const { code, stdout, stderr } = await this.operator.run(['status', '-o', 'json']);
      return code === 0 ? { value: JSON.parse(stdout) as Status } : { notYet: stdout + stderr };
    });
  }

  async hardeningLeft(): Promise<string[]> {
    return (await this.healthy()).hardening.map(({ id }) => id).sort();
  }

  edit(name: string, change: (topology: Document) => void): void {
    const file = join(this.operator.dir, name);
    const topology = parseDocument(readFileSync(file, 'utf8'));
    change(topology);
    writeFileSync(file, String(topology));
  }

  async apply(change: (topology: Document) => void): Promise<CommandOutput> {
    this.edit(adoptedTopologyFile, change);
    return this.expect(0, 'apply', '-f', adoptedTopologyFile, '--no-converge', '--yes');
  }

  /** Removes keys such as `etcd.plaintext` from the topology, and applies it. */
  harden(...keys: string[]): Promise<CommandOutput> {
    return this.apply((topology) => {
      for (const key of keys) expect(topology.deleteIn(key.split('.')), key).toBe(true);
    });
  }

  /** Issues a client certificate from the cluster's etcd CA. */
  async issue(name: string, ...options: string[]): Promise<NonNullable<EtcdClientConfig['tls']>> {
    await this.expect(0, 'certs', 'client', name, '--out', name, ...options);
    const file = (base: string) => join(this.operator.dir, name, base);
    return { cacert: file('ca.pem'), cert: file('client.pem'), key: file('client-key.pem') };
  }
}
