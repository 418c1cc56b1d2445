/**
 * An RPC client and server that work over any Channel. Both validate incoming and outgoing messages against a method
 * table, and limit the number of in-flight requests. Every call has a timeout.
 */
import type { CallerRole } from '../enrolment/identity.js';
import { isPreviousRelease, omitAddedFields } from '../previous-release.js';
import { decodeMessage, encodeMessage, type RpcMessage } from './codec.js';
import { Fault, LinkError } from './faults.js';
import { closeCodes, rpcLimits } from './limits.js';
import type { MethodTable, RpcHandlers, RpcParams, RpcResult } from './method-table.js';
import { parseKnownFields } from './unknown-fields.js';

/** A typed client for the RPC methods defined in `T`. */
export interface RpcClient<T extends MethodTable> {
  /**
   * Calls a method. Rejects with:
   * - the server's Fault if the method fails
   * - an `internal` Fault if the response is invalid
   * - a LinkError if there is no response
   * - a ZodError if `params` is invalid, or a RangeError if it is too large
   */
  call<M extends keyof T & string>(
    method: M,
    params: RpcParams<T, M>,
    timeoutMs?: number,
  ): Promise<RpcResult<T, M>>;
}

/** Server callbacks for rejected requests and unexpected errors. Each error is reported once. */
export interface RpcServerEvents {
  onRefused?(
    method: string,
    kind: 'malformed' | 'unknownMethod' | 'invalidParams' | 'unauthorised' | 'busy',
  ): void;
  onError?(method: string, error: unknown): void;
}

/** Timers are injected so that simulated time can drive timeouts. */
export interface RpcTimers {
  start(ms: number, fire: () => void): { cancel(): void };
}

const systemTimers: RpcTimers = {
  start(ms, fire) {
    const timer = setTimeout(fire, ms);
    timer.unref();
    return { cancel: () => clearTimeout(timer) };
  },
};

type Request = Extract<RpcMessage, { kind: 'request' }>;
type RpcResponse = Exclude<RpcMessage, Request>;

/** Creates a client. Once the channel closes, all pending and future calls reject with a LinkError. */
export function rpcClient<T extends MethodTable>(
  channel: RpcChannel,
  table: T,
  timers = systemTimers,
): RpcClient<T> {
  const open = new Map<number, { settle: (response: RpcResponse) => void; fail: (error: Error) => void }>();
  let nextId = 1;
  let closed: LinkError | undefined;

  channel.onFrame((text, attachment) => {
    if (closed !== undefined) return;
    const message = decodeMessage(text, attachment);
    if (message === undefined || message.kind === 'request') {
      end(closeCodes.malformed, 'the peer sent an invalid response');
      channel.close(closeCodes.malformed, 'not a JSON-RPC 2.0 response');
      return;
    }
    // If the call has already timed out, the lookup finds nothing and the late response is dropped.
    open.get(message.id)?.settle(message);
  });
  channel.onClose(end);

  function end(code: number, reason: string): void {
    closed ??= new LinkError(
      'closed',
      reason === '' ? `the connection was closed (code ${code})` : reason,
      code,
    );
    for (const call of [...open.values()]) call.fail(closed);
  }

  return {
    async call(method, params, timeoutMs = rpcLimits.requestMsDefault) {
      const definition = table[method]!;
      const { attachment, ...checked } = definition.params.parse(params) as { attachment?: Uint8Array };
      if (closed !== undefined) throw closed;
      if (open.size >= rpcLimits.requestsInFlightMax) {
        throw new LinkError('overloaded', `${open.size} requests are already in flight`);
      }
      const id = nextId++;
      const frame = encodeMessage({ kind: 'request', id, method, params: checked });
      const response = await new Promise<RpcResponse>((resolve, reject) => {
        const timer = timers.start(timeoutMs, () => finish(() => reject(timeout(method, timeoutMs))));
        const finish = (act: () => void) => {
          timer.cancel();
          open.delete(id);
          act();
        };
        open.set(id, {
          settle: (message) => finish(() => resolve(message)),
          fail: (error) => finish(() => reject(error)),
        });
        channel.send(frame, attachment);
      });
      if (response.kind === 'failure') {
        throw Fault.fromWire(response.error.code, response.error.message, response.error.data?.hint);
      }
      const result = definition.isResultStrict
        ? definition.result.safeParse(response.result)
        : parseKnownFields(definition.result, response.result);
      if (!result.success) {
        const why = `invalid response to ${method}: ${problems(result.error)}`;
        throw new Fault('internal', why, versionHint);
      }
      return result.data as never;
    },
  };
}

