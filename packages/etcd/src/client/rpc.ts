/**
 * The connection that every etcd client is built on. It adds the deadline and the auth token to a call and converts its
 * errors to {@link EtcdError}. It never retries a call and never fails over to another endpoint.
 */

import { encodeMessage, ProtobufMessage } from '../protobuf.js';
import { EtcdError } from './admin.js';
import { asEtcdError } from './etcd3-errors.js';
import { type Authorizer, type Login, LoginSession } from './login-session.js';

/** Connection settings for one etcd endpoint. Certificates are not reloaded, so reconnect after a renewal. */
export interface EtcdConnection {
  /** "https://host:port". The host name or IP address must be listed in the server's certificate. */
  readonly endpoint: string;
  /** The PEM-encoded certificate of the CA that signed the server's certificate. */
  readonly ca: string;
  /** The client certificate and its key, in PEM format. */
  readonly cert: string;
  readonly key: string;
  /** Used only if etcd denies a call. */
  readonly login?: Login | undefined;
  /** Timeout for each call, including the time to connect. */
  readonly deadlineMs: number;
}

export type RpcMetadata = Readonly<Record<string, string>>;

/** A transport for unary gRPC calls. A failed call throws an Error whose message starts with the gRPC status. */
export interface RpcChannel {
  /** `responseBytesMax` replaces the channel's limit for this call. The etcd3 library's transport ignores it. */
  call(
    path: string,
    request: Uint8Array,
    deadlineMs: number,
    metadata?: RpcMetadata,
    responseBytesMax?: number,
  ): Promise<Uint8Array>;
  close(): void;
}

/** Throws if the PEM data is invalid. */
export type RpcChannelFactory = (server: Omit<EtcdConnection, 'deadlineMs'>) => RpcChannel;

/**
 * Connects to a managed member. Throws RangeError if the endpoint is not https or the deadline is not positive. Throws
 * an EtcdError of kind `tls` if the PEM data is invalid.
 */
export function openRpc(connection: EtcdConnection, open: RpcChannelFactory): Rpc {
  assertConnection(connection);
  const { endpoint, deadlineMs, login } = connection;
  const openAnonymous = (at: string) => openRpc({ ...connection, endpoint: at, login: undefined }, open);
  const session =
    login &&
    new LoginSession(endpoint, login.name, async (at) => {
      const member = at === endpoint ? rpc : openAnonymous(at);
      try {
        return await member.authenticate(login);
      } finally {
        if (member !== rpc) member.close();
      }
    });
  const rpc: Rpc = new Rpc(endpoint, openChannel(connection, open), deadlineMs, session);
  return rpc;
}

export class Rpc {
  constructor(
    readonly endpoint: string,
    private readonly channel: RpcChannel,
    private readonly deadlineMs: number,
    private readonly authorizer?: Authorizer,
  ) {}

  /** Calls a method such as `Maintenance/Status` and decodes the response. */
  call(
    method: string,
    request = encodeMessage(),
    deadlineMs = this.deadlineMs,
    responseBytesMax?: number,
  ): Promise<ProtobufMessage> {
    return this.authorized(async (metadata) => {
      return new ProtobufMessage(
        await this.channel.call(grpcMethodPath(method), request, deadlineMs, metadata, responseBytesMax),
      );
    });
  }

  /** Like `call`, but takes the full gRPC path and leaves decoding to the caller. */
  exchange(path: string, request: Uint8Array): Promise<Uint8Array> {
    return this.authorized((metadata) => this.channel.call(path, request, this.deadlineMs, metadata));
  }

  /** Runs `send` with the auth token, and once more if etcd requires a new token. */
  authorized<T>(send: (metadata: RpcMetadata) => Promise<T>): Promise<T> {
    const withToken = (token?: string) => send(token === undefined ? {} : { token });
    return asEtcdError(this.endpoint, () => this.authorizer?.call(withToken) ?? withToken());
  }

  /** Logs in and returns the auth token. Requires quorum. */
  authenticate({ name, password }: Login): Promise<string> {
    return asEtcdError(this.endpoint, async () => {
      const request = encodeMessage(name, password());
      return new ProtobufMessage(
        await this.channel.call(grpcMethodPath('Auth/Authenticate'), request, this.deadlineMs, {}),
      ).text(2);
    });
  }

  /** Closes the connection and fails any calls in flight. Safe to call more than once. */
  close(): void {
    this.channel.close();
  }
}

export function grpcMethodPath(method: string): string {
  return `/etcdserverpb.${method}`;
}

function openChannel(connection: EtcdConnection, open: RpcChannelFactory): RpcChannel {
  try {
    return open(connection);
  } catch (cause) {
    const why = `the certificates cannot be used: ${String(cause)}`;
    throw new EtcdError('tls', connection.endpoint, why, cause);
  }
}

function assertConnection({ endpoint, deadlineMs }: EtcdConnection): void {
  if (!/^https:\/\/[^/?#@\s]+:\d+$/.test(endpoint)) {
    throw new RangeError(
      `an etcd endpoint must have the form https://host:port, not ${JSON.stringify(endpoint)}`,
    );
  }
  if (!Number.isFinite(deadlineMs) || deadlineMs <= 0) {
    throw new RangeError(`deadlineMs must be positive, not ${deadlineMs}`);
  }
}
