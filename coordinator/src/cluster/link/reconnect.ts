/**
 * Replaces a lost connection to an agent when the next call needs it, and repeats the interrupted calls that
 * repeatable-calls.ts allows.
 */
import { DialError } from '@etcd-agent/platform';
import {
  type AgentMethods,
  closeCodes,
  Fault,
  LinkError,
  type RpcClient,
  rpcLimits,
  timers,
} from '@etcd-agent/protocol';
import { showNotice } from '../../base/notices.js';
import { system } from '../../base/system.js';
import { ResponseLostError, SlowCallError } from './dial-error.js';
import { isRepeatable } from './repeatable-calls.js';

/** Outlasts a VPN or Wi-Fi reconnection. */
const networkDownMsMax = 60_000;
const redialMs = 500;
const busyPollMs = 500;
/** Stops a call that itself breaks the connection, for example by crashing the agent. */
const repeatsMax = 5;

/**
 * - `persistent`: dials until the time limit, and notifies the operator.
 * - `once`: dials once, silently. For callers that report an unreachable agent instead of waiting for it.
 * - `never`: for callers that schedule their own connections.
 */
export type ReconnectPolicy = 'persistent' | 'once' | 'never';

export interface AgentConnection extends RpcClient<AgentMethods> {
  /** The agent's spec generation when the connection was opened. */
  readonly generation: number;
  isOpen(): boolean;
  close(): void;
}

export class ReconnectingClient {
  reconnections = 0;
  /** Stays rejected after a failure, so that a command waits for a dead agent only once. */
  private reconnecting: Promise<void> | undefined;
  private generationMin: number;
  private readonly closing = new AbortController();

  constructor(
    private readonly node: string,
    private connection: AgentConnection,
    private readonly dial: () => Promise<AgentConnection>,
    private readonly policy: ReconnectPolicy,
  ) {
    this.generationMin = connection.generation;
  }

  /** `timeoutMs` applies to each attempt. */
  readonly call: RpcClient<AgentMethods>['call'] = async (method, params, timeoutMs) => {
    const { clock } = system;
    const attemptMs = timeoutMs ?? rpcLimits.requestMsDefault;
    // This is the only method that deletes the agent's spec.
    if (method === 'adopt.undo') this.generationMin = 0;
    let repeats = 0;
    let busyUntilMs: number | undefined;
    for (;;) {
      if (this.mayReconnect && !this.connection.isOpen()) {
        this.reconnecting ??= this.reconnect(repeats > 0);
        await this.reconnecting;
      }
      try {
        return await this.connection.call(method, params, timeoutMs);
      } catch (error) {
        if (repeats > 0 && error instanceof Fault && error.retryable) {
          // The agent is probably still running the original request.
          busyUntilMs ??= clock.monotonicMs() + attemptMs;
          if (clock.monotonicMs() >= busyUntilMs) throw error;
          await clock.sleep(busyPollMs);
          continue;
        }
        if (!(error instanceof LinkError) || !this.isInterruption(error, attemptMs)) throw error;
        if (!isRepeatable(method, params)) throw new ResponseLostError(method, error);
        if (repeats === repeatsMax) throw error;
        repeats += 1;
      }
    }
  };

  /** Also fails the calls that are waiting for a new connection. */
  close(): void {
    this.closing.abort(new LinkError('closed', 'the connection was closed', closeCodes.normal));
    this.connection.close();
  }

  private get mayReconnect(): boolean {
    return this.policy !== 'never' && !this.closing.signal.aborted;
  }

  private isInterruption(error: LinkError, attemptMs: number): boolean {
    if (!this.mayReconnect) return false;
    if (error.kind !== 'timeout') return isConnectionReset(error);
    // If packets are dropped, a call can time out before the missed pings close the connection. The repeated call
    // waits until the connection either recovers or closes.
    return this.policy === 'persistent' && attemptMs > rpcLimits.pingMs && !(error instanceof SlowCallError);
  }

  private async reconnect(wasCallInterrupted: boolean): Promise<void> {
    const { clock } = system;
    const startedMs = clock.monotonicMs();
    let networkDownAtMs = startedMs;
    let isAnnounced = false;
    const announce = () => {
      if (isAnnounced || this.policy !== 'persistent') return;
      isAnnounced = true;
      showNotice(`lost the connection to ${this.node}; reconnecting`);
    };
    // An idle connection that is replaced at once needs no notice: the command may have rebooted the host itself.
    if (wasCallInterrupted) announce();
    for (;;) {
      try {
        this.use(await this.dialUnlessClosed());
        if (isAnnounced) showNotice(`reconnected to ${this.node}`);
        return;
      } catch (error) {
        this.closing.signal.throwIfAborted();
        const problem = dialProblem(error);
        const nowMs = clock.monotonicMs();
        if (problem === 'networkDown') networkDownAtMs = nowMs;
        const isLate =
          nowMs - startedMs >= networkDownMsMax || nowMs - networkDownAtMs >= timers.agentDownMsMax;
        if (problem === 'rejected' || this.policy === 'once' || isLate)
          throw new LinkError('closed', `cannot reconnect: ${(error as Error).message}`);
      }
      announce();
      await clock.sleep(redialMs, this.closing.signal);
    }
  }

  private use(connection: AgentConnection): void {
    // The command's plan assumes the spec that the agent had. A rerun detects the loss and checks the node's disk.
    if (connection.generation < this.generationMin) {
      connection.close();
      throw new Error('the agent has lost configuration changes since the command started');
    }
    this.connection = connection;
    this.reconnections += 1;
    this.reconnecting = undefined;
  }

  /** A dial cannot be canceled, so a connection that opens too late is closed. */
  private dialUnlessClosed(): Promise<AgentConnection> {
    const { signal } = this.closing;
    return new Promise((resolve, reject) => {
      const onAbort = () => reject(signal.reason);
      signal.addEventListener('abort', onAbort);
      this.dial()
        .finally(() => signal.removeEventListener('abort', onAbort))
        .then((connection) => (signal.aborted ? connection.close() : resolve(connection)), reject);
    });
  }
}

/** Whether an established TCP connection broke, other than by a rejection that would recur. */
export function isConnectionReset(error: unknown): boolean {
  if (error instanceof DialError) return error.code === 'ECONNRESET' || error.code === 'EPIPE';
  if (!(error instanceof LinkError) || error.kind !== 'closed') return false;
  return error.closeCode !== closeCodes.malformed && error.closeCode !== closeCodes.unauthenticated;
}

function dialProblem(error: unknown): 'networkDown' | 'agentDown' | 'rejected' {
  if (isConnectionReset(error)) return 'networkDown';
  if (error instanceof LinkError && error.kind === 'timeout') return 'agentDown';
  if (!(error instanceof DialError)) return 'rejected';
  switch (error.stage) {
    case 'resolve':
    case 'timeout':
      return 'networkDown';
    case 'connect':
      return error.code === 'ECONNREFUSED' ? 'agentDown' : 'networkDown';
    case 'stalled':
      return 'agentDown';
    case 'tls':
    case 'identity':
    case 'refused':
      return 'rejected';
  }
}
