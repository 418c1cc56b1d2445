/** A cluster with the template's timings and a light writer, whose views are polled while a test slows down members. */
import { readFileSync } from 'node:fs';
import type { SlowCause } from '@etcd-agent/protocol';
import { expect } from 'vitest';
import { type EtcdVersion, type TestCluster, type TestNode, waitFor } from '../../support/index.js';
import { HealingWorld } from '../loopback/healing-world.js';
import { NetworkPartitions } from '../loopback/partitions.js';
import { BackgroundWriter } from '../loopback/writer.js';
import { leaderTransfers } from './transfers.js';
import { type MonitoringViewName, MonitoringViews, monitoringViewNames } from './views.js';

export interface SlowWorldOptions {
  readonly version: EtcdVersion;
  readonly healing: Readonly<Record<string, string>>;
  /** How long a member must be slow before its agent reports it. */
  readonly sustainedMs: number;
  /** Routes all traffic through proxies, which a slow link needs. */
  readonly hasProxies?: boolean;
}

export interface ExpectedSlowness {
  readonly cause: SlowCause;
  /** Another cause that is acceptable. */
  readonly orCause?: SlowCause | undefined;
  /** The range of plausible figures. */
  readonly minMs: number;
  readonly maxMs: number;
}

/** The product's defaults, except that a young member can already be restarted as hung. */
const healing = { watch: '5s', evidence: '1s', hang: '10s', hangUptime: '10s' };
/** etcd itself fails a write after 10 s. One writer per member keeps a slow member from delaying the others. */
const writerPace = { deadlineMs: 15_000, pauseMs: 500 };
/** A pause in the writes of this length is an outage, which a view may report for `outageReportedMs` afterward. */
const outageMs = 10_000;
const outageReportedMs = 20_000;
/** Timeout for a stuck test. */
export const slowDetectionMsMax = 150_000;

export class SlowWorld {
  /** The nodes that a test has slowed down for long enough to be reported. */
  private readonly slowed = new Set<string>();
  private checkedReports = 0;

  private constructor(
    readonly world: HealingWorld,
    readonly network: NetworkPartitions | undefined,
    private readonly views: MonitoringViews,
    private readonly writers: readonly BackgroundWriter[],
    private readonly memberIds: readonly string[],
  ) {}

  /** Runs `test` on a new cluster, and then checks what must hold throughout. */
  static async run(options: SlowWorldOptions, test: (slow: SlowWorld) => Promise<void>): Promise<void> {
    const views = await MonitoringViews.create();
    const writers: BackgroundWriter[] = [];
    let started: NetworkPartitions | HealingWorld | undefined;
    try {
      started = await (options.hasProxies ? NetworkPartitions : HealingWorld).start({
        version: options.version,
        healing: { ...healing, ...options.healing },
        arrange(cluster: TestCluster) {
          for (const node of cluster.nodes) {
            node.configure({ logLevel: 'info' });
            node.timers = `sustainedMs=${options.sustainedMs}`;
          }
          const topology = readFileSync(cluster.topologyFile, 'utf8');
          cluster.writeTopology(topology.replace(/^etcd: .*\n/m, views.webhookSection(cluster)));
        },
      });
      const [world, network] = started instanceof NetworkPartitions ? [started.world, started] : [started];
      for (const node of world.nodes)
        writers.push(
          await BackgroundWriter.start(world.cluster, `${node.name}/`, [node], undefined, writerPace),
        );
      const isHealthy = async () => (await world.cluster.coordinator(['status'])).code === 0;
      await waitFor('a healthy status', isHealthy, slowDetectionMsMax, 1_000);
      await Promise.all(writers.map((writer) => writer.waitForWrites(10)));
      await views.follow(world.cluster);
      const memberIds = await Promise.all(world.nodes.map((node) => world.memberId(node)));
      const slow = new SlowWorld(world, network, views, writers, memberIds);
      await world.withEventsOnFailure(test(slow).then(() => slow.verify()));
    } finally {
      await Promise.all([views.close(), ...writers.map((writer) => writer.stop())]);
      await started?.close();
    }
  }

