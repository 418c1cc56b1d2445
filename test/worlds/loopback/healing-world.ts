/**
 * A bootstrapped cluster of real agents and etcd members for healing tests. It selects the nodes to break, waits for
 * recovery and checks invariants throughout. The faults are in faults.ts.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { connectEtcd, type EtcdAdmin, EtcdError, type Member, type MemberStatus } from '@etcd-agent/etcd';
import { expect } from 'vitest';
import {
  describeOutcome,
  type EtcdVersion,
  sleep,
  type TestCluster,
  type TestNode,
  testCluster,
  waitFor,
} from '../../support/index.js';
import {
  eventLines,
  hasVote,
  latestEventSequence,
  listQuarantinedDirs,
  readPastRepairs,
  readRepairJournal,
} from './agent-record.js';
import { expectNoRejections, quorumLossesDuring } from './availability.js';
import { etcdCredentials, etcdctl } from './etcd-access.js';
import { StreamClient } from './stream-client.js';
import { BackgroundWriter, type WriteResults } from './writer.js';

/** Short delays keep the tests fast. `hold: 0s` allows repeated repairs of one node. */
const fastHealing: Readonly<Record<string, string>> = {
  watch: '500ms',
  evidence: '500ms',
  hang: '3s',
  hangUptime: '3s',
  stopped: '3s',
  removed: '3s',
  orphan: '4s',
  replace: '3s',
  hold: '0s',
};

/** Polling intervals for the member lists and for cluster health. Each poll takes CPU from the cluster. */
const memberPollMs = 200;
const healthPollMs = 250;
/** A command that queries an unreachable agent takes several seconds. */
const explainedMsMax = 60_000;

export interface HealingWorldOptions {
  readonly name?: string;
  readonly version?: EtcdVersion;
  readonly nodes?: number;
  /** Overrides `fastHealing` in the topology's `healing:` section. */
  readonly healing?: Readonly<Record<string, string>>;
  /** Modifies the nodes and the topology before the cluster is initialized. */
  readonly arrange?: (cluster: TestCluster) => void;
  /** The number of nodes to bootstrap. The remaining nodes have no agent yet. */
  readonly initialNodes?: number;
}

export interface FaultRoundOptions {
  /**
   * Nodes whose repair the round waits for. Without any, it waits only for a healthy cluster, which returns immediately
   * if the fault has had no visible effect yet.
   */
  readonly repaired?: readonly TestNode[];
  /** Timeout for a stuck test, not a performance requirement. */
  readonly withinMs?: number;
  /** The nodes of the cluster after the round, if the round adds or removes any. */
  readonly of?: readonly TestNode[];
}

export interface FaultRoundResult {
  readonly written: WriteResults;
  /** The events that each agent has recorded since the fault, by node name. */
  readonly events: Readonly<Record<string, readonly string[]>>;
}

export class HealingWorld {
  private rounds = 0;

  private constructor(
    readonly cluster: TestCluster,
    private readonly admins: ReadonlyMap<string, EtcdAdmin>,
  ) {}

  static async start(options: HealingWorldOptions = {}): Promise<HealingWorld> {
    const { version, nodes, healing, name } = options;
    const policy = Object.entries({ ...fastHealing, ...healing }).map(([key, value]) => `${key}: ${value}`);
    const cluster = await testCluster({
      ...(version === undefined ? {} : { version }),
      ...(nodes === undefined ? {} : { nodes }),
      ...(name === undefined ? {} : { name }),
      healing: `{ ${policy.join(', ')} }`,
    });
    options.arrange?.(cluster);
    await cluster.prepare(options.initialNodes);
    const outcome = await cluster.bootstrap();
    expect(outcome.code, describeOutcome(outcome)).toBe(0);
    const credentials = await etcdCredentials(cluster);
    const admins = new Map<string, EtcdAdmin>();
    for (const { name, clientURL } of cluster.nodes)
      admins.set(name, await connectEtcd({ endpoint: clientURL, ...credentials, deadlineMs: 2_000 }));
    return new HealingWorld(cluster, admins);
  }

  get nodes(): readonly TestNode[] {
    return this.cluster.nodes;
  }

