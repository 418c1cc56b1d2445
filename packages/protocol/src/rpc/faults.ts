/**
 * RPC errors that are sent to the caller. Each Fault has a kind and an optional hint for the operator. The kind
 * determines whether the call can be retried. Stack traces and underlying errors are never sent.
 */
import { rpcLimits } from './limits.js';

/** JSON-RPC error codes: the five standard codes, followed by our own. */
export const rpcFaultCodes = {
  malformed: -32700,
  invalidRequest: -32600,
  unknownMethod: -32601,
  invalidParams: -32602,
  internal: -32603,
  /** The caller's role does not have permission to call this method. */
  unauthorised: 4001,
  /** A safety check rejected the request; nothing was changed. */
  refused: 4002,
  /** The spec generation in the request is older than the one that the agent has. */
  staleGeneration: 4003,
  /** Too many concurrent requests; retry later. */
  busy: 4004,
  /** The operation failed on the host, for example because of an I/O error, a permission error or a missing binary. */
  failed: 4005,
} as const;
export type RpcFaultKind = keyof typeof rpcFaultCodes;

const kindsByCode = new Map<number, RpcFaultKind>(
  Object.entries(rpcFaultCodes).map(([kind, code]) => [code, kind as RpcFaultKind]),
);

/**
 * If the hint of an enrolment refusal names this option, the token was accepted but the host belongs to another
 * coordinator. The fault carries no other identifier, so the value is part of the wire protocol.
 */
export const replaceCoordinatorOption = '--replace-coordinator';

/** An expected error that an RPC handler throws to report a failure to the caller. */
export class Fault extends Error {
  override readonly name = 'Fault';
  /** A suggested fix, as a single sentence or command. */
  readonly hint: string | undefined;

  constructor(
    readonly kind: RpcFaultKind,
    message: string,
    hint?: string,
    options?: ErrorOptions,
  ) {
    // Truncate the message and hint so that they never exceed the protocol's length limit.
    super(message.slice(0, rpcLimits.messageCharsMax), options);
    this.hint = hint?.slice(0, rpcLimits.messageCharsMax);
  }

  get retryable(): boolean {
    return this.kind === 'busy';
  }

  get code(): number {
    return rpcFaultCodes[this.kind];
  }

  /** Builds a fault from an error response. Unknown codes map to `internal`. */
  static fromWire(code: number, message: string, hint: string | undefined): Fault {
    return new Fault(kindsByCode.get(code) ?? 'internal', message, hint);
  }
}

/** The connection closed or the call timed out, so the outcome of the call is unknown. */
export class LinkError extends Error {
  override readonly name = 'LinkError';
  constructor(
    readonly kind: 'closed' | 'timeout' | 'overloaded',
    message: string,
    readonly closeCode?: number,
  ) {
    super(message);
  }
}
