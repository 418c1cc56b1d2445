/**
 * A simulated operator and coordinator that restore a snapshot or undo a restore. The steps and their order mirror the
 * coordinator's run-operation.ts, and the real agent code handles each call. The only state kept between commands is the
 * record, which is persisted before any agent receives it.
 */
import { type EtcdAdmin, type EtcdError, quorum } from '@etcd-agent/etcd';
import type { ClusterOperation, MemberSpec, OperationView } from '@etcd-agent/protocol';
import type { SimChance } from './chance.js';
import type { EtcdSnapshot } from './etcd-disk.js';
import { snapshotOf } from './etcd-restore.js';
import type { LiveChange } from './sim-changes.js';
import type { SimCluster } from './sim-cluster.js';
import { dial, type SimLink } from './sim-link.js';
import { SimProcess } from './sim-process.js';
import { recordOfSpec, restored, type SimRecord, specOfRecord, undone } from './sim-record.js';

export interface RestoreOrder {
  /** Nodes that do not take part. */
  readonly without: readonly string[];
  /** The node whose data is used for the snapshot. The default is the member with the highest revision. */
  readonly from: string | undefined;
}

const coordinatorHost = 'coordinator';
const triesMax = 100;
/** Timeout for started members to become healthy. */
const healthyMsMax = 60_000;
const checkMs = 250;
const adminMs = 1_000;
const command = 'coordinator restore --resume';

type Links = readonly SimLink[];

