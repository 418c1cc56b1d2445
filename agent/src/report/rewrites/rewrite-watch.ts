/**
 * Polls the managed files, records changes by other programs as events, and restores the drop-ins. The healing rule
 * `restoreFiles` restores the other files. It does not cover the drop-ins, because a unit that cannot be installed
 * would then block all later rules.
 */

import { createHash } from 'node:crypto';
import { readStartupConfig } from '@etcd-agent/platform';
import type { MemberSpec, RewrittenFile } from '@etcd-agent/protocol';
import { linuxAdoptionSystem } from '../../adopt/system.js';
import type { AgentHost } from '../../host/agent-host.js';
import { Loop } from '../../host/loop.js';
import type { Mutex } from '../../host/mutex.js';
import type { EventLog } from '../../host/state/events.js';
import { activePause } from '../../host/state/heal-store.js';
import { effectiveSpec } from '../../member/config/effective-spec.js';
import { hasRevocationLists } from '../../member/config/revocation-files.js';
import { etcdUnit } from '../../member/service/etcd-unit.js';
import { changedSettings } from '../../member/service/pending-restart.js';
import { etcdConfDigest } from './conf-versions.js';
import type { ManagedFiles } from './managed-files.js';
import {
  type FileChange,
  fileChangeEvent,
  fileRewrittenRule,
  type ManagedFilesState,
  rewriteReportWindowMs,
  rewrittenFiles,
} from './plan/rewrite-events.js';
import { PreviousLauncherMonitor } from './previous-launcher.js';

/** The same interval at which the healing loop checks the files. */
const intervalMs = 10_000;

export class FileRewriteWatcher {
  private readonly loop = new Loop();
  private isTracking = false;
  private readonly launchers: PreviousLauncherMonitor;

  constructor(
    private readonly host: AgentHost,
    private readonly managed: ManagedFiles,
    private readonly events: EventLog,
    private readonly mutex: Mutex,
  ) {
    this.launchers = new PreviousLauncherMonitor(host, linuxAdoptionSystem(host), (change) =>
      this.record(change),
    );
  }

  start(): void {
    this.loop.start(this.host.clock, {
      prepare: () => this.managed.onChange((change) => this.record(change)),
      iterate: () => this.poll(),
      delayMs: () => intervalMs,
      onError: (error) => this.warn(error),
    });
  }

  async close(): Promise<void> {
    await this.loop.close();
    await this.managed.save().catch((error: unknown) => this.warn(error));
  }

  /** Checks the files and returns the report for `coordinator status`. */
  async report(): Promise<RewrittenFile[]> {
    if ((await this.host.store.spec()) === undefined) return [];
    await this.managed.check();
    const launchers = await this.launchers.check();
    const { events } = this.events.read(0, Number.POSITIVE_INFINITY);
    if (!events.some(({ rule }) => rule === fileRewrittenRule)) return [];
    return rewrittenFiles(events, {
      since: new Date(this.host.clock.now().getTime() - rewriteReportWindowMs).toISOString(),
      unrestored: [...this.managed.unrestored(), ...launchers],
      running: await this.runningEtcd(),
    });
  }

  /** Runs one iteration of the loop. */
  async poll(): Promise<void> {
    const { host, managed } = this;
    if ((await host.store.spec()) === undefined) {
      // After `adopt undo`, the files belong to their previous owner again.
      if (this.isTracking) await managed.release();
      this.isTracking = false;
    } else if (!this.isTracking) {
      const { etcdCrl, peerCrl } = host.paths;
      await managed.trackExisting((await hasRevocationLists(host)) ? [] : [etcdCrl, peerCrl]);
      this.isTracking = true;
    }
    await managed.check();
    await managed.save().catch((error: unknown) => this.warn(error));
    if (this.unrestoredDropIns().length > 0) await this.mutex.run(() => this.restoreDropIns());
    if ((await this.launchers.check()).length > 0 && (await this.specToEnforce()) !== undefined)
      await this.mutex.run(() => this.launchers.block());
  }

  private unrestoredDropIns(): string[] {
    return this.managed.unrestored().filter((path) => this.managed.unitPaths.dropIns.includes(path));
  }

  private record(change: FileChange): Promise<void> {
    const { kind, message, evidence } = fileChangeEvent(change);
    return this.events.record(kind, fileRewrittenRule, message, evidence);
  }

  /** Returns the member spec, unless healing is paused or in watch mode. */
  private async specToEnforce(): Promise<MemberSpec | undefined> {
    const { host } = this;
    const [spec, { pause }] = await Promise.all([effectiveSpec(host), host.heal.read()]);
    const isPaused = activePause({ pause }, host.clock.now().getTime()) !== undefined;
    return isPaused || spec?.healing.mode === 'watch' ? undefined : spec;
  }

  private async restoreDropIns(): Promise<void> {
    const { host, managed } = this;
    const spec = await this.specToEnforce();
    if (spec === undefined) return;
    const before = this.unrestoredDropIns().map((path) => ({ path, written: managed.lastWritten(path) }));
    await host.services.install(await etcdUnit(host, spec));
    // `install` skips a file that already has the right content.
    for (const { path, written } of before)
      if (managed.lastWritten(path) === written) await managed.accept(path);
  }

  private async runningEtcd(): Promise<ManagedFilesState['running']> {
    const { files, paths, services } = this.host;
    const [state, started] = await Promise.all([
      services.observeCached(),
      readStartupConfig(files, paths.startedWith),
    ]);
    if (state.kind !== 'active' && state.kind !== 'activating') return undefined;
    const authorities = [paths.etcdCa, paths.peerCa];
    const [conf, ...trusted] = [paths.etcdConf, ...authorities].map(
      (path) => this.managed.lastWritten(path)?.text,
    );
    const trust = createHash('sha256').update(trusted.join('')).digest('hex');
    const trustDiffers = started !== undefined && !trusted.includes(undefined) && started.trust !== trust;
    const confDiffers = started !== undefined && changedSettings(started.settings, conf ?? '').length > 0;
    return {
      confDigest: confDiffers ? etcdConfDigest(started.settings) : undefined,
      // Once the CAs are restored, the node's general pending restart reports the difference.
      authorities: trustDiffers ? authorities.filter((path) => this.managed.unrestored().includes(path)) : [],
      dropIns: this.managed.unitPaths.dropIns,
      startedMs: state.startedAt?.getTime(),
    };
  }

  private warn(error: unknown): void {
    this.host.log.warn({ err: error }, 'cannot check or restore the managed files');
  }
}
