/** The operator's side of a test cluster: the topology file, the CLI and the hosts. */
import { existsSync, readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import {
  createWorkspace,
  type EtcdArchive,
  type EtcdVersion,
  etcdArchive,
  freePorts,
  mountSmallDisk,
  type ProgramOutcome,
  type RunningProgram,
  runProgram,
  type SmallDisk,
  type TestCluster,
  type TestNode,
  testCluster,
} from '../../support/index.js';
import { powerOff } from '../loopback/faults.js';
import { type JsonSchema, optionsFromHelp, type TopologySetting } from './values.js';

export interface Topology {
  nodes: NodeEntry[];
  etcd: { options?: Record<string, unknown>; [key: string]: unknown };
  [key: string]: unknown;
}

export interface NodeEntry {
  name: string;
  address: string;
  clientPort: number;
  peerPort: number;
  [key: string]: unknown;
}

/** A command that runs longer is considered hung. */
export const commandMsMax = 400_000;
/** A host joins at most once. Spare hosts run nothing. */
const hostCount = 12;
const healing =
  '{ watch: 500ms, evidence: 500ms, hangUptime: 10s, stopped: 10s, removed: 3s, hold: 0s, repairsPerDayMax: 100 }';
const archives = new Map<EtcdVersion, EtcdArchive>();

export class TestSite {
  /** The topologies that were in force before each command, oldest first. */
  readonly history: Topology[] = [];
  private readonly portBlockers: Server[] = [];
  private readonly walDisks = new Map<string, SmallDisk>();
  private readonly spares: NodeEntry[];

  private constructor(
    readonly cluster: TestCluster,
    readonly schema: JsonSchema,
    readonly options: readonly TopologySetting[],
    readonly log: (line: string) => void,
  ) {
    this.spares = this.inFile().nodes;
  }

  static async create(version: EtcdVersion, log: (line: string) => void): Promise<TestSite> {
    const cluster = await testCluster({ version, nodes: hostCount, healing });
    const schema = await cluster.must(['template', '--schema']);
    const help = await runProgram(cluster.binaries.etcd, ['--help']);
    return new TestSite(
      cluster,
      JSON.parse(schema.stdout) as JsonSchema,
      optionsFromHelp(help.stdout + help.stderr),
      log,
    );
  }

  async bootstrap(version: EtcdVersion, size: number): Promise<void> {
    const { cluster } = this;
    const topology = this.inFile();
    for (const node of cluster.nodes) node.configure({ etcdBinary: 'auto' });
    this.write({
      ...topology,
      nodes: this.takeSpares(size),
      etcd: { ...topology.etcd, install: etcdInstallSetting(version) },
    });
    await cluster.prepare(size);
    await cluster.must(['bootstrap', '--yes'], { timeoutMs: commandMsMax });
  }

  get hosts(): TestNode[] {
    return this.cluster.nodes.filter(({ agentIsRunning: agentRuns }) => agentRuns);
  }

  /** The output of `coordinator topology`, without the cost of a process. */
  inForce(): Topology {
    return readTopology(join(this.cluster.stateDir, 'cluster.yaml'));
  }

  inFile(): Topology {
    return readTopology(this.cluster.topologyFile);
  }

  /** Saves the operator's file and returns the command that applies it. */
  write(topology: Topology): string[] {
    this.cluster.writeTopology(stringify(topology, { aliasDuplicateObjects: false }));
    return ['apply', '-f', 'cluster.yaml', '--no-converge'];
  }

  start(args: readonly string[]): RunningProgram {
    return this.cluster.startCoordinator(args, { cwd: this.cluster.dir, timeoutMs: commandMsMax });
  }

  run(args: readonly string[]): Promise<ProgramOutcome> {
    return this.start(args).ended;
  }

  logOutcome({ code, signal, stdout, stderr, tookMs }: ProgramOutcome): void {
    this.log(`${stdout}${stderr}`.trimEnd().replace(/^/gm, '  | '));
    this.log(`exit ${signal ?? code} after ${(tookMs / 1000).toFixed(1)} s`);
  }

  takeSpares(count: number): NodeEntry[] {
    return this.spares.splice(0, count);
  }

  /** Stands in for `coordinator install`, which needs ssh. */
  async installAgents(): Promise<void> {
    for (const { name, address } of this.inForce().nodes) {
      const node = this.cluster.node(name);
      if (node.agentIsRunning) continue;
      node.address = address === 'localhost' ? '127.0.0.1' : address;
      node.configure({ etcdBinary: 'auto' });
      await this.cluster.installTokens([name]);
      await node.startAgent();
    }
  }

  /** Makes the agent answer on every loopback address, like a host that has both its old and its new address. */
  async addAddress(name: string): Promise<void> {
    const node = this.cluster.node(name);
    if (!node.agentIsRunning) return;
    await node.terminateAgent('SIGTERM');
    node.configure({ etcdBinary: 'auto', listen: `"0.0.0.0:${node.ports.agent}"` });
    await node.startAgent();
  }

  /** Simulates an unrelated program that listens on a port. */
  async occupy(address: string, port?: number): Promise<number> {
    const chosen = port ?? (await freePort());
    const server = createServer((socket) => socket.destroy());
    this.portBlockers.push(server);
    // An error means that an earlier edit has occupied it.
    await new Promise<unknown>((resolve) =>
      server
        .on('error', resolve)
        .on('listening', () => resolve(chosen))
        .listen(chosen, address),
    );
    return chosen;
  }

  /** Mounts a WAL disk on a host and returns its path. Without root, the disk stays unmounted. */
  walDisk(name: string): string {
    const path = join(this.cluster.node(name).dir, 'wal-disk');
    const fail = (why: string) => {
      throw new Error(why);
    };
    if (process.getuid?.() === 0 && !this.walDisks.has(name))
      this.walDisks.set(name, mountSmallDisk(path, '2g', fail));
    return path;
  }

  /** Powers off the hosts that have left both the topology and the cluster. */
  async retireHosts(members: readonly TestNode[]): Promise<void> {
    const kept = [...this.inForce().nodes, ...members].map(({ name }) => name);
    await Promise.all(this.hosts.filter(({ name }) => !kept.includes(name)).map(powerOff));
  }

  close(): Promise<void> {
    for (const server of this.portBlockers) server.close();
    for (const disk of this.walDisks.values()) disk.unmount();
    return this.cluster.close();
  }
}

/** The value of `etcd.install` for a version. */
export function etcdInstallSetting(version: EtcdVersion): EtcdArchive & { from: 'file' } {
  if (!existsSync(archives.get(version)?.file ?? ''))
    archives.set(version, etcdArchive(createWorkspace('archive'), version));
  return { from: 'file', ...archives.get(version)! };
}

export async function freePort(): Promise<number> {
  return (await freePorts(1))[0]!;
}

function readTopology(file: string): Topology {
  return parse(readFileSync(file, 'utf8')) as Topology;
}
