/**
 * Reports a stalled data, WAL or state disk. A stall can block the healing loop and Node's whole thread pool, so the
 * samples use only synchronous reads of /proc and /sys. A second loop, which may block, finds the disks and etcd's PID.
 */
import { realpath } from 'node:fs/promises';
import {
  blockedThreads,
  completedWrites,
  type Mount,
  mountAt,
  oldestPendingPath,
  readMounts,
} from '@etcd-agent/platform';
import { formatDuration, timers } from '@etcd-agent/protocol';
import type { Healer } from '../../heal/healer.js';
import type { AgentHost } from '../../host/agent-host.js';
import { Loop } from '../../host/loop.js';
import { type StallTracking, stallIntervalsMin, trackStall } from './plan/track-stall.js';

interface Directory {
  readonly role: 'data' | 'WAL' | 'agent state';
  readonly path: string;
  readonly mount: Mount;
}

interface DiskWait {
  readonly waitId: string;
  /** The devices that the thread may be waiting for. */
  readonly devices: readonly string[];
}

export class StalledDiskWatch {
  private readonly locating = new Loop();
  private readonly sampling = new Loop();
  private mounts: readonly Mount[] = [];
  private directories: readonly Directory[] = [];
  private etcdPid: number | undefined;
  /** By device. */
  private tracking: ReadonlyMap<string, StallTracking> = new Map();
  private stall: { readonly disk: string; readonly sinceMs: number } | undefined;

  constructor(
    private readonly host: AgentHost,
    private readonly healer: Pick<Healer, 'conditions' | 'events'>,
  ) {}

  start(): void {
    const { clock, log } = this.host;
    const task = {
      delayMs: () => timers.diskSampleMs,
      onError: (error: unknown) => log.debug({ err: error }, 'cannot check for a stalled disk'),
    };
    this.locating.start(clock, { ...task, iterate: () => this.locate() });
    this.sampling.start(clock, { ...task, iterate: async () => this.report(this.sample()) });
  }

  async close(): Promise<void> {
    await Promise.all([this.locating.close(), this.sampling.close()]);
  }

  private async locate(): Promise<void> {
    const { store, services, paths } = this.host;
    const spec = await store.spec();
    if (spec === undefined) return;
    const mounts = await readMounts();
    const directory = async (role: Directory['role'], path: string | undefined): Promise<Directory[]> => {
      if (path === undefined) return [];
      const mount = mountAt(mounts, await realpath(path).catch(() => path));
      return mount === undefined ? [] : [{ role, path, mount }];
    };
    this.directories = [
      ...(await directory('data', spec.etcd.dataDir)),
      ...(await directory('WAL', spec.etcd.walDir)),
      ...(await directory('agent state', paths.stateDir)),
    ];
    this.mounts = mounts;
    const service = await services.observeCached();
    // The previous PID is kept, because not even SIGKILL ends a thread that waits for the disk.
    if ('pid' in service && service.pid !== undefined) this.etcdPid = service.pid;
  }

  /** Returns the directories whose disk is stalled. */
  private sample(): Directory[] {
    const waits = [...this.etcdWaits(), ...this.agentWaits()];
    const tracking = new Map<string, StallTracking>();
    for (const device of new Set(waits.flatMap(({ devices }) => devices))) {
      const waitIds = waits.filter(({ devices }) => devices.includes(device)).map(({ waitId }) => waitId);
      const sample = { waitIds, completedWrites: completedWrites(device) };
      tracking.set(device, trackStall(this.tracking.get(device), sample));
    }
    this.tracking = tracking;
    return this.directories.filter(({ mount }) => tracking.get(mount.device)?.isStalled);
  }

  private etcdWaits(): DiskWait[] {
    if (this.etcdPid === undefined) return [];
    const candidates = this.directories.filter(({ role }) => role !== 'agent state');
    return blockedThreads(this.etcdPid).map(({ waitId, path }) => ({
      waitId,
      devices: path === undefined ? candidates.map(({ mount }) => mount.device) : this.devicesOf(path),
    }));
  }

  private agentWaits(): DiskWait[] {
    const pendingPath = oldestPendingPath();
    if (pendingPath === undefined) return [];
    return blockedThreads(process.pid).map(({ waitId, path }) => ({
      waitId,
      devices: this.devicesOf(path ?? pendingPath),
    }));
  }

  private devicesOf(path: string): string[] {
    // A watched directory may be a symlink to another disk, which cannot be resolved without that disk.
    const aliases = this.directories.map((each) => ({ ...each.mount, mountPoint: each.path }));
    const mount = mountAt([...this.mounts, ...aliases], path);
    return mount === undefined ? [] : [mount.device];
  }

  private report(stalled: readonly Directory[]): void {
    const [first] = stalled;
    if (first === undefined) {
      this.resolve();
      return;
    }
    const nowMs = this.host.clock.monotonicMs();
    const sinceMs = this.stall?.sinceMs ?? nowMs - stallIntervalsMin * timers.diskSampleMs;
    const mounts = new Set(stalled.map(({ mount }) => `${mount.source} at ${mount.mountPoint}`));
    const disk = `the disk ${[...mounts].join(' or ')} (${stalled.map(({ role }) => role).join(', ')})`;
    this.stall = { disk, sinceMs };
    this.healer.conditions.raise(
      'diskStalled',
      `${disk} has been stalled for ${formatDuration(nowMs - sinceMs)}`,
      {
        mountPoint: first.mount.mountPoint,
      },
    );
  }

  /** The event is recorded only now, because the agent's log is synchronous and may be on that disk. */
  private resolve(): void {
    if (this.stall === undefined) return;
    const { disk, sinceMs } = this.stall;
    const duration = formatDuration(this.host.clock.monotonicMs() - sinceMs);
    this.stall = undefined;
    this.healer.conditions.clear('diskStalled');
    void this.healer.events.record('done', 'diskStalled', `${disk} was stalled for ${duration}`);
  }
}
