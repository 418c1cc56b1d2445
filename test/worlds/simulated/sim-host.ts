/**
 * One simulated host: its disk, service manager, machine and current agent process. Only the disk survives a power cut.
 */
import { agentKeyPrefix, type EtcdConnection } from '@etcd-agent/etcd';
import type { AgentMethods, HealingPause, MemberSpec, RpcParams, RpcResult } from '@etcd-agent/protocol';
import type {
  AgentCore,
  AgentHost,
  HealerDependencies,
  Reconciler,
  RestoreDataDirRequest,
  RpcCallContext,
  StoredIdentity,
} from './agent-core.js';
import type { SimChance } from './chance.js';
import { epochMs, type SimClock } from './clock.js';
import type { SimAdmin } from './etcd-admin.js';
import type { EtcdModel } from './etcd-model.js';
import { restoredDisk } from './etcd-restore.js';
import type { SimNetwork } from './network.js';
import { type OfflineDefragStep, simDatabase } from './sim-database.js';
import { SimDisk } from './sim-disk.js';
import { type CrashOutcome, type FileChange, simFiles } from './sim-files.js';
import type { NodeIdentity } from './sim-identities.js';
import type { SimLog } from './sim-log.js';
import { type MachineState, simMachine } from './sim-machine.js';
import { modelledMethods, realMethods } from './sim-methods.js';
import { type ListeningAgent, simPeers } from './sim-peers.js';
import { SimProcess } from './sim-process.js';
import { type ServiceManagerKind, SimService } from './sim-services.js';
import type { SimSlowDisks } from './sim-slow-disks.js';
import type { SimSnapshot, SimSnapshots } from './sim-snapshots.js';

/**
 * An agent action, reported just before it takes effect. If the agent is killed at that moment, the action does not
 * happen.
 */
export type AgentAction =
  | { readonly kind: 'stopEtcd' | 'startEtcd' | OfflineDefragStep }
  | { readonly kind: 'file'; readonly change: FileChange }
  | {
      readonly kind:
        | 'memberAdd'
        | 'memberRemove'
        | 'memberPromote'
        | 'moveLeader'
        | 'disarm'
        | 'compact'
        | 'defragment'
        | 'deleteKey';
      readonly what: string;
    };

export interface HostEnvironment {
  readonly node: string;
  readonly address: string;
  readonly core: AgentCore;
  readonly clock: SimClock;
  readonly chance: SimChance;
  readonly network: SimNetwork;
  readonly etcd: EtcdModel;
  readonly log: SimLog;
  readonly identity: NodeIdentity;
  /** The etcd version. */
  readonly version: string;
  /** The healing logic, in which a test may have replaced parts. */
  readonly parts: HealerDependencies;
  readonly flavour: ServiceManagerKind;
  readonly slowDisks: SimSlowDisks | undefined;
  readonly listening: (node: string) => ListeningAgent | 'refused' | 'noPower';
  readonly snapshots: SimSnapshots;
  readonly onSpec: (spec: MemberSpec) => void;
  readonly onAction: (node: string, action: AgentAction) => void;
}

interface RunningAgent {
  readonly process: SimProcess;
  readonly host: AgentHost;
  readonly startedAt: Date;
  reconciler: Reconciler | undefined;
  /** The number of operation steps in progress. */
  operating: number;
  /** The number of other operator-requested changes in progress. */
  ordered: number;
}

/** The restart delay of the agent, which is also the minimum boot time of a host. */
const agentRestartMs = 1_000;
const bootMs = 5_000;
const etcdStopMsMax = 90_000;
const packagedEtcd = '/usr/bin/etcd';
const orders: readonly string[] = [
  'etcd.restart',
  'member.remove',
  'node.retire',
] satisfies (keyof AgentMethods)[];
/** The maximum time that etcd's restore tool takes to create a data directory. */
const restoreMsMax = 400;

export class SimHost {
  readonly disk = new SimDisk();
  readonly service: SimService;
  readonly machine: MachineState;
  readonly config: AgentHost['config'];
  readonly paths: AgentHost['paths'];
  readonly identity: StoredIdentity;
  /** The checksums of the snapshots that the agent stores. */
  readonly snapshots = new Set<string>();
  /** The serial numbers in the agent's revocation lists. */
  readonly revoked = { etcd: new Set<string>(), peer: new Set<string>() };
  powered = true;
  /** While set, the agent does not start, as with an invalid agent.yaml. */
  isAgentBroken = false;
  /** How long the agent takes to read the WAL, and to check the database. */
  checkMs = 0;
  /** The outcome of a file change during which the agent dies. If undefined, it is random. */
  crashOutcome: CrashOutcome | undefined;
  freeBytes = () => 20 * 1024 ** 3;
  #isRepairRequested = false;
  #agent: RunningAgent | undefined;
  /** Incremented to invalidate a scheduled agent start. */
  #epoch = 0;

