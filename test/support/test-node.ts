/** One host of a test cluster: its directory, its agent process, and the etcd process that the agent starts. */

import { spawn } from 'node:child_process';
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { loadAgentCore } from '@etcd-agent/agent';
import { acceptsConnections, linuxFiles } from '@etcd-agent/platform';
import { ForeignFiles } from './foreign-files.js';
import { isRunning, kill, killAndWait, pidsWithDataDir } from './process-table.js';
import { type ProgramOutcome, programPaths, type RunOptions, runProgram } from './programs.js';
import { waitFor } from './wait.js';
import { WorkingFiles } from './working-files.js';

export interface NodePorts {
  readonly agent: number;
  readonly client: number;
  readonly peer: number;
}

export class TestNode {
  readonly dir: string;
  readonly stateDir: string;
  readonly runDir: string;
  readonly dataDir: string;
  readonly confDir: string;
  readonly configFile: string;
  readonly logFile: string;
  /** Replaced to run the agent of an earlier release, or the launcher of a package. */
  agentProgram: string = programPaths.agent;
  /** Overrides packages/protocol/src/timers.ts from the agent's next start. */
  timers = 'alarmPollMs=5000';
  readonly foreignFiles = new ForeignFiles();
  readonly workingFiles = new WorkingFiles();
  private agent: number | undefined;
  private listensOn = '';

  constructor(
    parent: string,
    readonly name: string,
    readonly ports: NodePorts,
    /** The etcd binary that the agent is configured with. */
    readonly etcd: string,
    public address = '127.0.0.1',
  ) {
    this.dir = join(parent, name);
    this.stateDir = join(this.dir, 'agent');
    this.runDir = join(this.dir, 'run');
    this.dataDir = join(this.dir, 'data');
    this.confDir = join(this.dir, 'etc');
    this.configFile = join(this.dir, 'agent.yaml');
    this.logFile = join(this.dir, 'agent.log');
    mkdirSync(this.dir, { recursive: true, mode: 0o700 });
    this.configure({});
  }

  get clientURL(): string {
    return `https://${this.host}:${this.ports.client}`;
  }

  peerScheme: 'http' | 'https' = 'https';

  get peerURL(): string {
    return `${this.peerScheme}://${this.host}:${this.ports.peer}`;
  }

  /** The address as written before a port, with brackets for IPv6. */
  private get host(): string {
    return this.address.includes(':') ? `[${this.address}]` : this.address;
  }

  /** Writes agent.yaml; `change` overrides single settings. */
  configure(change: Readonly<Record<string, string>>): void {
    const settings = {
      listen: `"${this.host}:${this.ports.agent}"`,
      stateDir: this.stateDir,
      runDir: this.runDir,
      serviceManager: 'process',
      etcdBinary: this.etcd,
      etcdConfigDir: this.confDir,
      etcdUser: '""',
      logLevel: 'debug',
      ...change,
    };
    const host = /^"?(127\.[\d.]+):/.exec(settings.listen)?.[1];
    // Never dial outside this machine, even if a test configures another listen address.
    this.listensOn = host ?? this.address;
    const lines = Object.entries(settings).map(([key, value]) => `${key}: ${value}`);
    writeFileSync(this.configFile, `${lines.join('\n')}\n`);
  }

  plantForeignFiles(): void {
    if (this.agentProgram === programPaths.agent)
      this.foreignFiles.plantAroundMember(this.stateDir, this.confDir);
  }

  async installJoinToken(text: string): Promise<void> {
    const { configSchema, agentPaths, AgentStore } = await loadAgentCore();
    const { stateDir, runDir } = this;
    const store = new AgentStore(linuxFiles, agentPaths(configSchema.parse({ stateDir, runDir })));
    await store.prepare();
    await store.saveJoinToken(text);
  }

