/**
 * A temporary etcd that applies the raft entries that it is given. It is one of three members, and the other two do not
 * exist. It can therefore never become the leader, so it expires no lease and writes nothing of its own.
 */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  type AppendedEntry,
  bootstrapMemberId,
  clusterIdOf,
  encodeRaftAppend,
  isAtLeast,
  isMemberRemoved,
  lastTransaction,
  type MemberId,
  memberRemovalEntry,
  type ReadAt,
  readCompaction,
  replayMemberName,
} from '@etcd-agent/etcd';
import { freeLoopbackPorts, type LauncherConfig, linuxFiles, systemClock } from '@etcd-agent/platform';
import type { RestoreTool } from '../../../member/binary/restore-tool.js';
import { databasePath } from '../../../member/data/read-database.js';
import { runRestoreTool } from '../../snapshots/restore-snapshot.js';
import {
  createCredentials,
  startTemporaryEtcd,
  type TemporaryEtcd,
  temporaryDataDir,
} from '../../snapshots/temporary-etcd.js';
import { temporaryQuotaBytes } from '../../snapshots/test-restore.js';
import { createScratchDirectory } from './scratch-directory.js';

export interface ReplayFollowerOptions {
  readonly launcher: LauncherConfig;
  readonly program: RestoreTool;
  /** A scratch directory, which is emptied first. */
  readonly directory: string;
  /** The cluster's timings, which determine the minimum TTL of a lease. */
  readonly heartbeatInterval: number;
  readonly electionTimeout: number;
  /** The default name marks the result as a replay of the managed cluster. */
  readonly memberName?: string;
}

/**
 * etcd keeps its last 10,000 entries in memory, whatever their size, and has no setting for that before 3.5.14. Empty
 * entries therefore pad the log to this average size, which bounds it at 40 MB.
 */
const entryBytesMax = 4096;
const emptyEntry: AppendedEntry = { type: 0, data: new Uint8Array() };
/** Another program can take a port before etcd binds it. */
const startsMax = 3;
/** A restored log has one entry per member, in term 1. */
const restored = { index: 3, term: 1 };

export class ReplayFollower {
  private previous = restored;
  private isSaved = false;
  private readonly readAt: ReadAt = (offset, length) => linuxFiles.readRange(this.path, offset, length);

  private constructor(
    private readonly options: ReplayFollowerOptions,
    private readonly etcd: TemporaryEtcd,
    private readonly metricsURL: string,
    private readonly agent: Agent,
    private readonly ids: readonly [own: MemberId, leader: MemberId, marker: MemberId],
  ) {}

  static async start(
    options: ReplayFollowerOptions,
    snapshot: string,
    checksum: 'right' | 'none' = 'right',
  ): Promise<ReplayFollower> {
    const { launcher, program, directory } = options;
    await linuxFiles.removeTree(directory);
    await createScratchDirectory(directory);
    const name = options.memberName ?? replayMemberName;
    const token = randomUUID();
    const dataDir = temporaryDataDir(directory);
    // Nothing listens on these ports, and no other program has a certificate that etcd would accept.
    const initialCluster = (await freeLoopbackPorts(3)).map((port, at) => ({
      name: at === 0 ? name : `${name}${at}`,
      peerURLs: [`https://127.0.0.1:${port}`],
    }));
    const ids = initialCluster.map(({ peerURLs }) => bootstrapMemberId(peerURLs, token)) as [
      MemberId,
      MemberId,
      MemberId,
    ];
    await runRestoreTool(linuxFiles, launcher, program, {
      ...initialCluster[0]!,
      file: snapshot,
      dataDir,
      initialCluster,
      token,
      owner: undefined,
      checksum,
      bumpRevision: 0,
    });
    const credentials = await createCredentials(linuxFiles, systemClock, directory);
    for (let starts = 1; ; starts += 1) {
      // Without a leader, etcd serves metrics but no clients.
      const metricsURL = `https://127.0.0.1:${(await freeLoopbackPorts(1))[0]}`;
      const extraFlags = flagsOf(options, metricsURL);
      const etcd = await startTemporaryEtcd({
        etcd: program.etcd.path,
        name,
        directory,
        launcher,
        quotaBytes: temporaryQuotaBytes,
        extraFlags,
      });
      const follower = new ReplayFollower(
        options,
        etcd,
        metricsURL,
        new Agent({ ...credentials, keepAlive: true }),
        ids,
      );
      try {
        await follower.waitFor('start', () => follower.revision().then(() => true));
        return follower;
      } catch (error) {
        await follower.kill();
        if (starts >= startsMax || !/address already in use/.test(etcd.exitReason() ?? '')) throw error;
      }
    }
  }

  /** Sends entries without waiting for them to be applied. Returns the last one's index in the follower's own log. */
  async append(batch: readonly AppendedEntry[]): Promise<number> {
    const bytes = batch.reduce((sum, { data }) => sum + data.length, 0);
    const padding = Math.max(0, Math.ceil(bytes / entryBytesMax) - batch.length);
    const entries = [...Array<AppendedEntry>(padding).fill(emptyEntry), ...batch];
    const { previous, ids } = this;
    const term = restored.term + 1;
    await this.etcd.whileProgressing(
      this.send(
        `${this.etcd.peerURL}/raft`,
        encodeRaftAppend({ from: ids[1], to: ids[0], term, previous, entries }),
      ),
    );
    this.previous = { index: previous.index + entries.length, term };
    return this.previous.index;
  }