  constructor(readonly outside: HostEnvironment) {
    const { node, address, core, chance, clock, etcd, identity } = outside;
    this.config = core.configSchema.parse({ etcdUser: '', serviceManager: outside.flavour });
    this.paths = core.agentPaths(this.config);
    this.machine = { bootId: chance.uuid(), addresses: [address, '127.0.0.1'], ioPressure: 0 };
    this.service = new SimService({
      node,
      flavour: outside.flavour,
      clock,
      chance: chance.stream('service'),
      disk: this.disk,
      etcd,
      bootId: () => this.machine.bootId,
      version: () => this.packagedEtcdVersion,
      onAgentStop: () => outside.onAction(node, { kind: 'stopEtcd' }),
      onAgentStart: () => outside.onAction(node, { kind: 'startEtcd' }),
    });
    this.identity = {
      cluster: 'sim',
      node,
      agentCa: identity.agentCa,
      certificate: identity.agent.certificate,
      key: identity.agent.key,
      tokenId: chance.uuid(),
    };
    this.disk.makeDirectory('/usr/bin', 0o755);
    this.disk.write(packagedEtcd, new TextEncoder().encode(outside.version), 0o755);
    this.#install();
  }

  get agent(): RunningAgent | undefined {
    return this.#agent;
  }

  get node(): string {
    return this.outside.node;
  }

  /** The version of the distribution's etcd package. */
  get packagedEtcdVersion(): string {
    return new TextDecoder().decode(this.disk.read(packagedEtcd));
  }

  /** Installs another etcd version, as the package manager would. A running etcd keeps its binary. */
  installEtcdVersion(version: string): void {
    this.disk.unlink(packagedEtcd);
    this.disk.write(packagedEtcd, new TextEncoder().encode(version), 0o755);
  }

  /** Returns the state of the agent port. */
  listening(): ListeningAgent | 'refused' | 'noPower' {
    if (!this.powered) return 'noPower';
    const { process, reconciler } = this.#agent ?? {};
    if (process === undefined || process.dead || reconciler === undefined) return 'refused';
    const { healer } = reconciler;
    return {
      process,
      healer,
      peerView: () => this.outside.core.peerView(this.node, healer),
      independence: async () => (await this.handleRequest('peer.independence', {})).memberId,
      logEntry: async (index) => (await this.handleRequest('peer.logEntry', { index })).digest,
    };
  }

  /** Returns the spec stored on disk. */
  spec(): MemberSpec | undefined {
    const entry = this.disk.entry(this.paths.spec);
    return entry?.kind === 'file' ? jsonIn<MemberSpec>(entry.content) : undefined;
  }

  /** Whether the agent has stored a request to replace its member, and has not begun that repair yet. */
  awaitsReplacement(): boolean {
    const entry = this.disk.entry(this.paths.healing);
    return entry?.kind === 'file' && jsonIn<{ order?: object }>(entry.content).order !== undefined;
  }

  /** Returns what the stored state says against starting etcd without an agent, if anything. */
  storedVeto(): string | undefined {
    const spec = this.spec();
    const healing = this.disk.entry(this.paths.healing);
    const fencedBy = healing?.kind === 'file' ? jsonIn<{ fencedBy?: number }>(healing.content).fencedBy : 0;
    if (this.disk.entry(this.paths.repair) !== undefined) return 'in a repair';
    if (spec?.hold !== undefined) return 'in a restore';
    if (spec?.unwanted.includes(this.node)) return 'removed';
    return (fencedBy ?? 0) > (spec?.generation ?? 0) ? 'fenced' : undefined;
  }

  /** When the stored pause ends, in milliseconds since the start of the run; 0 without a pause. */
  pausedUntilMs(): number {
    const entry = this.disk.entry(this.paths.healing);
    const until =
      entry?.kind === 'file' ? jsonIn<{ pause?: HealingPause }>(entry.content).pause?.until : undefined;
    return until === undefined ? 0 : Date.parse(until) - epochMs;
  }

