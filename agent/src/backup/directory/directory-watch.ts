/** Keeps `snapshots.dir` behind the gate, and reports a directory that is hung, unmounted, full or left behind. */

import { resolve } from 'node:path';
import {
  type DirectoryProbe,
  DirectoryUnavailableError,
  isWithinDirectory,
  probeDirectory,
} from '@etcd-agent/platform';
import { type MemberSpec, timers } from '@etcd-agent/protocol';
import { shellQuote } from '@etcd-agent/protocol/shell-quote';
import type { Healer } from '../../heal/healer.js';
import type { AgentHost } from '../../host/agent-host.js';
import { Loop } from '../../host/loop.js';
import { DirectoryGate } from './directory-gate.js';
import { inspectDirectory } from './inspect-directory.js';
import { findLeftSnapshots, remedyCharsMax } from './previous-directories.js';

/** The disk budget reports a smaller shortage. */
const freeBytesMin = 1024 ** 2;
/** The protocol's limit. */
const reasonCharsMax = 1_000;

interface Problem {
  readonly reason: string;
  readonly remedy: string;
}

export class SnapshotDirectoryWatch {
  readonly gate: DirectoryGate;
  /** Called after each check that finds the directory hung or unmounted. */
  onUnavailable: () => Promise<void> = async () => {};
  onResolved: () => void = () => {};
  private readonly currentLoop = new Loop();
  private readonly previousLoop = new Loop();
  private readonly closing = new AbortController();
  private spec: MemberSpec | undefined;
  private writeProblem: Problem | undefined;
  private uncover: () => void = () => {};

  constructor(
    private readonly host: Pick<AgentHost, 'files' | 'paths' | 'clock' | 'store' | 'heal' | 'log'>,
    private readonly healer: Pick<Healer, 'conditions' | 'events'>,
    probe = probeDirectory,
  ) {
    const limits = { timeoutMs: timers.directoryMsMax, signal: this.closing.signal };
    this.gate = new DirectoryGate(host.clock, async (directory) => {
      const found = await probe(directory, limits);
      const isCurrent = directory === this.path;
      if (isCurrent) this.writeProblem = writeProblemOf(directory, found);
      await inspectDirectory(host, directory, found, isCurrent ? 'current' : 'other');
    });
  }

  get path(): string {
    return resolve(this.spec?.snapshots?.dir ?? this.host.paths.snapshotsDir);
  }

  /** According to the latest probe. */
  get isWritable(): boolean {
    return this.writeProblem === undefined;
  }

  start(): void {
    const { clock, log } = this.host;
    const onError = (error: unknown) => log.warn({ err: error }, 'cannot check the snapshot directory');
    this.currentLoop.start(clock, {
      iterate: () => this.checkCurrent(),
      delayMs: () => timers.diskSampleMs,
      onError,
    });
    this.previousLoop.start(clock, {
      iterate: () => this.checkPrevious(),
      delayMs: () => timers.stateCheckMs,
      onError,
    });
  }

  /** Call this after closing the directory's users, because only a probe releases them from a hung mount. */
  async close(): Promise<void> {
    this.closing.abort();
    await Promise.all([this.currentLoop.close(), this.previousLoop.close()]);
  }

  onSpec(spec: MemberSpec | undefined): void {
    if (spec === this.spec) return;
    const uncoverPrevious = this.uncover;
    this.spec = spec;
    this.uncover = this.cover(this.path);
    uncoverPrevious();
    this.currentLoop.wake();
    this.previousLoop.wake();
  }

  /** Also covers a proposed or previous directory while `act` runs. */
  including<T>(directory: string | undefined, act: () => Promise<T>): Promise<T> {
    if (directory === undefined) return act();
    const uncover = this.cover(resolve(directory));
    return act().finally(uncover);
  }

  async checkCurrent(): Promise<void> {
    this.onSpec(await this.host.store.spec());
    const { path } = this;
    if (!this.gate.covers(path)) return this.report('snapshotDirUnavailable', undefined);
    try {
      await this.gate.refresh(path);
      await this.report('snapshotDirUnavailable', this.writeProblem);
    } catch (error) {
      if (!(error instanceof DirectoryUnavailableError)) throw error;
      if (this.closing.signal.aborted) return;
      await this.report('snapshotDirUnavailable', { reason: error.message, remedy: error.remedy });
      await this.onUnavailable();
    }
  }

  async checkPrevious(): Promise<void> {
    const { host, spec, path } = this;
    const left = spec && (await findLeftSnapshots(host, spec, path, (...args) => this.including(...args)));
    await this.report('snapshotsLeftBehind', left);
  }

  /** Healing must never wait at the gate. If the disk of these paths fails, their own guards report it. */
  private cover(directory: string): () => void {
    const { stateDir, runDir, etcdConfigDir, snapshotsDir } = this.host.paths;
    const essential = [stateDir, runDir, etcdConfigDir, this.spec?.etcd.dataDir, this.spec?.etcd.walDir];
    const isEssential = essential.some((path) => path !== undefined && isWithinDirectory(path, directory));
    return isEssential || directory === snapshotsDir ? () => {} : this.gate.add(directory);
  }

  private async report(
    rule: 'snapshotDirUnavailable' | 'snapshotsLeftBehind',
    problem: Problem | undefined,
  ): Promise<void> {
    const { conditions, events } = this.healer;
    const reported = conditions.find(rule)?.reason;
    if (problem !== undefined) {
      const { remedy } = problem;
      const reason = problem.reason.slice(0, reasonCharsMax);
      conditions.raise(rule, reason, remedy.length <= remedyCharsMax ? { remedy } : undefined);
      if (reason !== reported) await events.record('waiting', rule, reason);
    } else if (reported !== undefined) {
      conditions.clear(rule);
      this.onResolved();
      await events.record('done', rule, `resolved: ${reported}`.slice(0, reasonCharsMax));
    }
  }
}

/** Such a directory stays open, because its snapshots can still be read. */
function writeProblemOf(directory: string, found: DirectoryProbe): Problem | undefined {
  if (found.kind !== 'responds') return undefined;
  if (!found.isWritable)
    return {
      reason: `${directory} is not writable`,
      remedy: `findmnt -T ${shellQuote(found.path)}   # if it is ro, remount it; otherwise check the permissions and the agent's sandbox`,
    };
  if (found.freeBytes >= freeBytesMin) return undefined;
  return {
    reason: `the file system of ${directory} is full`,
    remedy: `free up disk space; check usage with: df -h ${shellQuote(directory)}`,
  };
}