  waitUntilApplied(index: number): Promise<void> {
    return this.waitFor(
      'apply the entries',
      async () => (await this.gauge('etcd_server_proposals_applied_total')) >= index,
    );
  }

  revision(): Promise<number> {
    return this.gauge('etcd_debugging_mvcc_current_revision');
  }

  /** Stops etcd once its database has every entry, and returns the database's path. */
  async finish(): Promise<string> {
    await this.save();
    await this.kill();
    return this.path;
  }

  /** No entry may be appended afterward. */
  async sizeBytes(): Promise<number> {
    await this.save();
    return this.gauge('etcd_mvcc_db_total_size_in_bytes');
  }

  /** Waits for the compactions, which etcd runs in the background. No entry may be appended afterward. */
  async compacted(): Promise<{ revision: number; sizeBytes: number; usedBytes: number }> {
    await this.save();
    let revision: number | undefined;
    // Every commit restarts the timeout, because a large compaction can take longer.
    while (revision === undefined) {
      const transaction = await lastTransaction(this.readAt);
      await this.waitFor('finish its compaction', async () => {
        const { scheduled, finished } = await readCompaction(this.readAt);
        if (transaction !== (await lastTransaction(this.readAt))) return true;
        if (finished >= scheduled) revision = finished;
        return revision !== undefined;
      });
    }
    return {
      revision,
      sizeBytes: await this.sizeBytes(),
      usedBytes: await this.gauge('etcd_mvcc_db_total_size_in_use_in_bytes'),
    };
  }

  kill(): Promise<void> {
    this.agent.destroy();
    return this.etcd.kill();
  }

  private get path(): string {
    return databasePath(temporaryDataDir(this.options.directory));
  }

  private async save(): Promise<void> {
    if (this.isSaved) return;
    // Removing a member is a last write that is visible in the file and touches no key.
    await this.append([memberRemovalEntry(this.ids[2])]);
    await this.waitFor('save its database', () => isMemberRemoved(this.readAt, this.ids[2]));
    this.isSaved = true;
  }

  private async gauge(name: string): Promise<number> {
    const value = new RegExp(`^${name} (.+)`, 'm').exec(await this.send(`${this.metricsURL}/metrics`))?.[1];
    if (value === undefined) throw new Error(`the temporary etcd does not report ${name}`);
    return Number(value);
  }

  private async send(url: string, body?: Uint8Array): Promise<string> {
    const headers = {
      'X-Etcd-Cluster-ID': BigInt(`0x${clusterIdOf(this.ids)}`).toString(16),
      'X-Server-Version': this.options.program.etcd.version.text,
      'X-Min-Cluster-Version': '3.0.0',
    };
    const sent = request(url, {
      method: body ? 'POST' : 'GET',
      agent: this.agent,
      headers,
      timeout: this.etcd.stepMsMax,
    });
    sent.on('timeout', () => sent.destroy()).on('error', () => {});
    const [response] = (await once(sent.end(body), 'response')) as [IncomingMessage];
    const responseBody = await text(response);
    if (response.statusCode! < 300) return responseBody;
    throw new Error(
      `the temporary etcd responded with HTTP ${response.statusCode}: ${responseBody.slice(0, 200)}`,
    );
  }

  private waitFor(what: string, isDone: () => Promise<boolean>): Promise<void> {
    return this.etcd.whileProgressing(this.poll(what, isDone));
  }

  private async poll(what: string, isDone: () => Promise<boolean>): Promise<void> {
    const untilMs = performance.now() + this.etcd.stepMsMax;
    // Requests fail in many ways while etcd starts. Its exit or the timeout reports a lasting failure.
    for (let delayMs = 10; !(await isDone().catch(() => false)); delayMs = Math.min(2 * delayMs, 100)) {
      const reason = this.etcd.exitReason() ?? (performance.now() > untilMs ? 'timed out' : undefined);
      if (reason !== undefined) throw new Error(`the temporary etcd did not ${what}: ${reason}`);
      await sleep(delayMs);
    }
  }
}

function flagsOf(
  { program, heartbeatInterval, electionTimeout }: ReplayFollowerOptions,
  metricsURL: string,
): string[] {
  return [
    `--listen-metrics-urls=${metricsURL}`,
    `--heartbeat-interval=${heartbeatInterval}`,
    `--election-timeout=${electionTimeout}`,
    // Failed elections must not raise the term.
    '--pre-vote',
    '--snapshot-count=5000',
    '--max-wals=1',
    // Warnings about slow or rejected requests contain keys.
    '--logger=zap',
    '--log-level=error',
    // Syncing would compete with the real member for the disk.
    ...(isAtLeast(program.etcd.version, '3.5.0') ? ['--unsafe-no-fsync'] : []),
  ];
}
