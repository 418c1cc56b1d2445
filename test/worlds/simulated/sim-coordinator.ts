/** The coordinator's host. It stores the state directory, and runs the real command handlers in killable processes. */
import { dirname } from 'node:path';
import { silentContext } from '@etcd-agent/coordinator';
import type { MemberSpec } from '@etcd-agent/protocol';
import type { SimChance } from './chance.js';
import { epochMs } from './clock.js';
import type { ClusterRecord } from './coordinator-core.js';
import { coordinatorDisk } from './coordinator-disk.js';
import {
  type RequestsInFlight,
  type RunningCommand,
  restoreRealPorts,
  simulatePorts,
} from './coordinator-ports.js';
import type { SimCluster } from './sim-cluster.js';
import { SimDisk } from './sim-disk.js';
import { SimProcess } from './sim-process.js';

export type CoordinatorCommand = (
  context: ReturnType<typeof silentContext>,
) => Promise<{ readonly exit?: string }>;

export const stateDir = '/simulated/state';
const recordFile = `${stateDir}/bootstrap.json`;
const createdAt = new Date(epochMs).toISOString();

export class SimCoordinator {
  /** Called after each step of a command: a request, its response or a change to the state directory. */
  onStep: (what: string) => void = () => undefined;
  /** Called whenever a command has saved the record. */
  onRecord: (record: ClusterRecord) => void = () => undefined;
  /** Every restore and undo so far by ID, with the record that preceded it. */
  readonly operations = new Map<string, ClusterRecord>();
  /** The number of commands that have been started. */
  runs = 0;
  readonly #disk = new SimDisk();
  readonly #connections: RunningCommand['connections'] = new Set();
  #record: ClusterRecord;
  #running: SimProcess | undefined;

  constructor(
    private readonly cluster: SimCluster,
    private readonly chance: SimChance,
    spec: MemberSpec,
  ) {
    this.#record = bootstrappedRecord(spec);
    this.write(recordFile, JSON.stringify(this.#record));
    for (const [name, text] of Object.entries(cluster.pki.stateFiles))
      this.write(`${stateDir}/${name}`, text);
  }

  get record(): ClusterRecord {
    return this.#record;
  }

  get isBusy(): boolean {
    return this.#running !== undefined;
  }

  write(path: string, content: string | Uint8Array): void {
    this.#disk.makeDirectory(dirname(path), 0o700);
    this.#disk.write(path, Buffer.from(content), 0o600);
  }

  /** Stores the result of an enrollment, which is not simulated. */
  enrol(name: string): void {
    const { certificate, sha256 } = this.cluster.pki.nodes.get(name)!.agent;
    const node = { name, certificate, certificateSha256: sha256, enrolledAt: createdAt };
    this.write(`${stateDir}/nodes/${name}.json`, JSON.stringify(node));
  }

  /** Sends SIGKILL to the running command. */
  kill(): void {
    this.#running?.kill();
  }

  /** Resets all connections between the running command and the agents. */
  resetConnections(requests: RequestsInFlight): void {
    for (const reset of [...this.#connections]) reset(requests);
  }

  /** Returns the name of the exit status. Rejects if the command throws or is killed. */
  async run(name: string, command: CoordinatorCommand): Promise<string> {
    if (this.isBusy) throw new Error('another command has the state locked');
    const { cluster, chance } = this;
    const process = new SimProcess(`coordinator ${name}`);
    const running = {
      cluster,
      process,
      chance,
      connections: this.#connections,
      onStep: (what: string) => this.#step(what),
    };
    this.#running = process;
    this.runs += 1;
    cluster.log.add('operator', process.name);
    simulatePorts(running, coordinatorDisk(running, this.#disk));
    try {
      const killed = new Promise<never>((_, reject) => process.onExit(() => reject(new Error('killed'))));
      const { exit = 'ok' } = await Promise.race([killed, command(silentContext(stateDir))]);
      return exit;
    } finally {
      process.kill();
      // The command's pending microtasks must finish on its own ports.
      await new Promise<void>((resolve) => cluster.clock.after(0, resolve));
      restoreRealPorts();
      this.#connections.clear();
      this.#running = undefined;
    }
  }

  #step(what: string): void {
    if (what === 'write bootstrap.json') this.#readRecord();
    this.onStep(what);
  }

  #readRecord(): void {
    const { specs, log, options } = this.cluster;
    let record: ClusterRecord = JSON.parse(new TextDecoder().decode(this.#disk.read(recordFile)));
    if (options.editRecord !== undefined) {
      record = options.editRecord(record);
      this.write(recordFile, JSON.stringify(record));
    }
    const { generation, clusterId, underWay, members } = record;
    if (underWay !== undefined && !this.operations.has(underWay.id))
      this.operations.set(underWay.id, this.#record);
    this.#record = record;
    for (const node of specs.keys()) if (!members.some(({ name }) => name === node)) specs.delete(node);
    log.add(
      'operator',
      `generation ${generation}: cluster ${clusterId}, ${underWay?.kind ?? 'nothing'} under way`,
    );
    this.onRecord(record);
  }
}

function bootstrappedRecord({ generation, cluster, initialCluster, etcd }: MemberSpec): ClusterRecord {
  const { bootstrapId, token, clusterId } = cluster;
  return {
    bootstrapId,
    token,
    clusterId,
    members: initialCluster,
    etcdVersion: etcd.version,
    generation,
    // The simulator builds the initial specs itself, so the first command sends new ones.
    specsSha256: '0'.repeat(64),
    unwanted: [],
    replaces: [],
    previous: [],
    recordedAt: createdAt,
    completedAt: createdAt,
  };
}
