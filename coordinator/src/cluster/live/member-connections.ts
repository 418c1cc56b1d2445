/** Keeps one connection to each etcd member between observations. */
import { connectMemberClient, EtcdError } from '@etcd-agent/etcd';
import { GrpcError, grpcStatus, openGrpcClient } from '@etcd-agent/platform';
import type { MemberClientFactory } from '../members/probe-members.js';
import { liveStatusLimits } from './limits.js';

type Server = Parameters<typeof openGrpcClient>[0];
type Calls = ReturnType<typeof openGrpcClient>;

interface Connection {
  readonly identity: string;
  readonly calls: Calls;
  readonly openedAtMs: number;
  hasResponded: boolean;
  isBroken: boolean;
  testWrite?: Promise<void> | undefined;
}

export class MemberConnections {
  private connections: Connection[] = [];

  constructor(
    private readonly open = openGrpcClient,
    private readonly nowMs = () => performance.now(),
  ) {}

  readonly connect: MemberClientFactory = (options) => {
    const reader = connectMemberClient(options, (server) => {
      // Connect now, because `connectMemberClient` reports unusable certificates at this point.
      this.connectionTo(server);
      return { call: (...request) => this.call(server, request), close: () => {} };
    });
    return { ...reader, probeWrite: () => testWriteOnce(this.connectionTo(options), reader.probeWrite) };
  };

  /** Closes broken and old connections. Call this between observations, when no call is in flight. */
  closeExpired(reuseMs: number = liveStatusLimits.reuseMs): void {
    const kept = this.connections.filter(
      ({ isBroken, openedAtMs }) => !isBroken && this.nowMs() - openedAtMs < reuseMs,
    );
    for (const each of this.connections) if (!kept.includes(each)) each.calls.close();
    this.connections = kept;
  }

  private async call(
    server: Server,
    request: Parameters<Calls['call']>,
    mayRetry = true,
  ): Promise<Uint8Array> {
    const connection = this.connectionTo(server);
    const wasWorking = connection.hasResponded;
    try {
      const response = await connection.calls.call(...request);
      connection.hasResponded = true;
      return response;
    } catch (error) {
      const status = error instanceof GrpcError ? error.status : grpcStatus.unavailable;
      // Only a working connection delivers any other status.
      if (status !== grpcStatus.unavailable && status !== grpcStatus.deadlineExceeded) throw error;
      connection.isBroken = true;
      // The member may have restarted since the last observation, and be healthy again.
      if (mayRetry && wasWorking && status === grpcStatus.unavailable)
        return this.call(server, request, false);
      throw error;
    }
  }

  private connectionTo(server: Server): Connection {
    const identity = JSON.stringify([server.endpoint, server.ca, server.cert, server.key]);
    const found = this.connections.find((each) => each.identity === identity && !each.isBroken);
    if (found !== undefined) return found;
    const calls = this.open(server);
    const opened = { identity, calls, openedAtMs: this.nowMs(), hasResponded: false, isBroken: false };
    this.connections.push(opened);
    return opened;
  }
}

/** A test write costs a Raft entry and an fsync on every member, so one that was committed is not repeated. */
function testWriteOnce(connection: Connection, write: () => Promise<void>): Promise<void> {
  connection.testWrite ??= write().catch((error: unknown) => {
    const wasCommitted = error instanceof EtcdError && ['permissionDenied', 'alarmed'].includes(error.kind);
    if (!wasCommitted) connection.testWrite = undefined;
    throw error;
  });
  return connection.testWrite;
}
