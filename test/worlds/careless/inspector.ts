/** Checks the invariants from outside the product: through etcd's API, the process table and the files on each host. */

import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  connectEtcd,
  connectKeyClient,
  type EtcdAdmin,
  type Member,
  prefixRange,
  quorum,
} from '@etcd-agent/etcd';
import { isPlanted } from '../../support/foreign-files.js';
import { listDirectory, type TestNode, waitFor } from '../../support/index.js';
import { readRepairJournal } from '../loopback/agent-record.js';
import { type EtcdCredentials, etcdCredentials } from '../loopback/etcd-access.js';
import { StreamClient } from '../loopback/stream-client.js';
import { BackgroundWriter } from '../loopback/writer.js';
import type { TestSite } from './site.js';

export interface ServingMember {
  readonly node: TestNode;
  readonly clientURL: string;
  readonly entry: Member;
  readonly version: string;
  readonly isLeader: boolean;
}

/** Long enough for a rollback or a repair on a busy machine. */
const settleMsMax = 150_000;
const prefix = 'w/';

export class ClusterInspector {
  /** As of the last `settle`. */
  members: readonly ServingMember[] = [];
  readonly acknowledged: string[] = [];
  crashes = 0;
  private readonly survived = new Set<string>();
  private writers = 0;
  private credentials!: EtcdCredentials;

  constructor(private readonly site: TestSite) {}

  async whileWriting<T>(act: (writer: BackgroundWriter) => Promise<T>): Promise<T> {
    const writer = await BackgroundWriter.start(
      this.site.cluster,
      `${prefix}${this.writers++}/`,
      this.members,
      this.credentials,
    );
    try {
      return await act(writer);
    } finally {
      this.acknowledged.push(...(await writer.stop()).acknowledged);
    }
  }

  /**
   * Invariant 1, during a command: no lease expires and a watch misses no write. A watch that reconnects cannot resume
   * at a compacted revision, so `mayCompact` returns whether the test itself requested a compaction.
   */
  whileStreaming<T>(act: () => Promise<T>, mayCompact: (result: T) => boolean = () => false): Promise<T> {
    return this.whileWriting(async (writer) => {
      const streams = await StreamClient.start(this.site.cluster, writer, {
        credentials: this.credentials,
        endpoints: () => this.site.cluster.nodes.flatMap((node) => advertisedURL(node) ?? []),
      });
      const { result, problems, expired, isCompacted } = await streams.during(act);
      if (problems.length > 0 && !(expired === 0 && isCompacted && mayCompact(result)))
        throw new Error(`invariant 1: ${problems.join('; ')}`);
      return result;
    });
  }

  /** Invariant 1, during a command: a majority of three or more members is never stopped at once, unless a fault contributes. */
  async expectQuorumDuring<T>(act: () => Promise<T>, hadFault: (result: T) => boolean): Promise<T> {
    const nodes = this.members.map(({ node }) => node);
    let outage: string | undefined;
    const watch = setInterval(() => {
      const isMajority = (down: readonly TestNode[]) => nodes.length - down.length < quorum(nodes.length);
      const down = nodes.filter((node) => node.etcdPid() === undefined);
      // Scanning the process table is slower than reading the agent's record, but never stale.
      if (isMajority(down) && isMajority(down.filter((node) => node.etcdPids().length === 0)))
        outage = down.map(({ name }) => name).join(', ');
    }, 100);
    const result = await act().finally(() => clearInterval(watch));
    const allRemain = nodes.every((node) => this.members.some((member) => member.node === node));
    if (outage !== undefined && nodes.length >= 3 && allRemain && !hadFault(result))
      throw new Error(`invariant 1: ${outage} were down at the same time`);
    return result;
  }

  /** Waits until every listed member is a voter that accepts a write. */
  async settle(violation = 'invariants 1 and 3: not every member accepts writes'): Promise<void> {
    this.credentials = await etcdCredentials(this.site.cluster);
    this.members = await eventually(violation, async () => {
      const list = await Promise.any(
        this.site.hosts.map((node) => this.query(node, (etcd) => etcd.memberList({ linearizable: true }))),
      );
      const repairing = this.site.hosts.find((node) => readRepairJournal(node) !== undefined);
      if (repairing !== undefined) throw new Error(`${repairing.name} is being repaired`);
      return Promise.all(
        list.toSorted((a, b) => a.name.localeCompare(b.name)).map((entry) => this.serving(entry)),
      );
    });
  }

  /** Invariant 1: every member has every acknowledged write. */
  async expectNoLostWrite(): Promise<void> {
    for (const { node } of this.members) {
      const { keys } = await eventually(`invariant 1: cannot read from ${node.name}`, async () => {
        const client = await connectKeyClient({
          ...(await this.connection(node)),
          responseBytesMax: 2 ** 26,
        });
        return client.page(prefixRange(Buffer.from(prefix)), 1_000_000, '0').finally(() => client.close());
      });
      const stored = new Set(keys.map(({ key }) => Buffer.from(key).toString()));
      const lost = this.acknowledged.filter((key) => !stored.has(key));
      if (lost.length > 0)
        throw new Error(`invariant 1: ${node.name} lost ${lost.length} writes, first ${lost[0]}`);
    }
  }