/** Serves requests from a caller that has already been authenticated as `role`. */
export function serveRpc<T extends MethodTable, Context>(
  channel: RpcChannel,
  table: T,
  role: CallerRole,
  handlers: RpcHandlers<T, Context>,
  context: Context,
  events: RpcServerEvents = {},
): void {
  let inFlight = 0;
  // For 0.6.0: only a coordinator states its version, so every peer is taken for that release. Delete this with `omitAddedFields`.
  let rejectsUnknownFields = true;
  // Ignore frames that arrive after a close was requested.
  let isClosed = false;
  channel.onClose(() => {
    isClosed = true;
  });
  channel.onFrame((text, attachment) => {
    if (isClosed) return;
    const message = decodeMessage(text, attachment);
    if (message?.kind !== 'request') {
      isClosed = true;
      events.onRefused?.('?', 'malformed');
      channel.close(closeCodes.malformed, 'not a JSON-RPC 2.0 request');
      return;
    }
    if (inFlight >= rpcLimits.requestsInFlightMax) {
      events.onRefused?.(message.method, 'busy');
      reply(message.id, new Fault('busy', `${inFlight} requests are already in flight`));
      return;
    }
    void serve(message);
  });

  // Handles one request. The try block covers everything that can throw, so that a request cannot crash the process.
  // Even encoding the result can throw if the result is too large.
  async function serve({ id, method, params }: Request): Promise<void> {
    inFlight += 1;
    try {
      const result = await response(method, params);
      const { attachment, ...fields } = (result ?? {}) as { attachment?: Uint8Array };
      channel.send(encodeMessage({ kind: 'result', id, result: attachment ? fields : result }), attachment);
    } catch (error) {
      reply(id, asFault(method, error));
    } finally {
      inFlight -= 1;
    }
  }

  async function response(method: string, params: unknown): Promise<unknown> {
    const definition = Object.hasOwn(table, method) ? table[method] : undefined;
    if (definition === undefined) {
      events.onRefused?.(method, 'unknownMethod');
      throw new Fault('unknownMethod', `unknown method ${method}`, versionHint);
    }
    if (!definition.roles.includes(role)) {
      events.onRefused?.(method, 'unauthorised');
      throw new Fault('unauthorised', `role ${role} may not call ${method}`);
    }
    const checked = definition.params.safeParse(params);
    if (!checked.success) {
      events.onRefused?.(method, 'invalidParams');
      throw new Fault('invalidParams', `invalid parameters for ${method}: ${problems(checked.error)}`);
    }
    if (method === 'agent.hello')
      rejectsUnknownFields = isPreviousRelease(
        (checked.data as { coordinatorVersion: string }).coordinatorVersion,
      );
    const result = definition.result.parse(await handlers[method as keyof T](checked.data as never, context));
    return rejectsUnknownFields ? omitAddedFields(method, result) : result;
  }

  function asFault(method: string, error: unknown): Fault {
    if (error instanceof Fault) return error;
    // Log unexpected errors locally and return a generic fault, because the details may be sensitive.
    events.onError?.(method, error);
    return new Fault('internal', `${method} failed with an internal agent error`, "See the agent's log.");
  }

  function reply(id: number, fault: Fault): void {
    const { code, message, hint } = fault;
    const data = hint === undefined ? {} : { data: { hint } };
    channel.send(encodeMessage({ kind: 'failure', id, error: { code, message, ...data } }));
  }
}

const versionHint = 'Check that both sides run the same version.';

function timeout(method: string, ms: number): LinkError {
  return new LinkError('timeout', `${method} timed out after ${ms} ms`);
}

// Reports only the path and message of each validation issue, because the rejected values may be secret.
function problems(error: { issues: readonly { path: readonly PropertyKey[]; message: string }[] }): string {
  return error.issues
    .slice(0, 8)
    .map((issue) => `${issue.path.map(String).join('.') || '(top)'}: ${issue.message}`)
    .join('; ');
}

/**
 * The interface for sending and receiving frames. Production uses a WebSocket over mutual TLS; tests and the simulator
 * provide their own implementations.
 */
export interface RpcChannel {
  /**
   * Queues one frame. Never throws; the channel closes if it cannot send. A parameter or result field named `attachment` travels
   * as raw bytes alongside the JSON text.
   */
  send(text: string, attachment?: Uint8Array): void;
  /**
   * Sets the listener for incoming frames. Any buffered frames are delivered to it immediately. A channel has only one
   * frame listener.
   */
  onFrame(listener: (text: string, attachment?: Uint8Array) => void): void;
  /** Adds a close listener. It is called immediately if the channel is already closed. */
  onClose(listener: (code: number, reason: string) => void): void;
  close(code: number, reason: string): void;
}
