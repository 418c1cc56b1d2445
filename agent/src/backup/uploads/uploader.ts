/**
 * Uploads this agent's newest verified snapshot, and retries until it succeeds or a newer snapshot replaces it. The loop
 * shares no lock with healing or the snapshot schedule, and all network traffic is in a worker process.
 */

import { createHash } from 'node:crypto';
import {
  Fault,
  type MemberSpec,
  revisionFromSnapshotName,
  type SnapshotDefect,
  type StoredSnapshot,
  serializeUploadConfig,
  type UploadConfig,
  type UploadProblem,
  type UploadResult,
  type UploadStatus,
} from '@etcd-agent/protocol';
import { Loop } from '../../host/loop.js';
import { Mutex } from '../../host/mutex.js';
import type { EventLog } from '../../host/state/events.js';
import {
  readRenewalFailure,
  removeCachedCredentials,
  renewCredentials,
  uploadWorkerConfig,
} from './credentials.js';
import { BackupDateCheck } from './date-check.js';
import type { QueuedSnapshot, RunUploadJob, UploadSource } from './job.js';
import { type UploadHost, type UploadProgress, UploadStore, uploadDestination } from './upload-store.js';

const rule = 'upload';
const retryMsMin = 5_000;
const retryMsMax = 15 * 60_000;

type MarkedSnapshot = StoredSnapshot & { readonly mark: SnapshotDefect & { readonly wasVerified: boolean } };

interface Parts {
  readonly events: Pick<EventLog, 'record'>;
  readonly runJob: RunUploadJob;
  /** Returns the path of a stored snapshot, or undefined if it is missing, wrong or damaged. */
  locate(sha256: string): Promise<string | undefined>;
  store(): Promise<{
    /** Marks the snapshot if it is not intact. */
    hasIntact(sha256: string): Promise<boolean>;
    listDefective(): Promise<readonly MarkedSnapshot[]>;
  }>;
  /** Whether the snapshot predates the last replacement of the cluster's data. */
  isDiscarded(takenAt: string): boolean;
  cleanTimes(): Promise<readonly string[]>;
}

export class Uploader {
  private readonly store: UploadStore;
  private readonly files = new Mutex();
  private readonly attempts = new Mutex();
  /** Kills the running worker when the agent stops or the configuration changes. */
  private worker = new AbortController();
  private readonly loop = new Loop();
  private readonly dates: BackupDateCheck;
  private failures = 0;
  private readonly reported = { upload: '', prune: '', renewal: '', mark: '' };
  /** The snapshots that this process has marked in the bucket. */
  private readonly marked = new Set<string>();
  private markFailures = 0;

  constructor(
    private readonly host: UploadHost,
    private readonly parts: Parts,
  ) {
    this.dates = new BackupDateCheck(host.clock);
    this.store = new UploadStore(host);
  }

  start(): void {
    this.loop.start(this.host.clock, {
      iterate: async () => {
        // A crash can leave the credentials behind after a spec without a destination was stored.
        await this.configure();
        void this.renew();
        const result = await this.attempt();
        if (result?.kind === 'uploaded') this.dates.watch(result.snapshot.takenAt);
      },
      delayMs: () => {
        const failures = Math.max(this.failures, this.markFailures);
        return failures === 0 ? retryMsMax : Math.min(retryMsMin * 2 ** (failures - 1), retryMsMax);
      },
      onError: (error) => {
        this.failures += 1;
        this.host.log.error({ err: error }, 'uploader iteration failed');
      },
    });
  }

  close(): Promise<void> {
    this.worker.abort();
    return this.loop.close();
  }

  wake(): void {
    this.loop.wake();
  }

  /** Records a verified snapshot for upload. It is recorded without a destination too, in case one is added later. */
  async enqueue(snapshot: StoredSnapshot, { cluster, etcd }: MemberSpec, logIndex?: number): Promise<void> {
    const { name, at: takenAt, sha256, bytes: sizeBytes } = snapshot;
    const { revision, keys } = snapshot.verified!.content;
    const origin = {
      etcdVersion: etcd.version,
      incarnationId: cluster.bootstrapId,
      clusterId: cluster.clusterId,
      ...(logIndex !== undefined && { logIndex }),
    };
    const latest = { name, takenAt, sha256, sizeBytes, revision, keys, ...origin };
    await this.update((progress) => ({ ...progress, latest }));
    this.loop.wake();
  }

