/** Smoke-tests a throwaway etcd instance by sending the kinds of requests that clients and agents depend on. */
import { type EtcdAdmin, EtcdError, type EtcdVersion, featuresOf, typicalValueBytes } from '@etcd-agent/etcd';
import { acceptsConnections, type Clock, observeUntil } from '@etcd-agent/platform';
import { formatDuration } from '@etcd-agent/protocol';
import type { AgentHost } from '../../host/agent-host.js';
import { membershipLock } from '../../member/cluster-lock.js';
import type { RehearsalEtcd } from './rehearsal-etcd.js';

/**
 * Timeout for the whole smoke test, which normally takes about 0.2 s. The limit is generous enough that only a hung
 * etcd exceeds it, even on an overloaded host.
 */
const serveMsMax = 60_000;
const callMsMax = 15_000;
const pollMs = 15;
const retryMs = 100;
/**
 * Number of times that etcd must reject a request before the test fails. Retrying gives a crashing etcd time to exit,
 * so that the crash is reported rather than the rejected request.
 */
const rejectionsMax = 3;

type Host = Pick<AgentHost, 'clock' | 'connectEtcd'>;

/** Builds the list of test requests. Each must be safe to retry and must throw an EtcdError on failure. */
export type SmokeTestRequests = (admin: EtcdAdmin) => [action: string, send: () => Promise<unknown>][];

/** Sends the test requests to etcd. Returns a description of the first failure, or undefined if all succeed. */
export async function runSmokeTest(
  host: Host,
  etcd: RehearsalEtcd,
  requests: SmokeTestRequests,
  cancelled = new Promise<void>(() => {}),
): Promise<string | undefined> {
  const endpoint = `https://127.0.0.1:${etcd.clientPort}`;
  const admin = await host.connectEtcd({ endpoint, ...etcd.credentials, deadlineMs: callMsMax });
  const finished = new AbortController();
  // The race below enforces the timeout. Its end aborts every sleep, and thereby the polling.
  const clock: Clock = {
    now: () => host.clock.now(),
    monotonicMs: () => host.clock.monotonicMs(),
    sleep: (ms) => host.clock.sleep(ms, finished.signal),
  };
  let current = 'start';

  async function sendRequests(): Promise<string | undefined> {
    // Poll until the port is open, because gRPC would back off for 100 ms after a refused connection.
    const isOpen = () => acceptsConnections('127.0.0.1', etcd.clientPort, callMsMax);
    await observeUntil(isOpen, Boolean, { clock, everyMs: pollMs, untilMs: Infinity });
    for (const [action, send] of requests(admin)) {
      current = action;
      const rejection = await retry(send, clock);
      if (rejection !== undefined) return `cannot ${action}: ${rejection}`;
    }
    return undefined;
  }

  try {
    const outcome = await Promise.race([
      sendRequests(),
      etcd.exited.then((exit) => ({ exit })),
      clock.sleep(serveMsMax).then(() => `did not ${current} within ${formatDuration(serveMsMax)}`),
      cancelled.then(() => 'was stopped because the coordinator disconnected'),
    ]);
    return typeof outcome === 'object' ? `exited: ${outcome.exit}` : outcome;
  } finally {
    finished.abort();
    admin.close();
  }
}

export function defaultSmokeTestRequests(
  admin: EtcdAdmin,
  version: EtcdVersion,
): ReturnType<SmokeTestRequests> {
  const addLearner = async () => {
    if (!featuresOf(version).learners || (await admin.memberList({ linearizable: false })).length > 1) return;
    // etcd will try to connect to the new learner's peer URL. Point that URL at the test instance itself so that no
    // other server is contacted.
    await admin.memberAdd([admin.endpoint], 'learner');
  };
  const expectNoAlarm = async () => {
    const [alarm] = await admin.alarms();
    if (alarm !== undefined) throw new EtcdError('alarmed', admin.endpoint, `${alarm.type} is active`);
  };
  return [
    ['write a key', () => admin.put('rehearsal', 'x'.repeat(typicalValueBytes))],
    [
      'grant the lock that agents use for membership changes',
      () => admin.lock(membershipLock.key, 'rehearsal', serveMsMax / 1000),
    ],
    ['add a learner', addLearner],
    ['run without raising an alarm', expectNoAlarm],
  ];
}

/**
 * Retries a request until it succeeds or etcd has rejected it `rejectionsMax` times. Returns etcd's error message, or
 * undefined on success. Transient errors, such as timeouts, do not count as rejections.
 */
async function retry(send: () => Promise<unknown>, clock: Clock): Promise<string | undefined> {
  let rejections = 0;
  const attempt = async () => {
    try {
      await send();
      return undefined;
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      if (!error.retryable) rejections += 1;
      return error.reason;
    }
  };
  const isFinal = (reason: string | undefined) => reason === undefined || rejections === rejectionsMax;
  return observeUntil(attempt, isFinal, { clock, everyMs: retryMs, untilMs: Infinity });
}
