/**
 * The two uses of the etcd3 library: its gRPC connection as an `RpcChannel`, and its typed services on top of an
 * {@link Rpc}. The library is imported lazily, because it parses its .proto files on import, which is slow.
 *
 * Calls bypass the library's dispatcher. It retries three times, even for writes, logs in before the first call of every
 * client, which requires quorum, and retries a rejected token forever.
 */
import type { AuthClient, ClusterClient, ICallable, IOptions, KVClient, LeaseClient } from 'etcd3';
import { asEtcdError } from './etcd3-errors.js';
import type { Rpc, RpcChannelFactory } from './rpc.js';

interface Etcd3Services {
  readonly kv: KVClient;
  readonly lease: LeaseClient;
  readonly cluster: ClusterClient;
  readonly auth: AuthClient;
}

/** Runs `use` with the library's services, whose unary calls go through `rpc`. Throws only EtcdError. */
export function withEtcd3<T>(rpc: Rpc, use: (etcd: Etcd3Services) => Promise<T>): Promise<T> {
  return asEtcdError(rpc.endpoint, async () => {
    const { etcd3, stubs } = await library();
    const dispatcher: ICallable<unknown> = {
      async exec(service, method, request) {
        const stub = await stubs.withConnection(service, ({ client }) => Reflect.get(client, method));
        const reply = await rpc.exchange(stub.path, stub.requestSerialize(request));
        return stub.responseDeserialize(bufferOf(reply));
      },
      withConnection: () => Promise.reject(new Error('streaming calls do not use the etcd3 library')),
      markFailed: () => {},
      callOptionsFactory: undefined,
    };
    return use({
      kv: new etcd3.KVClient(dispatcher),
      lease: new etcd3.LeaseClient(dispatcher),
      cluster: new etcd3.ClusterClient(dispatcher),
      auth: new etcd3.AuthClient(dispatcher),
    });
  });
}

/**
 * Loads the library and returns its transport. A channel connects on its first call and reconnects as needed.
 * @param responseBytesMax larger responses fail with `tooLarge`. The default is 4 MiB.
 */
export async function etcd3Transport(responseBytesMax = 4 * 1024 ** 2): Promise<RpcChannelFactory> {
  const { etcd3, poolOf } = await library();
  return ({ endpoint, ca, cert, key }) => {
    const pool = poolOf({
      hosts: endpoint,
      credentials: {
        rootCertificate: Buffer.from(ca),
        certChain: Buffer.from(cert),
        privateKey: Buffer.from(key),
      },
      grpcOptions: { ...channelOptions, 'grpc.max_receive_message_length': responseBytesMax },
    });
    return {
      async call(path, request, deadlineMs, headers = {}) {
        // The reply is wrapped so that the pool does not await it, because failures would open its circuit breaker.
        const { reply } = await pool.withConnection('KV', ({ resource, client, metadata }) => ({
          reply: new Promise<Uint8Array>((resolve, reject) => {
            for (const [name, value] of Object.entries(headers)) metadata.set(name, value);
            const options = { deadline: Date.now() + deadlineMs };
            client.makeUnaryRequest(path, bufferOf, bufferOf, request, metadata, options, (error, bytes) => {
              if (error === null) return resolve(bytes!);
              // Discard the connection, so that the next call does not wait for the reconnect backoff.
              if (etcd3.isRecoverableError(etcd3.castGrpcError(error))) resource.resetAllServices();
              reject(error);
            });
          }),
        }));
        return reply;
      },
      close: () => pool.close(),
    };
  };
}

/** Loads the library and creates its gRPC stubs ahead of their first use. Opens no connection. */
export async function preloadEtcd3(): Promise<void> {
  const { stubs } = await library();
  for (const service of ['KV', 'Lease', 'Cluster'] as const) await stubs.withConnection(service, () => {});
}

/** Returns a Buffer that shares its memory with the given bytes. */
export function bufferOf({ buffer, byteOffset, length }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, length);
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
  // HTTP/2's default window allows only 64 KiB per round trip. The reply to a keepalive ping can queue behind a whole
  // window, so a larger one could cause a timeout on a slow network.
  'grpc-node.flow_control_window': 1024 ** 2,
  'grpc.enable_retries': 0,
  // Ignore proxy environment variables, because an agent must always connect to etcd directly.
  'grpc.enable_http_proxy': 0,
  'grpc.service_config_disable_resolution': 1,
};

let loading: ReturnType<typeof load> | undefined;

function library(): ReturnType<typeof load> {
  loading ??= load();
  return loading;
}

async function load() {
  // etcd3 is a CommonJS module, so only its default export is available after bundling.
  const etcd3 = (await import('etcd3')).default;
  class Client extends etcd3.Etcd3 {
    readonly connections = this.pool;
  }
  const poolOf = (options: IOptions) => new Client(options).connections;
  // This pool never connects. Its gRPC stubs supply the path and the protobuf codec of each method.
  return { etcd3, poolOf, stubs: poolOf({ hosts: 'unused.invalid', grpcOptions: channelOptions }) };
}