  /** For invariant 2: configuration, certificates and membership, as lines that start with their owner. */
  configuration(): string[] {
    const { stateDir } = this.site.cluster;
    const stateFiles = [
      ...['cluster.yaml', 'bootstrap.json'].map((name) => join(stateDir, name)),
      ...['ca', 'admin', 'link', 'nodes'].flatMap((name) => filesIn(join(stateDir, name))),
    ];
    return [
      ...stateFiles.map((file) => `coordinator ${digest(file)}`),
      ...this.site.hosts.map((node) => `spec ${digest(join(node.stateDir, 'member-spec.json'))}`),
      ...this.members.flatMap(({ node, entry, version }) => [
        `member ${node.name} ${entry.peerURLs} ${entry.clientURLs} ${version}`,
        `${node.name} id ${entry.id}`,
        ...etcdFiles(node).map((line) => `${node.name} ${line}`),
      ]),
    ];
  }

  /** Invariant 3: crashes each member in turn, unless it has survived a crash with the same files, version and member list. */
  async expectCrashTolerance(): Promise<void> {
    if (this.members.length < 3) return;
    const list = this.members.map(({ entry }) => [entry.id, entry.peerURLs]);
    // The leader goes last, so that a round costs one election.
    for (const { node, version } of this.members.toSorted(
      (a, b) => Number(a.isLeader) - Number(b.isLeader),
    )) {
      const state = JSON.stringify([list, version, etcdFiles(node)]);
      if (this.survived.has(state)) continue;
      await this.crash(node);
      this.survived.add(state);
    }
  }

  private async crash(victim: TestNode): Promise<void> {
    this.crashes += 1;
    const others = this.members.filter(({ node }) => node !== victim);
    // A quick restart must not hide a lost quorum.
    victim.pauseAgent();
    try {
      if (victim.etcdPid() !== undefined) await victim.killEtcd();
      await eventually(`invariant 3: no write succeeds after a crash of ${victim.name}`, () =>
        Promise.any(others.map(({ node }) => this.query(node, (etcd) => etcd.put('probe', '')))),
      );
    } finally {
      victim.resumeAgent();
    }
    await this.settle(`invariant 3: the cluster does not recover from a crash of ${victim.name}`);
  }

  private async serving(entry: Member): Promise<ServingMember> {
    if (!entry.started || entry.role !== 'voter') throw new Error(`${entry.peerURLs} is not a started voter`);
    const node = this.site.cluster.node(entry.name);
    return this.query(node, async (etcd) => {
      await etcd.put('probe', '');
      const { memberId, leader, version } = await etcd.status();
      if (memberId !== entry.id) throw new Error(`${node.name} runs as ${memberId} instead of ${entry.id}`);
      return { node, entry, version, clientURL: etcd.endpoint, isLeader: leader === memberId };
    });
  }

  private async query<T>(node: TestNode, request: (etcd: EtcdAdmin) => Promise<T>): Promise<T> {
    const etcd = await connectEtcd(await this.connection(node));
    return request(etcd).finally(() => etcd.close());
  }

  private async connection(node: TestNode) {
    const endpoint = advertisedURL(node);
    if (endpoint === undefined) throw new Error(`etcd is not running on ${node.name}`);
    return { endpoint, ...this.credentials, deadlineMs: 1_500 };
  }
}

/** Only the running process knows its address: the topology may be ahead of it or behind it. */
function advertisedURL(node: TestNode): string | undefined {
  try {
    const environment = readFileSync(`/proc/${node.etcdPid()}/environ`, 'utf8');
    return /ETCD_ADVERTISE_CLIENT_URLS=(https:\/\/(?:127[\d.]+|localhost):\d+)/.exec(environment)?.[1];
  } catch {
    return undefined;
  }
}

async function eventually<T>(violation: string, attempt: () => Promise<T>): Promise<T> {
  let reason = '';
  const remember = (error: unknown) => {
    reason = error instanceof AggregateError ? error.errors.join('; ') : String(error);
    return undefined;
  };
  const [result] = await waitFor(
    violation,
    () => attempt().then((value) => [value] as const, remember),
    settleMsMax,
    250,
  ).catch(() => {
    throw new Error(`${violation}: ${reason}`);
  });
  return result;
}

/** etcd.conf appears line by line, so that a difference names the setting. */
function etcdFiles(node: TestNode): string[] {
  return filesIn(node.confDir).flatMap((file) =>
    file.endsWith('/etcd.conf') ? readFileSync(file, 'utf8').split('\n') : digest(file),
  );
}

/** Hidden files are temporary. */
function filesIn(directory: string): string[] {
  return listDirectory(directory)
    .filter((name) => !name.startsWith('.') && !isPlanted(name))
    .sort()
    .map((name) => join(directory, name));
}

function digest(file: string): string {
  return `${file} ${existsSync(file) ? createHash('sha256').update(readFileSync(file)).digest('hex').slice(0, 12) : 'missing'}`;
}