  /** Waits until every view calls exactly these nodes slow, with the expected cause. Returns the figures of `status`. */
  async expectSlow(
    nodes: readonly TestNode[],
    { cause, orCause = cause, minMs, maxMs }: ExpectedSlowness,
  ): Promise<string> {
    for (const { name } of nodes) this.slowed.add(name);
    await this.waitForViews(
      `${nodes.map(({ name }) => name)} to be slow (${cause}, ${minMs} to ${maxMs} ms)`,
      (view) => {
        const slow = this.views.slowIn(view);
        return (
          Object.keys(slow).length === nodes.length &&
          nodes.every(
            ({ name }) =>
              (slow[name]?.cause === cause || slow[name]?.cause === orCause) &&
              slow[name].latencyMs >= minMs &&
              slow[name].latencyMs <= maxMs,
          )
        );
      },
    );
    return Object.values(this.views.slowIn('status'))
      .map((each) => `${each.cause} ${each.latencyMs} ms`)
      .join(', ');
  }

  /** Waits until no view calls a member slow. */
  async expectRecovery(): Promise<void> {
    await this.waitForViews(
      'the verdict to clear',
      (view) => Object.keys(this.views.slowIn(view)).length === 0,
    );
    this.expectNoFalseVerdict();
    this.slowed.clear();
  }

  /** The events of the transfers that the agents have started because a leader was slow. */
  transfers(): string[] {
    return leaderTransfers(this.world.nodes);
  }

  /** Asks every member, because a slow leader may not respond in time. */
  leader(): Promise<TestNode> {
    const { nodes } = this.world;
    const find = async () => {
      const statuses = await Promise.all(nodes.map((node) => this.world.status(node)));
      const leaders = statuses.flatMap((status) => status?.leader ?? []);
      const isElected = (id: string) => leaders.filter((each) => each === id).length > nodes.length / 2;
      return nodes.find((_, at) => isElected(this.memberIds[at]!));
    };
    return waitFor('a leader', find, slowDetectionMsMax, 500);
  }

  async waitForNewLeader(previous: TestNode): Promise<void> {
    const hasMoved = async () => (await this.leader()) !== previous;
    await waitFor(`leadership to leave ${previous.name}`, hasMoved, slowDetectionMsMax, 500);
  }

  private async waitForViews(what: string, agrees: (view: MonitoringViewName) => boolean): Promise<void> {
    const { cluster } = this.world;
    const agreeAll = async () => {
      if (!monitoringViewNames.every((view) => view === 'explain' || agrees(view))) return false;
      // The background polls reach each node's `explain` only rarely, so read all of them now.
      if (!agrees('explain')) for (const node of cluster.nodes) await this.views.readExplain(cluster, node);
      return agrees('explain');
    };
    await waitFor(what, agreeAll, slowDetectionMsMax, 500).catch((error: Error) => {
      const views = monitoringViewNames.map((view) => `${view}: ${JSON.stringify(this.views.slowIn(view))}`);
      throw new Error([error.message, ...views].join('\n'));
    });
  }

  /** Checks the reports since the previous call. */
  private expectNoFalseVerdict(): void {
    const reports = this.views.reports.slice(this.checkedReports);
    this.checkedReports += reports.length;
    const wrong = reports.flatMap(({ view, slow }) =>
      Object.entries(slow)
        .filter(([node]) => !this.slowed.has(node))
        .map(([node, { cause, latencyMs }]) => `${view}: ${node} ${cause} ${latencyMs} ms`),
    );
    expect(wrong.length, `healthy members were called slow: ${[...new Set(wrong)].join('; ')}`).toBe(0);
  }

  private async verify(): Promise<void> {
    await this.views.close();
    for (const view of monitoringViewNames) this.views.slowIn(view);
    this.expectNoFalseVerdict();
    await Promise.all(this.writers.map((writer) => writer.waitForWrites(2)));
    const written = await Promise.all(this.writers.map((writer) => writer.stop()));
    const times = written.flatMap(({ acknowledgedAtMs }) => acknowledgedAtMs).sort((a, b) => a - b);
    const wasOutage = (atMs: number) =>
      times
        .slice(1)
        .some(
          (endMs, at) =>
            endMs - times[at]! >= outageMs && times[at]! <= atMs && atMs <= endMs + outageReportedMs,
        );
    const wrong = this.views.reports
      .filter(({ lostQuorum, atMs }) => lostQuorum !== undefined && !wasOutage(atMs))
      .map(({ view, atMs, lostQuorum }) => `${new Date(atMs).toISOString()} ${view}: ${lostQuorum}`);
    expect(
      wrong.length,
      `a lost quorum was reported while writes committed:\n${wrong.slice(0, 20).join('\n')}`,
    ).toBe(0);
    for (const each of written) await this.world.expectWritesKept(each);
  }
}
