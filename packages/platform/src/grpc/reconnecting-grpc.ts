/** A unary gRPC client for long-running processes. It replaces a lost connection, but never repeats a call. */

import { type Clock, systemClock } from '../host/clock.js';
import { type GrpcClient, type GrpcTarget, openGrpcConnection } from './grpc-client.js';
import { GrpcError, grpcStatus } from './grpc-wire.js';

/**
 * How long calls may keep timing out before the connection is replaced. A single timeout is not enough, because a slow
 * server is still slower to accept a new connection. A connection attempt gets longer, because its DNS lookup cannot be
 * cancelled and further attempts would queue behind it.
 */
const unresponsiveMsMax = { open: 10_000, connecting: 60_000, closed: 0 } as const;

/** Starts connecting immediately. Throws if the PEM data is invalid. */
export function openReconnectingGrpc(
  server: GrpcTarget,
  clock: Pick<Clock, 'monotonicMs'> = systemClock,
): GrpcClient {
  const open = () => ({ calls: openGrpcConnection(server), unresponsiveSinceMs: Number.POSITIVE_INFINITY });
  let current = open();
  let isClosed = false;
  return {
    async call(path, request, deadlineMs, metadata, responseBytesMax) {
      if (!isClosed && current.calls.state() === 'closed') current = open();
      const used = current;
      const sentMs = clock.monotonicMs();
      try {
        const response = await used.calls.call(path, request, deadlineMs, metadata, responseBytesMax);
        used.unresponsiveSinceMs = Number.POSITIVE_INFINITY;
        return response;
      } catch (error) {
        const timedOut = error instanceof GrpcError && error.status === grpcStatus.deadlineExceeded;
        used.unresponsiveSinceMs = timedOut
          ? Math.min(used.unresponsiveSinceMs, sentMs)
          : Number.POSITIVE_INFINITY;
        if (clock.monotonicMs() - used.unresponsiveSinceMs >= unresponsiveMsMax[used.calls.state()])
          used.calls.close();
        throw error;
      }
    },
    close() {
      isClosed = true;
      current.calls.close();
    },
  };
}
