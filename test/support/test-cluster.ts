/**
 * A loopback cluster for one test, with real agents, coordinator and etcd. Initially only the topology file exists; the
 * test runs the setup steps that it needs.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { loadOfflineCommands, silentContext } from '@etcd-agent/coordinator';
import type { TestContext } from 'vitest';
import {
  defaultEtcdVersion,
  type EtcdBinaries,
  type EtcdVersion,
  etcdBinaries,
  etcdctlTimeouts,
} from './etcd-binaries.js';
import { freePorts } from './ports.js';
import { killAndWait } from './process-table.js';
import {
  describeOutcome,
  type ProgramOutcome,
  programPaths,
  type RunningProgram,
  type RunOptions,
  runProgram,
  startProgram,
} from './programs.js';
import { TestNode } from './test-node.js';
import { closeWorkspace, createWorkspace } from './workspace.js';

const tokenTtlMs = 10 * 60_000;
/** An agent may still finish a call of a killed command. */
const afterKillMs = 30_000;

export interface TestClusterOptions {
  readonly version?: EtcdVersion;
  /** The number of nodes, named etcd0, etcd1 and so on. Defaults to 3. */
  readonly nodes?: number;
  readonly names?: readonly string[];
  /** The address of all nodes. Defaults to 127.0.0.1. */
  readonly address?: string;
  /** The cluster name. */
  readonly name?: string;
  /** The `pki:` value, as YAML. Defaults to P-256 keys, which are fast to generate. */
  readonly pki?: string;
  /** The `healing:` value, as YAML. Defaults to the product's settings. */
  readonly healing?: string;
}

/** The fields of bootstrap.json that tests read. */
export interface ClusterRecordView {
  readonly bootstrapId: string;
  readonly clusterId: string;
  readonly generation: number;
  readonly completedAt?: string;
  readonly members: readonly {
    readonly name: string;
    readonly memberId: string;
    readonly peerURLs: string[];
  }[];
}

/** Creates the directory and topology file and allocates ports, without starting any process. */
export async function testCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  const names = options.names ?? Array.from({ length: options.nodes ?? 3 }, (_, index) => `etcd${index}`);
  const binaries = etcdBinaries(options.version ?? defaultEtcdVersion);
  const ports = await freePorts(names.length * 3);
  const dir = createWorkspace('cluster', () => {
    for (const node of nodes) {
      node.foreignFiles.check();
      node.workingFiles.check(node.stateDir);
    }
  });
  const nodes: TestNode[] = names.map((name, index) => {
    const [agent, client, peer] = ports.slice(index * 3, index * 3 + 3) as [number, number, number];
    return new TestNode(dir, name, { agent, client, peer }, binaries.etcd, options.address);
  });
  const cluster = new TestCluster(dir, options.name ?? 'test', nodes, binaries);
  cluster.writeTopology(cluster.topologyText(options.pki, options.healing));
  return cluster;
}

/** Like `testCluster`, but closes the cluster when the test finishes, so that it takes no CPU from later tests. */
export async function clusterForTest(
  { onTestFinished }: Pick<TestContext, 'onTestFinished'>,
  options: TestClusterOptions = {},
): Promise<TestCluster> {
  const cluster = await testCluster(options);
  onTestFinished(() => cluster.close());
  return cluster;
}

export class TestCluster {
  readonly stateDir: string;
  readonly topologyFile: string;

  constructor(
    readonly dir: string,
    readonly name: string,
    readonly nodes: readonly TestNode[],
    readonly binaries: EtcdBinaries,
  ) {
    this.stateDir = join(dir, 'coordinator');
    this.topologyFile = join(dir, 'cluster.yaml');
  }

  node(name: string): TestNode {
    const found = this.nodes.find((each) => each.name === name);
    if (found === undefined) throw new Error(`there is no node ${name}`);
    return found;
  }

  topologyText(pki = '{ key: { algo: ecdsa, size: 256 } }', healing = '{}'): string {
    const nodes = this.nodes.map(
      ({ name, address, ports, dataDir }) =>
        `  - { name: ${name}, address: ${address.includes(':') ? `"${address}"` : address}, agentPort: ${ports.agent}, clientPort: ${ports.client}, peerPort: ${ports.peer}, dataDir: ${dataDir} }`,
    );
    const etcd = 'etcd: { heartbeatInterval: 100, electionTimeout: 1000 }';
    return [`name: ${this.name}`, 'nodes:', ...nodes, etcd, `healing: ${healing}`, `pki: ${pki}`, ''].join(
      '\n',
    );
  }

  writeTopology(text: string): void {
    writeFileSync(this.topologyFile, text);
  }

  /** Runs `coordinator --state <stateDir> ...args` until it exits. `options.stateDir` overrides the state directory. */
  async coordinator(
    args: readonly string[],
    options: RunOptions & { stateDir?: string } = {},
  ): Promise<ProgramOutcome> {
    const outcome = await this.startCoordinator(args, options).ended;
    if (args[0] === 'bootstrap' && outcome.code === 0)
      for (const node of this.nodes) node.plantForeignFiles();
    return outcome;
  }

