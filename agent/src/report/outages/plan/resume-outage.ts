/** Decides which outage of the local member a starting agent inherits. Times are on the wall clock. */

import { cleanShutdownDetail, type OutageReport } from '@etcd-agent/protocol';
import type { NamedCause } from './outage-cause.js';
import type { Interval } from './own-outages.js';

export interface OutageMemory {
  readonly bootId: string;
  /** When the member had last served at the time of writing. Absent if it never has. */
  readonly servedMs?: number | undefined;
  /** Set only by an orderly stop of the agent. `work` is the command that was running. */
  readonly stop?: { readonly work?: string | undefined } | undefined;
  readonly open: readonly OutageReport[];
}

/** A running agent saves the time of a served read at least this often. */
const savedMsMax = 90_000;
/** A shutdown stops etcd or the network at most this long before it stops the agent. */
const shutdownMsMax = 30_000;
/** An agent that stopped earlier than this before the boot may have been stopped on its own, before a power cut. */
const cleanRebootMsMax = 10 * 60_000;

export interface Boot {
  readonly id: string;
  readonly atMs: number;
}

interface AgentStart {
  readonly member: string;
  readonly boot: Boot;
  readonly servedMs: number;
  /** When etcd was started, or the current time if it is not running. */
  readonly etcdStartMs: number;
}

export function resumeOutage(memory: OutageMemory, start: AgentStart): Interval | undefined {
  const { member, boot, etcdStartMs } = start;
  const { stop } = memory;
  const open = memory.open.find((each) => each.member === member);
  if (memory.bootId === boot.id) return open;
  const isClean = stop !== undefined && boot.atMs - start.servedMs < cleanRebootMsMax;
  const reboot: NamedCause =
    stop?.work === undefined
      ? { cause: 'reboot', detail: isClean ? cleanShutdownDetail : '' }
      : { cause: 'planned', detail: stop.work };
  if (open !== undefined) {
    const isShutdown =
      stop !== undefined &&
      ['stopped', 'wrongAddress', 'unresponsive', 'unknown'].includes(open.cause) &&
      open.stillDownMs - open.downMs < shutdownMsMax;
    return isShutdown ? { ...open, ...reboot } : open;
  }
  // The clock may be behind after a boot.
  const servedMs = Math.min(start.servedMs, etcdStartMs);
  const bootMs = Math.min(Math.max(boot.atMs, servedMs), etcdStartMs);
  // etcd may have outlived a stopped agent by any time.
  const downMs = stop === undefined ? Math.min(servedMs + savedMsMax, bootMs) : bootMs;
  return { ...reboot, member, basis: 'own', servedMs, downMs, stillDownMs: etcdStartMs };
}