  /** Stores the configuration. If the spec has no destination, deletes the stored configuration instead. */
  configure(given?: UploadConfig): Promise<void> {
    return this.files.run(async () => {
      const stored = await this.store.config();
      const config = (await this.host.store.spec())?.s3 === undefined ? undefined : (given ?? stored);
      if (config === undefined) await this.store.saveConfig(undefined);
      if (digestOf(config) === digestOf(stored)) return;
      if (config !== undefined) await this.store.saveConfig(config);
      else await removeCachedCredentials(this.host);
      this.failures = this.markFailures = 0;
      this.marked.clear();
      this.worker.abort();
      if (!this.loop.isClosed) this.worker = new AbortController();
      this.loop.wake();
    });
  }

  async status(): Promise<UploadStatus> {
    const config = await this.store.config();
    if (config === undefined) return { config: null, newest: null, failure: null };
    const { newest, failure } = progressAt(config, await this.store.progress());
    const isCurrent = (at: string) => !this.parts.isDiscarded(at) && !this.dates.isMisleading(at);
    return {
      config: { sha256: digestOf(config), settings: config.settings },
      newest: newest !== null && isCurrent(newest.takenAt) ? newest : null,
      failure: failure ?? (await readRenewalFailure(this.host)),
    };
  }

  progress(): Promise<UploadProgress> {
    return this.store.progress();
  }

  /** Uploads the queued snapshot without waiting for a retry, or returns the result of its earlier upload. */
  async uploadNow(): Promise<UploadResult> {
    const result = await this.attempt();
    if (result !== undefined) return result;
    throw new Fault('failed', 'the upload was canceled, because the agent is stopping or was reconfigured');
  }

  /** Never rejects. The loop does not wait for it, because a hung program must not delay the agent's shutdown. */
  private async renew(): Promise<void> {
    try {
      const failure = (await this.store.config()) && (await renewCredentials(this.host));
      if (failure) await this.report('renewal', 'uploads depend on s3CredentialProcess', failure.problem);
      else this.reported.renewal = '';
    } catch (error) {
      this.host.log.error({ err: error }, 'cannot check the S3 credentials');
    }
  }

  /** Returns undefined if there is nothing to upload or the worker was canceled. */
  private attempt(): Promise<UploadResult | undefined> {
    return this.attempts.run(async () => {
      const { signal } = this.worker;
      const config = await this.store.config();
      const spec = await this.host.store.spec();
      if (config === undefined || spec === undefined) return undefined;
      const sender = {
        config: uploadWorkerConfig(this.host, config),
        cluster: spec.cluster.name,
        node: spec.node,
      };
      await this.markDefective(sender, signal);
      const { latest, newest } = progressAt(config, await this.store.progress());
      if (latest === null) return undefined;
      if (newest?.takenAt === latest.takenAt) return { kind: 'uploaded', snapshot: newest };
      const file = await this.parts.locate(latest.sha256);
      if (file === undefined) return this.skip(latest);
      const result = await this.parts.runJob({ ...sender, kind: 'upload', file, snapshot: latest }, signal);
      if (signal.aborted) return undefined;
      await this.record(config, latest, result);
      // Without its mark, a wrong snapshot would count toward the retention.
      if (result.kind === 'uploaded' && this.markFailures === 0)
        await this.prune(sender, result.snapshot.name, signal);
      if (result.kind === 'failed' && result.problem.kind === 'invalidFile')
        await (await this.parts.store()).hasIntact(latest.sha256);
      return result;
    });
  }

