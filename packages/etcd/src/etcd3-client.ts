/**
 * Creates etcd3 clients that use a single endpoint and never retry. By default, the library picks a random host and
 * retries three times, even for writes. The library is imported lazily, because it parses its .proto files on import,
 * which is slow.
 */
import type { Etcd3, IOptions } from 'etcd3';
import { EtcdError } from './admin.js';
import { attachLogin } from './etcd3-login.js';
import type { Login, LoginSession } from './login-session.js';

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

/** gRPC channel options. The reconnect backoff is short because callers poll etcd while it starts. */
const channelOptions: NonNullable<IOptions['grpcOptions']> = {
  'grpc.initial_reconnect_backoff_ms': 100,
  'grpc.max_reconnect_backoff_ms': 250,
  // Send keepalive pings sparingly. etcd disconnects clients that ping more than once every 5 s or that ping on an idle
  // connection.
  'grpc.keepalive_time_ms': 10_000,
  'grpc.keepalive_timeout_ms': 5_000,
  'grpc.keepalive_permit_without_calls': 0,
  'grpc.enable_retries': 0,
  // Ignore proxy environment variables, because an agent must always connect to etcd directly.
  'grpc.enable_http_proxy': 0,
  'grpc.service_config_disable_resolution': 1,
};

/**
 * Creates an etcd3 client for a single endpoint. `more` holds extra gRPC channel options. Throws the same errors as
 * `connectEtcd`.
 */
export async function openEtcd3(
  connection: EtcdConnection,
  more: NonNullable<IOptions['grpcOptions']> = {},
): Promise<Etcd3> {
  return (await openEtcd3Session(connection, more)).client;
}

/** Like `openEtcd3`, but also returns the client's login session, for calls that bypass the library. */
export async function openEtcd3Session(
  connection: EtcdConnection,
  more: NonNullable<IOptions['grpcOptions']> = {},
): Promise<{ readonly client: Etcd3; readonly session: LoginSession | undefined }> {
  const client = await createClient(connection, more);
  const open = (endpoint: string) => createClient({ ...connection, endpoint }, {});
  return { client, session: connection.login && attachLogin(client, connection, connection.login, open) };
}

async function createClient(
  connection: EtcdConnection,
  more: NonNullable<IOptions['grpcOptions']>,
): Promise<Etcd3> {
  assertConnection(connection);
  // etcd3 is a CommonJS module, so only its default export is available after bundling.
  const { Etcd3 } = (await import('etcd3')).default;
  const { endpoint, deadlineMs } = connection;
  try {
    return new Etcd3({
      hosts: endpoint,
      credentials: {
        rootCertificate: Buffer.from(connection.ca),
        certChain: Buffer.from(connection.cert),
        privateKey: Buffer.from(connection.key),
      },
      grpcOptions: { ...channelOptions, ...more },
      // Compute the deadline for each call, because gRPC expects an absolute time.
      defaultCallOptions: () => ({ deadline: Date.now() + deadlineMs }),
      faultHandling: { global: sendOnce, host: () => sendOnce },
    });
  } catch (cause) {
    throw new EtcdError('tls', endpoint, `the certificates cannot be used: ${String(cause)}`, cause);
  }
}

/**
 * The etcd3 library's policy type for retries and circuit breaking. `sendOnce` disables both, so the caller must handle
 * failures.
 */
type FaultPolicy = NonNullable<NonNullable<IOptions['faultHandling']>['global']>;
const sendOnce = {
  execute: async (call: (context: { signal: AbortSignal }) => unknown, signal?: AbortSignal) =>
    call({ signal: signal ?? new AbortController().signal }),
  onSuccess: () => ({ dispose: () => {} }),
  onFailure: () => ({ dispose: () => {} }),
} as unknown as FaultPolicy;

/** Throws RangeError if the endpoint or the deadline is invalid. */
export function assertConnection({ endpoint, deadlineMs }: EtcdConnection): void {
  if (!/^https:\/\/[^/?#@\s]+:\d+$/.test(endpoint)) {
    throw new RangeError(
      `an etcd endpoint must have the form https://host:port, not ${JSON.stringify(endpoint)}`,
    );
  }
  if (!Number.isFinite(deadlineMs) || deadlineMs <= 0) {
    throw new RangeError(`deadlineMs must be positive, not ${deadlineMs}`);
  }
}