  /** A persistent client that connects only to this node's etcd. */
  admin(node: TestNode): EtcdAdmin {
    return this.admins.get(node.name)!;
  }

  /** The member's own status, or undefined if it does not respond. */
  async status(node: TestNode): Promise<MemberStatus | undefined> {
    return ignoreEtcdError(this.admin(node).status());
  }

  /** Waits for a leader and returns its node. */
  leader(): Promise<TestNode> {
    return waitFor('a leader', async () => {
      for (const node of this.nodes) {
        const status = await this.status(node);
        if (status !== undefined && status.leader === status.memberId) return node;
      }
      return undefined;
    });
  }

  /** Transfers leadership to this node, unless it is already the leader. */
  async makeLeader(node: TestNode): Promise<void> {
    const id = await this.memberId(node);
    await this.withEventsOnFailure(
      waitFor(`${node.name} to become the leader`, async () => {
        const leader = await this.leader();
        if (leader === node) return true;
        await ignoreEtcdError(this.admin(leader).moveLeader(id as never));
        return false;
      }),
    );
  }

  async followers(): Promise<TestNode[]> {
    const leader = await this.leader();
    return this.nodes.filter((node) => node !== leader);
  }

  memberId(node: TestNode): Promise<string> {
    return waitFor(`a response from ${node.name}`, async () => (await this.status(node))?.memberId);
  }

  /** A linearizable member list from the first of these nodes that returns one. */
  async list(nodes = this.nodes): Promise<readonly Member[] | undefined> {
    for (const node of nodes) {
      const listed = await ignoreEtcdError(this.admin(node).memberList({ linearizable: true }));
      if (listed !== undefined) return listed;
    }
    return undefined;
  }

  /**
   * Returns undefined if every node is exactly one started, healthy voter with no repair in progress. Otherwise returns
   * the reason.
   */
  async whyUnhealthy(nodes = this.nodes): Promise<string | undefined> {
    const observations = await Promise.all(
      nodes.map(async (node) => ({
        node,
        status: await this.status(node),
        list: await this.list([node]),
      })),
    );
    for (const { node, status, list } of observations) {
      if (status === undefined || list === undefined)
        return `${node.name} serves no linearizable list: ${await this.describeFailure(node)}`;
      const text = list.map(({ id, role, started }) => `${id} ${role} ${started}`).join(', ');
      if (list.length !== nodes.length) return `${node.name} lists ${list.length} members: ${text}`;
      if (list.some(({ role, started }) => role !== 'voter' || !started)) return `not all voters: ${text}`;
      const own = list.find(({ id }) => id === status.memberId);
      if (own === undefined || own.peerURLs.join() !== node.peerURL)
        return `${node.name} runs as ${status.memberId}, which is not its entry: ${text}`;
      const journal = readRepairJournal(node);
      if (journal !== undefined) return `a repair of ${node.name} is in progress: ${JSON.stringify(journal)}`;
      if (existsSync(join(node.runDir, 'may-start-empty')))
        return `${node.name} still has a first-start permit`;
    }
    // etcd can start serving just before its agent records the process.
    for (const node of nodes) {
      const pids = node.etcdPids();
      const recorded = node.etcdPid();
      if (pids.length !== 1 || pids[0] !== recorded)
        return `${node.name} runs etcd PIDs ${pids}, but its agent recorded ${recorded}`;
    }
    return undefined;
  }

  private async describeFailure(node: TestNode): Promise<string> {
    const failure = await this.admin(node)
      .memberList({ linearizable: true })
      .then(
        () => 'a retry succeeded',
        (error: Error) => error.message,
      );
    return `${failure}; etcd ${node.etcdPids().join()}, agent ${node.agentIsRunning ? 'running' : 'not running'}`;
  }

  /** On timeout, reports the last reason why the cluster was unhealthy. */
  async waitUntilHealthy(timeoutMs: number, nodes = this.nodes): Promise<void> {
    let why: string | undefined = 'not checked yet';
    try {
      await waitFor(
        'a healthy cluster',
        async () => {
          why = await this.whyUnhealthy(nodes);
          return why === undefined;
        },
        timeoutMs,
        healthPollMs,
      );
    } catch (error) {
      throw new Error(`${(error as Error).message}: ${why}\n${this.recentEvents()}`);
    }
  }