  /** Starts the agent and returns when it listens. `env` is added to its environment. */
  async startAgent(env: Readonly<Record<string, string>> = {}): Promise<number> {
    if (this.agent !== undefined && isRunning(this.agent))
      throw new Error(`the agent of ${this.name} is already running`);
    if (this.agentProgram !== programPaths.agent) {
      this.foreignFiles.forget();
      this.workingFiles.excuse(Number.POSITIVE_INFINITY);
    }
    // A restarted agent no longer knows which command owns a copy.
    this.workingFiles.excuse();
    const log = openSync(this.logFile, 'a', 0o600);
    try {
      const [command, ...first] = this.agentProgram.endsWith('.js')
        ? [process.execPath, this.agentProgram]
        : [this.agentProgram];
      const child = spawn(command, [...first, 'run', '--config', this.configFile], {
        stdio: ['ignore', log, log],
        env: { PATH: process.env.PATH, HOME: this.dir, ETCD_AGENT_TEST_TIMERS: this.timers, ...env },
      });
      child.unref();
      child.once('exit', (code, signal) => this.reportDeath(code, signal));
      this.agent = child.pid!;
    } finally {
      closeSync(log);
    }
    const pid = this.agent;
    await waitFor(
      `the agent of ${this.name} to listen`,
      async () => {
        if (!isRunning(pid)) throw new Error(`the agent of ${this.name} exited:\n${this.agentLog()}`);
        return acceptsConnections(this.listensOn, this.ports.agent, 1_000);
      },
      120_000,
    );
    return pid;
  }

  /** Tests stop agents with signals. Any other exit would otherwise show only as a timeout, after its log has been deleted. */
  private reportDeath(code: number | null, signal: NodeJS.Signals | null): void {
    if (code === 0 || signal === 'SIGKILL' || signal === 'SIGTERM') return;
    const log = this.agentLog().split('\n').slice(-50).join('\n');
    process.stderr.write(`the agent of ${this.name} died with ${signal ?? `exit code ${code}`}:\n${log}\n`);
  }

  /** Throws if the agent was never started. */
  get agentPid(): number {
    if (this.agent === undefined) throw new Error(`the agent of ${this.name} was never started`);
    return this.agent;
  }

  get agentIsRunning(): boolean {
    return this.agent !== undefined && isRunning(this.agent);
  }

  /** Defaults to SIGKILL, which gives the agent no chance to clean up, as in a power failure. etcd keeps running. */
  async terminateAgent(signal: NodeJS.Signals = 'SIGKILL'): Promise<void> {
    if (this.agent === undefined) return;
    kill(this.agent, signal);
    const pid = this.agent;
    await waitFor(`the agent of ${this.name} to exit`, () => !isRunning(pid), 20_000, 5);
  }

  pauseAgent(): void {
    kill(this.agentPid, 'SIGSTOP');
  }

  resumeAgent(): void {
    kill(this.agentPid, 'SIGCONT');
  }

  /** Runs another agent subcommand, such as `enrol` or `status`. */
  agentCommand(args: readonly string[], options: RunOptions = {}): Promise<ProgramOutcome> {
    return runProgram(this.agentProgram, ['--config', this.configFile, ...args], options);
  }

  /** The PID of the etcd that the agent recorded, if that process is running. */
  etcdPid(): number | undefined {
    if (!existsSync(join(this.stateDir, 'process.json'))) return undefined;
    const { child } = JSON.parse(readFileSync(join(this.stateDir, 'process.json'), 'utf8')) as {
      child: { kind: string; identity?: { pid: number } };
    };
    const pid = child.identity?.pid;
    return pid !== undefined && isRunning(pid) ? pid : undefined;
  }

  /** The PIDs of all etcd processes that use this node's data directory, including unrecorded ones. */
  etcdPids(): number[] {
    return pidsWithDataDir(this.dataDir);
  }

  async killEtcd(): Promise<void> {
    const pid = this.etcdPid();
    if (pid === undefined) throw new Error(`etcd is not running on ${this.name}`);
    await killAndWait(pid);
  }

  agentLog(): string {
    return existsSync(this.logFile) ? readFileSync(this.logFile, 'utf8') : '';
  }

  /** Reads a file under the node's directory. Returns undefined if it is missing. */
  read(...path: string[]): string | undefined {
    const file = join(this.dir, ...path);
    return existsSync(file) ? readFileSync(file, 'utf8') : undefined;
  }

  /** Reads a setting from etcd.conf, such as `ETCD_INITIAL_CLUSTER_STATE`. */
  confValue(name: string): string | undefined {
    return new RegExp(`^${name}="?([^"\\n]*)"?$`, 'm').exec(this.read('etc', 'etcd.conf') ?? '')?.[1];
  }
}
