/**
 * Sends readiness notifications, watchdog pings and the node status to systemd. If one of the agent's background loops
 * hangs, the pings stop and systemd restarts the agent. The new process resumes from the state on disk.
 */

import type { Clock, Logger, ServiceNotifier } from '@etcd-agent/platform';
import { Loop } from '../../host/loop.js';
import { findLoopStall, type LoopHeartbeat, type LoopStall } from './stalled-loops.js';

/** Maximum interval between checks for a stalled background loop. */
const checkMsMax = 1_000;
/**
 * Number of pings per watchdog period. It is low because each ping spawns a process, which costs about 10 ms of CPU
 * time.
 */
const pingsPerWatchdog = 3;
/**
 * Time limit for one iteration of a background loop, as a multiple of the watchdog period. The limit must exceed the
 * sum of all timeouts within an iteration, or a slow iteration could be mistaken for a hang. The longest of those
 * timeouts is one minute, for `systemctl daemon-reload`.
 */
const watchdogsPerHeartbeat = 3;
/**
 * A stall is reported only after this many consecutive checks find an overdue heartbeat. A single check is not enough,
 * because every heartbeat briefly appears overdue after the machine resumes from suspend.
 */
const lateChecksMin = 5;
/**
 * Stands in for the watchdog period when systemd's watchdog is disabled. It determines how often the agent resends
 * READY and the status line, and when a background loop is considered stalled.
 */
const unwatchedMs = 90_000;
/** Minimum interval between status line updates. */
const statusMs = 3_000;
/**
 * Number of watchdog pings sent in quick succession at startup. A single ping could be lost, because systemd 239 can
 * drop a message if the sending process has already exited.
 */
const earlyPings = 3;

export interface NotifierOptions {
  readonly clock: Clock;
  readonly log: Pick<Logger, 'warn' | 'error'>;
  readonly notify: ServiceNotifier;
  readonly watchdogMs: number | undefined;
  readonly heartbeats: () => readonly LoopHeartbeat[];
  readonly statusLine: () => string;
  readonly waitingForDisk: () => string | undefined;
}

export interface SystemdNotifier {
  /** Sends STOPPING as the final notification. */
  stop(): Promise<void>;
}

/** Starts the notifier and sends READY immediately. Never throws; if notifications fail, systemd terminates the agent. */
export function startNotifier(parts: NotifierOptions): SystemdNotifier {
  const { clock, log, notify } = parts;
  const watchdogMs = parts.watchdogMs ?? unwatchedMs;
  const pingMs = watchdogMs / pingsPerWatchdog;
  const loop = new Loop();
  let sent = 0;
  let sentMs = Number.NEGATIVE_INFINITY;
  let sentStatus = '';
  let last: LoopStall['kind'] = 'none';
  let late = 0;
  let deaf = false;
  loop.start(clock, { iterate: poll, delayMs: () => Math.min(checkMsMax, pingMs / 2) });
  return {
    async stop() {
      await loop.close();
      await send({ STOPPING: '1', STATUS: 'stopping; etcd keeps running' });
    },
  };

  async function poll(): Promise<void> {
    const nowMs = clock.monotonicMs();
    const currentStall = findLoopStall(
      parts.heartbeats(),
      nowMs,
      watchdogMs * watchdogsPerHeartbeat,
      parts.waitingForDisk,
    );
    late = currentStall.kind === 'none' ? 0 : late + 1;
    const still: LoopStall = late < lateChecksMin ? { kind: 'none' } : currentStall;
    const isNew = still.kind !== last;
    last = still.kind;
    if (still.kind === 'hangs') {
      if (!isNew) return;
      log.error({ why: still.why }, 'the agent is hung; waiting for the watchdog to restart it');
      await send({ STATUS: `${still.why}; the watchdog will restart this agent` });
      return;
    }
    if (still.kind === 'waitsForDisk' && isNew)
      log.warn({ why: still.why }, 'the agent is blocked on disk I/O');
    const status = still.kind === 'waitsForDisk' ? still.why : parts.statusLine();
    const agoMs = nowMs - sentMs;
    const due = agoMs >= pingMs || sent < earlyPings;
    if (!due && (status === sentStatus || agoMs < statusMs)) return;
    sent += 1;
    sentMs = nowMs;
    sentStatus = status;
    await send({ READY: '1', WATCHDOG: '1', STATUS: status });
  }

  async function send(message: Parameters<ServiceNotifier>[0]): Promise<void> {
    try {
      await notify(message);
      deaf = false;
    } catch (error) {
      if (!deaf) log.warn({ err: error }, 'cannot notify systemd');
      deaf = true;
    }
  }
}