  /** Whether the agent is executing a step of an operation. */
  get isInOperation(): boolean {
    return (this.#agent?.operating ?? 0) > 0;
  }

  /** Whether the agent is executing an operator's request rather than its own decision. */
  get isExecutingRequest(): boolean {
    return (this.#agent?.ordered ?? 0) > 0;
  }

  /** Whether the agent is restarting etcd for an operator who found the member down. */
  get isRepairingOnRequest(): boolean {
    return this.isExecutingRequest && this.#isRepairRequested;
  }

  /** Handles a coordinator call; see sim-methods.ts. */
  async handleRequest<M extends keyof AgentMethods>(
    method: M,
    params: RpcParams<AgentMethods, M>,
  ): Promise<RpcResult<AgentMethods, M>> {
    const agent = this.#agent;
    if (agent?.reconciler === undefined) throw new Error('the agent is not listening yet');
    const model = modelledMethods[method];
    if (model !== undefined) return model(params as never, this) as Promise<RpcResult<AgentMethods, M>>;
    if (!realMethods.has(method)) throw new RangeError(`${method} is missing from sim-methods.ts`);
    const { host, reconciler } = agent;
    // Only the parts of the context that an operation's methods use.
    const context = {
      host,
      reconciler,
      identity: this.identity,
      self: { node: this.node, version: '1.0.0+simulated', startedAt: agent.startedAt },
      caller: { name: 'operator', role: 'coordinator' },
      snapshots: {
        restore: (sha256: string, order: RestoreDataDirRequest) => this.#restore(host, sha256, order),
      },
      outages: { expect: () => {} },
      preflight: { end: async () => {} },
      onSpec: (spec: MemberSpec) => {
        this.outside.onSpec(spec);
        reconciler.healer.wake();
      },
      onFirstStart: () => undefined,
    } as unknown as RpcCallContext;
    const handle = this.outside.core.rpcHandlers[method] as (
      params: RpcParams<AgentMethods, M>,
      context: RpcCallContext,
    ) => Promise<RpcResult<AgentMethods, M>>;
    const counted = method.startsWith('operation.') ? 'operating' : 'ordered';
    const changes = counted === 'operating' || orders.includes(method);
    if (changes) {
      agent[counted] += 1;
      this.#isRepairRequested = method === 'etcd.restart' && 'repair' in (params as object);
    }
    try {
      return await handle(params, context);
    } finally {
      if (changes) agent[counted] -= 1;
    }
  }

  snapshot(sha256: string): SimSnapshot {
    if (!this.snapshots.has(sha256)) throw new Error(`there is no snapshot ${sha256}`);
    return this.outside.snapshots.get(sha256)!;
  }

  /** Stores the agent's identity, and returns the temporary agent process that did so. */
  async enrol(): Promise<AgentHost> {
    const host = this.#hostFor(new SimProcess(`${this.node}/installer`));
    await host.store.prepare();
    await host.store.saveIdentity(this.identity);
    return host;
  }

  /** Applies a spec and starts etcd as a bootstrap does, using a temporary agent process. */
  async bootstrap(spec: MemberSpec): Promise<void> {
    const { core } = this.outside;
    const host = await this.enrol();
    await core.applySpec(host, this.identity, spec);
    await core.startEtcd(host, spec.cluster.bootstrapId, async () => 'plannedRestart' as never);
  }

  /**
   * Reinstalls the host, which is powered off for `forMs`. Afterwards its disk holds only the enrollment files and the
   * spec.
   */
  async reinstall(spec: MemberSpec, forMs: number): Promise<void> {
    this.powerCut(forMs);
    for (const name of ['var', 'etc', 'run']) this.disk.unlink(`/${name}`);
    this.#install();
    const host = await this.enrol();
    await this.outside.core.applySpec(host, this.identity, spec);
    await host.services.disable();
  }

  startAgent(): void {
    if (!this.powered || this.isAgentBroken || this.#agent !== undefined) return;
    const process = new SimProcess(`${this.node}/agent`);
    const host = this.#hostFor(process);
    const startedAt = host.clock.now();
    const agent: RunningAgent = { process, host, startedAt, reconciler: undefined, operating: 0, ordered: 0 };
    this.#agent = agent;
    this.outside.log.add(this.node, 'agent starts');
    void this.#run(agent).catch((error: unknown) => {
      if (process.dead) return;
      this.outside.log.add(this.node, `agent ends: ${(error as Error).stack}`);
      process.kill();
      this.#agent = undefined;
      this.#startAgentLater(agentRestartMs);
    });
  }

  killAgent(forMs: number): void {
    this.#agent?.process.kill();
    this.#agent = undefined;
    this.#startAgentLater(forMs);
  }

  stopAgent(forMs: number): void {
    const process = this.#agent?.process;
    if (process === undefined) return;
    process.stop();
    this.outside.clock.after(forMs, () => process.resume());
  }

  powerCut(forMs: number): void {
    if (!this.powered) return;
    this.powered = false;
    this.#epoch += 1;
    this.#agent?.process.kill();
    this.#agent = undefined;
    this.service.powerCut();
    this.outside.clock.after(forMs, () => this.#boot());
  }

  /**
   * Stops the agent and etcd at the same time, as systemd does, and then stays off for `forMs`.
   * @param clientsMs how long etcd waits for its clients to disconnect
   */
  shutDown(forMs: number, clientsMs: number): void {
    const { clock, chance } = this.outside;
    this.killAgent(forMs + clientsMs + etcdStopMsMax);
    this.service.process?.closeClientPort();
    clock.after(clientsMs, () =>
      this.service.stop(etcdStopMsMax, () =>
        clock.after(chance.between(100, 1_000), () => this.powerCut(forMs)),
      ),
    );
  }

  #boot(): void {
    const { chance, log } = this.outside;
    this.powered = true;
    this.machine.bootId = chance.uuid();
    this.disk.unlink('/run');
    this.disk.makeDirectory('/run', 0o755);
    log.add(this.node, 'host boots');
    this.service.boot();
    this.#startAgentLater(chance.between(agentRestartMs, bootMs));
  }

  #startAgentLater(ms: number): void {
    this.#epoch += 1;
    const epoch = this.#epoch;
    this.outside.clock.after(ms, () => {
      if (epoch === this.#epoch) this.startAgent();
    });
  }

  async #run(agent: RunningAgent): Promise<void> {
    const { core, parts } = this.outside;
    const { host } = agent;
    // As the daemon does before it starts its reconciler.
    await host.store.prepare();
    await host.files.remove(host.paths.firstStartPermit);
    agent.reconciler = await core.startReconciler(host, () => this.identity, parts);
  }