  /** Waits until every member can help to outvote another. A repaired member cannot until all members have matched. */
  async waitForVotes(): Promise<void> {
    for (const node of this.nodes) {
      const id = await this.memberId(node);
      await this.withEventsOnFailure(
        waitFor(`${node.name} to have a vote`, () => hasVote(node, id), 180_000, healthPollMs),
      );
    }
  }

  /** Waits until `explain` prints `what`. Events are unsuitable: the agent does not repeat one from the last minute. */
  async waitForExplanation(node: TestNode, what: string): Promise<void> {
    let last = '';
    const explanation = waitFor(
      `${node.name} to explain that ${what}`,
      async () => {
        ({ stdout: last } = await this.cluster.coordinator(['explain', node.name]));
        return last.includes(what);
      },
      explainedMsMax,
    );
    await this.withEventsOnFailure(
      explanation.catch((error: Error) => {
        throw new Error(`${error.message}; last: ${last}`);
      }),
    );
  }

  /** The latest events of every agent, for failure messages. */
  recentEvents(): string {
    return this.nodes.map((node) => `--- ${node.name}\n${eventLines(node).slice(-25).join('\n')}`).join('\n');
  }

  /** Appends the agents' latest events to the error if `awaited` rejects. */
  async withEventsOnFailure<T>(awaited: Promise<T>): Promise<T> {
    try {
      return await awaited;
    } catch (error) {
      throw new Error(`${(error as Error).message}\n${this.recentEvents()}`);
    }
  }

  /**
   * Injects `fault` while a client writes, and waits until the cluster is healthy again. Throughout, at most one member
   * may be unstarted or a learner, and no node may have two member entries. Afterwards, every acknowledged write is
   * read back from the cluster and from each member's local store.
   */
  async round(
    fault: (writer: BackgroundWriter) => Promise<void>,
    roundOptions: FaultRoundOptions = {},
  ): Promise<FaultRoundResult> {
    const { repaired = [], withinMs = 60_000, of = this.nodes } = roundOptions;
    this.rounds += 1;
    const writer = await BackgroundWriter.start(this.cluster, `round-${this.rounds}/`);
    await writer.waitForWrites(this.nodes.length + 1);
    const marks = new Map(this.nodes.map((node) => [node, latestEventSequence(node)]));
    const repairs = new Map(this.nodes.map((node) => [node, readPastRepairs(node).length]));
    const watch = watchMembers(this);
    try {
      await fault(writer);
      for (const node of repaired)
        await this.withEventsOnFailure(
          waitFor(
            `the repair of ${node.name} to finish`,
            () => readPastRepairs(node).length > repairs.get(node)!,
            withinMs,
            100,
          ),
        );
      await this.waitUntilHealthy(withinMs, of);
      await writer.waitForWrites(2 * this.nodes.length + 1);
      const written = await writer.stop();
      expect(watch.stop(), 'member list violations during the round').toEqual([]);
      await this.expectWritesKept(written, of);
      const events = Object.fromEntries(
        this.nodes.map((node) => [node.name, eventLines(node, marks.get(node))]),
      );
      return { written, events };
    } finally {
      watch.stop();
      await writer.stop();
    }
  }

  /**
   * A round in which a quorum stays in service, no member rejects the client, no lease expires and a watch misses no write.
   * Elections are allowed.
   */
  async roundWithoutOutage(
    change: (writer: BackgroundWriter) => Promise<void>,
    roundOptions: FaultRoundOptions = {},
  ): Promise<FaultRoundResult> {
    let streams: StreamClient | undefined;
    try {
      const round = await this.round(async (writer) => {
        streams = await StreamClient.start(this.cluster, writer);
        await this.expectQuorumDuring(() => change(writer));
      }, roundOptions);
      expectNoRejections(round.written);
      expect((await streams!.stop()).problems, `clients noticed the change\n${this.recentEvents()}`).toEqual(
        [],
      );
      return round;
    } finally {
      await streams?.close();
    }
  }