export class SimCoordinator {
  /** Called before each step of a command: a call, its response or a write of the record. */
  onStep: (what: string) => void = () => undefined;
  /** Called whenever the record is saved. */
  onRecord: (record: SimRecord) => void = () => undefined;
  /** The delay before the operator reruns a failed command. */
  againMs = 5_000;
  #record: SimRecord;
  readonly #before = new Map<string, SimRecord>();
  readonly #takingPart = new Map<string, readonly string[]>();
  readonly #snapshots = new Map<string, EtcdSnapshot>();
  #running: SimProcess | undefined;
  #awayMs = 0;
  #changes = 0;
  /** Settles when all commands started so far have finished. */
  #begun: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly cluster: SimCluster,
    private readonly chance: SimChance,
    spec: MemberSpec,
  ) {
    this.#record = recordOfSpec(spec);
  }

  get record(): SimRecord {
    return this.#record;
  }

  /** The IDs of all operations started so far. */
  get operations(): readonly string[] {
    return [...this.#before.keys()];
  }

  snapshot(sha256: string): EtcdSnapshot | undefined {
    return this.#snapshots.get(sha256);
  }

  /** The snapshot from which the current cluster was restored, or undefined if it started empty. */
  get beginning(): EtcdSnapshot | undefined {
    return this.#snapshots.get(this.#record.token);
  }

  /** Runs `coordinator restore FILE`, then the suggested follow-up command until it succeeds. */
  restore(order: RestoreOrder): Promise<void> {
    const id = this.chance.uuid();
    return this.#first(this.#atWork(id, (process) => this.#restore(process, id, order)));
  }

  /** `coordinator restore undo`. */
  undo(without: readonly string[]): Promise<void> {
    const id = this.chance.uuid();
    return this.#first(this.#atWork(id, (process) => this.#undo(process, id, without)));
  }

  /**
   * Waits for the earlier commands, then runs `coordinator restore --resume`, as they advise, until every agent is
   * updated.
   */
  async resume(): Promise<void> {
    await this.#begun;
    return this.#atWork(undefined, (process) => this.#goOn(process));
  }

  /** Runs a command that changes the running cluster, and retries it until it succeeds. */
  change(change: LiveChange): Promise<void> {
    this.#changes += 1;
    return this.#first(
      this.#atWork(undefined, (process) => this.#change(process, change)).finally(() => {
        this.#changes -= 1;
      }),
    );
  }

  get isChanging(): boolean {
    return this.#changes > 0;
  }

  #first(command: Promise<void>): Promise<void> {
    this.#begun = Promise.allSettled([this.#begun, command]);
    return command;
  }

  /** Sends SIGKILL to the running command. The operator runs the next one `forMs` later. */
  kill(forMs: number): void {
    this.#awayMs = forMs;
    this.#running?.kill();
  }

  async #atWork(id: string | undefined, begin: (process: SimProcess) => Promise<void>): Promise<void> {
    const { clock, log } = this.cluster;
    const person = clock.forProcess(new SimProcess('person'));
    for (let tries = 0; tries < triesMax; tries++) {
      const begun = id !== undefined && this.#before.has(id);
      try {
        await this.#run(begun ? (process) => this.#goOn(process, id) : begin);
        return;
      } catch (error) {
        log.add('operator', `failed: ${(error as Error).message}`);
        if (error instanceof Refused) return;
      }
      await person.sleep(Math.max(this.againMs, this.#awayMs));
      this.#awayMs = 0;
    }
    throw new Error(`gave up after ${triesMax} tries`);
  }

  #run(act: (process: SimProcess) => Promise<void>): Promise<void> {
    if (this.#running !== undefined) return Promise.reject(new Error('another command has the state locked'));
    const process = new SimProcess(`${coordinatorHost}/command`);
    this.#running = process;
    const ended = new Promise<void>((resolve, reject) => {
      process.atEnd(() => reject(new Error('killed')));
      act(process).then(resolve, reject);
    });
    return ended.finally(() => {
      this.#running = undefined;
    });
  }

  async #restore(process: SimProcess, id: string, { without, from }: RestoreOrder): Promise<void> {
    if (this.#record.underWay !== undefined) throw new Error('the previous operation is still in progress');
    const links = await this.#reach(process);
    const nodes = this.cluster.nodes.filter((node) => !without.includes(node));
    const part = partOf(links, nodes);
    const known = [this.#record, ...this.#record.previous].map(({ clusterId }) => clusterId);
    for (const { dataDir, fileSystem } of await each(part, (link) =>
      link.call('operation.look', { operation: id }),
    )) {
      const foreign = dataDir.kind === 'foreign' && !known.includes(dataDir.clusterId ?? '');
      if (foreign || dataDir.kind === 'unknown' || fileSystem === 'other')
        throw new Refused(`${dataDir.kind}, ${fileSystem} file system`);
    }
    const sha256 = this.chance.hex(64);
    const token = this.chance.hex(32);
    const snapshot = this.#saved(from);
    this.#snapshots.set(sha256, snapshot);
    this.#snapshots.set(token, snapshot);
    const operation: Extract<ClusterOperation, { kind: 'restore' }> = {
      kind: 'restore',
      id,
      command,
      nodes,
      snapshot: { sha256, bytes: 1, bumpRevision: 0 },
    };
    this.#begin(id, restored(this.#record, operation, token, this.#nextGeneration(links)));
    await this.#carryOut(process, links);
  }

  async #undo(process: SimProcess, id: string, without: readonly string[]): Promise<void> {
    const { underWay, bootstrapId } = this.#record;
    const of = underWay === undefined ? bootstrapId : underWay.kind === 'undo' ? underWay.of : underWay.id;
    const former = this.#before.get(of);
    if (former === undefined) throw new Refused('there was no restore');
    const links = await this.#reach(process);
    const nodes = this.cluster.nodes.filter((node) => !without.includes(node));
    const views = await each(partOf(links, nodes), (link) => link.call('operation.look', { operation: of }));
    const dataNodes = views.filter(
      ({ quarantine, dataDir, repairOf }) =>
        repairOf !== former.bootstrapId &&
        [quarantine?.clusterId, clusterOf(dataDir)].includes(former.clusterId),
    );
    if (dataNodes.length < quorum(former.members.length))
      throw new Refused(`data of the previous cluster is on ${dataNodes.length} nodes`);
    const operation = { kind: 'undo', id, command, nodes, of } as const;
    this.#begin(id, undone(this.#record, former, operation, this.#nextGeneration(links)));
    await this.#carryOut(process, links);
  }

  /** `id` selects the operation whose nodes must be updated. If it is undefined, all nodes must be. */
  async #goOn(process: SimProcess, id?: string): Promise<void> {
    const links = await this.#reach(process);
    const { underWay } = this.#record;
    if (underWay === undefined) await this.#publish(links);
    else await this.#carryOut(process, links, this.cluster.engine.dispensableNodes(this.#record));
    const nodes = underWay?.nodes ?? (id === undefined ? this.cluster.nodes : this.#takingPart.get(id)!);
    partOf(links, nodes);
  }

  /** `dispensable`: how many participating nodes may be unreachable or unhealthy. */
  async #carryOut(process: SimProcess, links: Links, dispensable = 0): Promise<void> {
    const operation = this.#record.underWay!;
    const id = { operation: operation.id };
    const part = partOf(links, operation.nodes, dispensable);
    await this.#publish(part);
    let dataNodes = part;
    if (operation.kind === 'restore') {
      await each(part, (link) => link.call('operation.stage', id));
      await each(part, (link) => link.call('operation.quarantine', id));
      await each(part, (link) => link.call('operation.place', id));
    } else {
      const put = await each(part, async (link) => {
        await link.call('operation.putBack', id);
        const { dataDir } = await link.call('operation.look', { operation: operation.of });
        return dataDir.kind === 'ours' && dataDir.wal.kind === 'present' ? [link] : [];
      });
      dataNodes = put.flat();
    }
    await each(dataNodes, (link) => link.call('operation.start', id));
    await this.#untilHealthy(
      process,
      dataNodes.map(({ node }) => node),
      dispensable - (operation.nodes.length - part.length),
    );
    this.#keep({ ...this.#record, generation: this.#record.generation + 1, underWay: undefined });
    await this.#publish(links);
  }

  async #change(process: SimProcess, change: LiveChange): Promise<void> {
    const { cluster } = this;
    await change({
      cluster,
      engine: cluster.engine,
      clock: cluster.clock.forProcess(process),
      record: () => this.#record,
      admin: (endpoint) => this.#adminAt(process, endpoint),
      publish: async (changed) => {
        const record = { ...this.#record, ...changed };
        if (JSON.stringify(record) !== JSON.stringify(this.#record))
          this.#keep({ ...record, generation: this.#record.generation + 1 });
        const links = await this.#reach(process);
        partOf(links, cluster.nodes);
        await this.#publish(links);
        return links;
      },
    });
  }

  async #publish(links: Links): Promise<void> {
    const { generation } = this.#record;
    if (links.some((link) => link.generation > generation))
      throw new Error('an agent knows a newer generation');
    await each(
      links.filter((link) => link.generation < generation),
      (link) => link.call('spec.apply', { spec: this.cluster.specs.get(link.node)! }),
    );
  }

  async #untilHealthy(process: SimProcess, nodes: readonly string[], unhealthyMax: number): Promise<void> {
    const clock = this.cluster.clock.forProcess(process);
    const endMs = clock.monotonicMs() + healthyMsMax;
    for (;;) {
      const why = await this.#complaint(process, nodes, clock.monotonicMs() > endMs, unhealthyMax);
      if (why === undefined) return;
      if (clock.monotonicMs() > endMs) throw new Error(`not healthy: ${why}`);
      await clock.sleep(checkMs);
    }
  }

  /**
   * Verifies that a write succeeds through every member, that the members match the record, and that all have the same
   * keys. After an undo, a serving quorum is enough once the timeout has passed, because failing members are no worse
   * off than before.
   */
  async #complaint(
    process: SimProcess,
    nodes: readonly string[],
    isTimedOut: boolean,
    unhealthyMax: number,
  ): Promise<string | undefined> {
    const { clusterId, members, underWay } = this.#record;
    const all = nodes.map((node) => this.#admin(process, node));
    try {
      const written = await Promise.allSettled(
        all.map((admin, at) => admin.put(`verified/${nodes[at]}`, 'yes')),
      );
      const admins = all.filter((_, at) => written[at]!.status === 'fulfilled' || isAlarm(written[at]!));
      if (underWay?.kind === 'restore' && (await this.#dropFormerAlarms(admins[0] ?? all[0]!)))
        return 'alarms of the previous cluster';
      const isTolerated = isTimedOut && all.length - admins.length <= unhealthyMax;
      for (const outcome of written) {
        if (outcome.status === 'fulfilled' || isAlarm(outcome)) continue;
        const error = outcome.reason as EtcdError;
        const isLeft = underWay?.kind === 'undo' && admins.length > 0 && (isTimedOut || !error.retryable);
        if (!isLeft && !isTolerated) return error.message;
      }
      const statuses = await Promise.all(admins.map((admin) => admin.status()));
      const other = statuses.find((status) => status.clusterId !== clusterId);
      if (other !== undefined) return `${other.memberId} belongs to cluster ${other.clusterId}`;
      if (underWay?.kind !== 'restore') return undefined;
      const list = await admins[0]!.memberList({ linearizable: true });
      const expected = members
        .filter(({ name }) => underWay.nodes.includes(name))
        .map(({ memberId }) => memberId);
      const found = list.map(({ id }) => id as string);
      if ([...found].sort().join() !== [...expected].sort().join()) return `members ${found.join()}`;
      const revision = Math.min(...statuses.map((status) => Number(status.revision)));
      const hashes = await Promise.all(admins.map((admin) => admin.hashKV(String(revision))));
      return new Set(hashes.map(({ hash }) => hash)).size === 1 ? undefined : 'their keys differ';
    } catch (error) {
      return (error as Error).message;
    } finally {
      for (const admin of all) admin.close();
    }
  }

  /** Disarms the alarms of members that are not in the restored cluster. Returns whether there were any. */
  async #dropFormerAlarms(admin: EtcdAdmin): Promise<boolean> {
    const ids = this.#record.members.map(({ memberId }) => memberId);
    const former = (await admin.alarms()).filter(({ memberId }) => !ids.includes(memberId));
    for (const alarm of former) await admin.disarm(alarm);
    return former.length > 0;
  }

  #admin(process: SimProcess, node: string) {
    return this.#adminAt(process, this.cluster.specs.get(node)!.etcd.advertiseClientURLs[0]!);
  }

  #adminAt(process: SimProcess, endpoint: string) {
    return this.cluster.etcd.admin(coordinatorHost, endpoint, adminMs, (resume) => process.deliver(resume));
  }

  /** Returns links to all agents that respond. */
  async #reach(process: SimProcess): Promise<Links> {
    const { cluster } = this;
    const made = await Promise.allSettled(
      cluster.nodes.map((node) => dial(cluster, process, coordinatorHost, node, (what) => this.onStep(what))),
    );
    return made.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : []));
  }

  #saved(from: string | undefined): EtcdSnapshot {
    const { etcd, dataDir, nodes } = this.cluster;
    const disks = nodes.flatMap((node) => {
      const disk = this.cluster.host(node).disk.member(dataDir);
      const runs = etcd.running().some((each) => each.node === node && each.ready && each.disk === disk);
      return disk !== undefined && (from === undefined ? runs : from === node) ? [disk] : [];
    });
    const furthest = disks.sort((a, b) => b.applied.revision - a.applied.revision)[0];
    if (furthest === undefined) throw new Error('no member can provide a snapshot');
    return snapshotOf(furthest);
  }

  #nextGeneration(links: Links): number {
    return Math.max(this.#record.generation, ...links.map(({ generation }) => generation)) + 1;
  }

  #begin(id: string, record: SimRecord): void {
    this.onStep(`record of ${record.underWay!.kind}`);
    this.#before.set(id, this.#record);
    this.#takingPart.set(id, record.underWay!.nodes);
    this.#keep(record);
  }

  #keep(record: SimRecord): void {
    const { specs, log } = this.cluster;
    this.#record = record;
    const [some] = specs.values();
    const names = record.members.map(({ name }) => name);
    for (const name of names) specs.set(name, specOfRecord(some!, name, record));
    for (const node of specs.keys()) if (!names.includes(node)) specs.delete(node);
    const { generation, clusterId, underWay } = record;
    log.add(
      'operator',
      `generation ${generation}: cluster ${clusterId}, ${underWay?.kind ?? 'nothing'} under way`,
    );
    this.onRecord(record);
  }
}

function isAlarm(outcome: PromiseSettledResult<unknown>): boolean {
  return outcome.status === 'rejected' && (outcome.reason as EtcdError).kind === 'alarmed';
}

/** Nothing was changed, and a retry would not help. */
class Refused extends Error {}

function partOf(links: Links, nodes: readonly string[], missingMax = 0): Links {
  const part = links.filter(({ node }) => nodes.includes(node));
  if (part.length + missingMax >= nodes.length) return part;
  const missing = nodes.filter((node) => !part.some((link) => link.node === node));
  throw new Error(`not reached: ${missing.join(', ')}`);
}

/** Runs `act` on all links in parallel. Waits for all of them even if one fails. */
async function each<T>(links: Links, act: (link: SimLink) => Promise<T>): Promise<T[]> {
  const ended = await Promise.allSettled(links.map((link) => act(link)));
  return ended.map((outcome) => {
    if (outcome.status === 'rejected') throw outcome.reason;
    return outcome.value;
  });
}

function clusterOf(dataDir: OperationView['dataDir']): string | undefined {
  if (dataDir.kind === 'foreign') return dataDir.clusterId;
  return dataDir.kind === 'ours' && dataDir.wal.kind === 'present' ? dataDir.wal.clusterId : undefined;
}