  /** Like `coordinator`, but returns the running process. */
  startCoordinator(
    args: readonly string[],
    options: RunOptions & { stateDir?: string } = {},
  ): RunningProgram {
    const running = startProgram(
      programPaths.coordinator,
      ['--state', options.stateDir ?? this.stateDir, ...args],
      // Many tests kill an agent and wait for the command to fail.
      {
        ...options,
        env: {
          ETCD_AGENT_TEST_TIMERS: 'agentDownMsMax=2000',
          XDG_STATE_HOME: join(this.dir, 'home'),
          ...options.env,
        },
      },
    );
    void running.ended.then(({ signal }) => {
      for (const node of this.nodes)
        if (signal !== null || !node.agentIsRunning) node.workingFiles.excuse(Date.now() + afterKillMs);
    });
    return running;
  }

  /** Runs a command, and throws with its full output if it fails. */
  async must(
    args: readonly string[],
    options: RunOptions & { stateDir?: string } = {},
  ): Promise<ProgramOutcome> {
    const outcome = await this.coordinator(args, options);
    if (outcome.code !== 0) throw new Error(`coordinator ${args.join(' ')} ${describeOutcome(outcome)}`);
    return outcome;
  }

  /**
   * Prepares for bootstrap: runs `initHandler`, installs a token on each node and starts the agents. The commands run
   * in-process, which saves a third of a second of CPU hundreds of times. Their own tests run them as programs.
   */
  async prepare(count = this.nodes.length): Promise<void> {
    const { initHandler } = await loadOfflineCommands();
    const first = this.nodes.slice(0, count);
    const later = this.nodes.slice(count).map(({ name }) => `name: ${name},`);
    if (later.length > 0) {
      const lines = readFileSync(this.topologyFile, 'utf8').split('\n');
      this.writeTopology(lines.filter((line) => !later.some((name) => line.includes(name))).join('\n'));
    }
    await initHandler(this.context, { file: this.topologyFile });
    await this.installTokens(first.map(({ name }) => name));
    await this.startAgents(first);
  }

  /** Creates a token for each named node (default: all) and installs it as `etcd-agent enrol` does. */
  async installTokens(names: readonly string[] = this.nodes.map(({ name }) => name)): Promise<void> {
    const { tokenHandler } = await loadOfflineCommands();
    // Sequential, because a coordinator command that changes the state holds the state lock.
    for (const name of names) {
      const { table } = await tokenHandler(this.context, { node: name, lifeMs: tokenTtlMs, replace: false });
      await this.node(name).installJoinToken(table!);
    }
  }

  async startAgents(nodes = this.nodes): Promise<void> {
    await Promise.all(
      nodes.filter(({ agentIsRunning: agentRuns }) => !agentRuns).map((node) => node.startAgent()),
    );
  }

  /** Runs `bootstrap --yes` without checking the exit code. */
  bootstrap(...more: string[]): Promise<ProgramOutcome> {
    return this.coordinator(['bootstrap', '--yes', ...more]);
  }

  /** Reads bootstrap.json. Returns undefined if it does not exist yet. */
  record(stateDir = this.stateDir): ClusterRecordView | undefined {
    try {
      return JSON.parse(readFileSync(join(stateDir, 'bootstrap.json'), 'utf8')) as ClusterRecordView;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
      throw error;
    }
  }

  /** The variables that `coordinator env` prints. */
  async etcdctlVariables(): Promise<Readonly<Record<string, string>>> {
    const { envHandler } = await loadOfflineCommands();
    const { document } = await envHandler(this.context);
    return (document as unknown as { variables: Record<string, string> }).variables;
  }

  /** Runs the etcdctl of the cluster's version, with the environment that `coordinator env` prints. */
  async etcdctl(args: readonly string[], endpoints = this.nodes): Promise<ProgramOutcome> {
    const env = {
      ...(await this.etcdctlVariables()),
      ...etcdctlTimeouts,
      ETCDCTL_ENDPOINTS: endpoints.map(({ clientURL }) => clientURL).join(','),
    };
    return runProgram(this.binaries.etcdctl, args, { env, timeoutMs: 90_000 });
  }

  /** The PID of each node's etcd, as recorded by its agent. */
  etcdPids(): Readonly<Record<string, number | undefined>> {
    return Object.fromEntries(this.nodes.map((node) => [node.name, node.etcdPid()]));
  }

  /** Simulates a power failure on all hosts: sends SIGKILL to every agent, then to every etcd. */
  async killEverything(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.terminateAgent()));
    await Promise.all(this.nodes.flatMap((node) => node.etcdPids()).map(killAndWait));
  }

  /** Cleans up the cluster now instead of at the end of the test file. */
  close(): Promise<void> {
    return closeWorkspace(this.dir);
  }

  private get context() {
    return silentContext(this.stateDir);
  }
}