  /** Like the real agent, restores into a temporary directory and renames it when it is complete. */
  async #restore({ files, clock }: AgentHost, sha256: string, order: RestoreDataDirRequest): Promise<void> {
    const snapshot = this.snapshot(sha256).data;
    const part = `${order.dataDir}.part`;
    await files.removeTree(part);
    // Only this directory exists until the restore tool finishes.
    await files.makeDirectory(`${part}/member`, { mode: 0o700 });
    await clock.sleep(this.outside.chance.between(0, restoreMsMax));
    this.disk.unlink(`${part}/member`);
    this.disk.putMember(part, restoredDisk(snapshot, order));
    await files.move(part, order.dataDir);
  }

  #hostFor(process: SimProcess): AgentHost {
    const { node, core, clock, chance, network, etcd, log, listening, onAction, slowDisks } = this.outside;
    const files = simFiles({
      disk: this.disk,
      process,
      clock,
      chance,
      freeBytes: () => this.freeBytes(),
      onChange: (change) => onAction(node, { kind: 'file', change }),
      crashOutcome: () => this.crashOutcome,
      walReadMs: () => this.checkMs,
    });
    const connect = ({ endpoint, deadlineMs }: EtcdConnection) =>
      process.createPromise<SimAdmin>(({ resolve }) =>
        resolve(
          this.#watched(
            process,
            etcd.admin(
              node,
              endpoint,
              deadlineMs,
              (resume) => process.deliver(resume),
              (host, isStatus) => slowDisks?.responseDelayMs(host, isStatus) ?? 0,
            ),
          ),
        ),
      );
    return {
      config: this.config,
      paths: this.paths,
      clock: clock.forProcess(process),
      files,
      accounts: {
        lookupAccount: async () => ({ kind: 'missing' }),
        lookupGroup: async () => ({ kind: 'missing' }),
      },
      services: this.service.open(process),
      store: new core.AgentStore(files, this.paths),
      heal: new core.HealStore(files, this.paths),
      log: log.forAgent(node, process),
      chance: { uuid: () => chance.uuid(), fraction: () => chance.fraction() },
      machine: simMachine(this.machine, this.disk, process),
      peers: simPeers({ node, process, clock, network, listening, hasLatency: slowDisks !== undefined }),
      database: simDatabase({
        disk: this.disk,
        process,
        clock: clock.forProcess(process),
        defragmentMs: () => etcd.defragmentMs(),
        checkMs: () => this.checkMs,
        onStep: (kind) => onAction(node, { kind }),
      }),
      cancelDowngrade: async () => false,
      readApplications: () =>
        process.createPromise(({ resolve }) =>
          resolve({ isAuthEnabled: false, patroni: { clusters: [], problem: null } }),
        ),
      connectMaintenance: connect,
      readLatencyMetrics: async () => slowDisks?.vitals(node),
      largestPrefixes: () =>
        process.createPromise(({ resolve }) => resolve({ prefixes: [], complete: true })),
      installedEtcd: async () => this.packagedEtcdVersion,
      connectEtcd: connect,
    };
  }

  #watched(process: SimProcess, admin: SimAdmin): SimAdmin {
    const { node, onAction } = this.outside;
    const reportAndCall = <T>(action: AgentAction, call: () => Promise<T>): Promise<T> => {
      onAction(node, action);
      return process.dead ? new Promise(() => undefined) : call();
    };
    return {
      ...admin,
      memberAdd: (peerURLs, role) =>
        reportAndCall({ kind: 'memberAdd', what: peerURLs.join() }, () => admin.memberAdd(peerURLs, role)),
      memberRemove: (id) => reportAndCall({ kind: 'memberRemove', what: id }, () => admin.memberRemove(id)),
      memberPromote: (id) =>
        reportAndCall({ kind: 'memberPromote', what: id }, () => admin.memberPromote(id)),
      moveLeader: (to) => reportAndCall({ kind: 'moveLeader', what: to }, () => admin.moveLeader(to)),
      disarm: (alarm) =>
        reportAndCall({ kind: 'disarm', what: `${alarm.type} ${alarm.memberId}` }, () => admin.disarm(alarm)),
      compact: (revision, ms) =>
        reportAndCall({ kind: 'compact', what: revision }, () => admin.compact(revision, ms)),
      defragment: (ms) =>
        reportAndCall({ kind: 'defragment', what: admin.endpoint }, () => admin.defragment(ms)),
      delete: (key) =>
        key.startsWith(agentKeyPrefix)
          ? admin.delete(key)
          : reportAndCall({ kind: 'deleteKey', what: key }, () => admin.delete(key)),
    };
  }

  /** Writes the files that enrollment and certificate issuance leave on a host. */
  #install(): void {
    const { identity } = this.outside;
    const { paths, disk } = this;
    const put = (path: string, text: string) => {
      disk.makeDirectory(path.slice(0, path.lastIndexOf('/')), 0o700);
      disk.write(path, new TextEncoder().encode(text), 0o600);
    };
    disk.makeDirectory('/run', 0o755);
    disk.makeDirectory('/var/lib/etcd', 0o700);
    put(`${paths.keysDir}/etcd-key.pem`, identity.etcd.key);
    put(`${paths.keysDir}/peer-key.pem`, identity.peer.key);
    put(`${paths.certificatesDir}/etcd-root-ca.pem`, identity.etcdCa);
    put(`${paths.certificatesDir}/etcd.pem`, identity.etcd.certificate);
    put(`${paths.certificatesDir}/peer-ca.pem`, identity.peerCa);
    put(`${paths.certificatesDir}/peer.pem`, identity.peer.certificate);
    put(paths.etcdCa, identity.etcdCa);
    put(paths.etcdCert, identity.etcd.certificate);
    put(paths.etcdKey, identity.etcd.key);
    put(paths.peerCa, identity.peerCa);
    put(paths.peerCert, identity.peer.certificate);
    put(paths.peerKey, identity.peer.key);
  }
}

const parsedFiles = new WeakMap<Uint8Array, unknown>();

/** Cached, because file contents are never modified in place. */
function jsonIn<T>(content: Uint8Array): T {
  if (!parsedFiles.has(content)) parsedFiles.set(content, JSON.parse(new TextDecoder().decode(content)));
  return parsedFiles.get(content) as T;
}
