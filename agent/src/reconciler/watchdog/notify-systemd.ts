/**
 * Sends readiness notifications, watchdog pings and the node status to systemd. If one of the agent's background loops
 * hangs, the pings stop and systemd restarts the agent. The new process resumes from the state on disk.
 */

import type { Clock, Logger, NotifyDelivery, NotifyMessage, ServiceNotifier } from '@etcd-agent/platform';
import { Loop } from '../../host/loop.js';
import { findLoopStall, type LoopHeartbeat, type LoopStall } from './stalled-loops.js';

/** Maximum interval between checks for a stalled background loop. */
const checkMsMax = 1_000;
/**
 * Number of pings per watchdog period. It is low because each ping spawns two processes, which cost about 10 ms of CPU
 * time each.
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
/** The delay before a lost ping is repeated. It allows about 200 attempts before the shipped watchdog expires. */
const resendMs = 250;
/** The delay before the next ping if the last one may have been lost. */
const unconfirmedMs = 3_000;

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
  let delivery: NotifyDelivery = 'unknown';
  let sentMs = Number.NEGATIVE_INFINITY;
  let sentStatus = '';
  let last: LoopStall['kind'] = 'none';
  let late = 0;
  let deaf = false;
  const intervalsMs = { confirmed: pingMs, unknown: Math.min(unconfirmedMs, pingMs), lost: resendMs };
  loop.start(clock, {
    iterate: poll,
    delayMs: () => Math.min(checkMsMax, pingMs / 2, intervalsMs[delivery]),
  });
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
      delivery = await send({ STATUS: `${still.why}; the watchdog will restart this agent` });
      return;
    }
    if (still.kind === 'waitsForDisk' && isNew)
      log.warn({ why: still.why }, 'the agent is blocked on disk I/O');
    const status = still.kind === 'waitsForDisk' ? still.why : parts.statusLine();
    const agoMs = nowMs - sentMs;
    const due = delivery === 'lost' || agoMs >= intervalsMs[delivery];
    if (!due && (status === sentStatus || agoMs < statusMs)) return;
    sentMs = nowMs;
    sentStatus = status;
    delivery = await send({ READY: '1', WATCHDOG: '1', STATUS: status });
  }

  async function send(message: NotifyMessage): Promise<NotifyDelivery> {
    try {
      const result = await notify(message);
      deaf = false;
      return result;
    } catch (error) {
      if (!deaf) log.warn({ err: error }, 'cannot notify systemd');
      deaf = true;
      return 'unknown';
    }
  }
}