  /** Marks the snapshots that were uploaded before their defect was known. An altered file has an intact upload. */
  private async markDefective(sender: UploadSource, signal: AbortSignal): Promise<void> {
    for (const { name, at, origin, mark } of await (await this.parts.store()).listDefective()) {
      if (origin !== 'scheduled' || !mark.wasVerified || mark.kind === 'altered' || this.marked.has(name))
        continue;
      const snapshot = { takenAt: at, revision: revisionFromSnapshotName(name), reason: mark.reason };
      const result = await this.parts.runJob({ ...sender, kind: 'mark', ...snapshot }, signal);
      if (signal.aborted) return;
      if (result.kind === 'failed') {
        this.markFailures += 1;
        return this.report('mark', `cannot mark ${name} as ${mark.kind} in the bucket`, result.problem);
      }
      this.marked.add(name);
    }
    this.markFailures = 0;
  }

  private async record(config: UploadConfig, { name }: QueuedSnapshot, result: UploadResult): Promise<void> {
    const now = this.host.clock.now().toISOString();
    await this.update((stored) => {
      const progress = progressAt(config, stored);
      // The clock may have been set back since the first failure.
      const since = [progress.failure?.since ?? now, now].sort()[0]!;
      return result.kind === 'uploaded'
        ? { ...progress, newest: result.snapshot, failure: null }
        : { ...progress, failure: { since, problem: result.problem } };
    });
    this.failures = result.kind === 'uploaded' ? 0 : this.failures + 1;
    if (result.kind === 'failed') return this.report('upload', `cannot upload ${name}`, result.problem);
    const { name: object, revision, bytes } = result.snapshot;
    await this.parts.events.record('done', rule, `uploaded s3:${object}: ${bytes} bytes`, {
      object,
      revision,
    });
  }

  /** Drops a snapshot that was deleted. Its failure must not last, because this agent may never take another one. */
  private async skip({ name }: QueuedSnapshot): Promise<undefined> {
    await this.update((progress) =>
      progress.latest?.name === name ? { ...progress, latest: null, failure: null } : progress,
    );
    this.failures = 0;
    await this.parts.events.record(
      'failed',
      rule,
      `cannot upload ${name}: it is damaged, or no longer in the snapshot directory`,
    );
  }

  /** A failure is not retried, because the next upload prunes again. */
  private async prune(sender: UploadSource, after: string, signal: AbortSignal): Promise<void> {
    const cleanTimes = await this.parts.cleanTimes();
    const result = await this.parts.runJob({ ...sender, kind: 'prune', after, cleanTimes }, signal);
    if (signal.aborted) return;
    if (result.kind === 'failed')
      return this.report('prune', 'old snapshots remain in the bucket', result.problem);
    this.reported.prune = '';
    if (result.names.length > 0)
      await this.parts.events.record('done', rule, `pruned from the bucket: ${result.names.join(', ')}`);
  }

  /** Records an event, unless it would repeat the previous one. */
  private async report(job: keyof typeof this.reported, what: string, problem: UploadProblem): Promise<void> {
    const { kind, message, likelyCause } = problem;
    if (this.reported[job] === `${what} ${kind}`) return;
    this.reported[job] = `${what} ${kind}`;
    // Credentials that may not delete are a supported setup.
    if (job === 'prune' && kind === 'accessDenied')
      return this.parts.events.record('waiting', rule, `${what}: the credentials do not allow pruning`, {
        kind,
      });
    await this.parts.events.record('failed', rule, `${what}: ${message}. ${likelyCause}`, { kind });
  }

  private update(change: (progress: UploadProgress) => UploadProgress): Promise<void> {
    return this.files.run(async () => this.store.saveProgress(change(await this.store.progress())));
  }
}

/** Discards results that belong to another location, so that the latest snapshot is also uploaded to the new one. */
function progressAt(config: UploadConfig, progress: UploadProgress): UploadProgress {
  const destination = uploadDestination(config);
  return progress.destination === destination
    ? progress
    : { ...progress, destination, newest: null, failure: null };
}

function digestOf(config: UploadConfig | undefined): string {
  return config === undefined ? '' : createHash('sha256').update(serializeUploadConfig(config)).digest('hex');
}