  async expectQuorumDuring(change: () => Promise<void>): Promise<void> {
    const losses = await quorumLossesDuring(change, this.nodes, async (nodes) => {
      const lists = nodes.map((node) =>
        ignoreEtcdError(this.admin(node).memberList({ linearizable: false })),
      );
      return (await Promise.all(lists)).filter((list) => list !== undefined);
    });
    expect(losses, `the quorum was lost\n${this.recentEvents()}`).toEqual([]);
  }

  /** Asserts that every acknowledged write is present, both by linearizable reads and in each member's local store. */
  async expectWritesKept({ acknowledged }: WriteResults, nodes = this.nodes): Promise<void> {
    const prefix = acknowledged[0]?.split('/')[0];
    expect(prefix, 'at least one acknowledged write').toBeDefined();
    const args = ['get', `${prefix}/`, '--prefix', '--keys-only'];
    for (const node of nodes) {
      // The linearizable read comes first, because it makes the member apply all acknowledged writes.
      for (const consistency of ['l', 's']) {
        const read = () => etcdctl(this.cluster, node, [...args, `--consistency=${consistency}`]);
        const listed = await read().catch((error: Error) => {
          // Older etcd releases do not resend a read index request that is dropped while the peers reconnect.
          if (consistency === 'l' && error.message.includes('context deadline exceeded')) return read();
          throw error;
        });
        const present = new Set(listed.split('\n'));
        const lost = acknowledged.filter((key) => !present.has(key));
        expect(lost, `acknowledged writes missing on ${node.name} (${consistency})`).toEqual([]);
      }
    }
  }

  /** Asserts that the node's last repair replaced `oldId` under `rule`, and that its quarantined data still exists. */
  expectRepaired(node: TestNode, rule: string | RegExp, oldId: string): void {
    const last = readPastRepairs(node).at(-1);
    const recentEvents = `repairs of ${node.name}: ${JSON.stringify(readPastRepairs(node))}\n${this.recentEvents()}`;
    expect(last?.oldMemberId, recentEvents).toBe(oldId);
    expect(last?.rule, recentEvents).toMatch(rule);
    for (const path of last!.quarantines) expect(existsSync(path), path).toBe(true);
    expect(listQuarantinedDirs(node)).toEqual(expect.arrayContaining([...last!.quarantines]));
  }

  /** The directories to which the node's last repair moved its data. */
  quarantinesOfLastRepair(node: TestNode): readonly string[] {
    return readPastRepairs(node).at(-1)?.quarantines ?? [];
  }

  close(): Promise<void> {
    for (const admin of this.admins.values()) admin.close();
    return this.cluster.close();
  }
}

/** Continuously polls each member's local member list. `stop` returns the invariant violations. */
function watchMembers(world: HealingWorld): { stop(): readonly string[] } {
  const wrong = new Set<string>();
  let stopped = false;
  const observe = async () => {
    while (!stopped) {
      for (const node of world.nodes) {
        const list = await ignoreEtcdError(world.admin(node).memberList({ linearizable: false }));
        for (const each of list === undefined ? [] : problemsOf(list)) wrong.add(`${node.name}: ${each}`);
      }
      await sleep(memberPollMs);
    }
  };
  void observe();
  return {
    stop() {
      stopped = true;
      return [...wrong];
    },
  };
}

function problemsOf(list: readonly Member[]): string[] {
  const inFlight = list.filter(({ started, role }) => !started || role === 'learner');
  const urls = list.flatMap(({ peerURLs }) => peerURLs);
  return [
    ...(inFlight.length > 1 ? [`${inFlight.length} entries in flight: ${JSON.stringify(inFlight)}`] : []),
    ...(new Set(urls).size < urls.length ? [`two member entries for one node: ${JSON.stringify(list)}`] : []),
  ];
}

async function ignoreEtcdError<T>(request: Promise<T>): Promise<T | undefined> {
  try {
    return await request;
  } catch (error) {
    if (error instanceof EtcdError) return undefined;
    throw error;
  }
}
