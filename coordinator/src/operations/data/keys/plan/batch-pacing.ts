/**
 * Chooses the batch size for the next transaction and the pause before it. While etcd applies a transaction,
 * other writes are blocked on every member. The pause gives other clients time to write.
 */

/** Caps the batch size even on a fast cluster, to limit how long other clients are blocked. */
export const batchKeysMax = 500;
const batchKeysMin = 10;
/** If a transaction takes longer than this, the batch size is halved. */
const longMs = 50;
const pauseMsMin = 2;
const pauseMsMax = 1_000;

export interface BatchPacing {
  readonly keys: number;
  readonly pauseMs: number;
}

/** The time that the network between the coordinator and a member adds to a request. */
export interface NetworkDelay {
  readonly roundTripMs: number;
  /** Undefined until a request is large enough for the bandwidth to matter. */
  readonly msPerByte: number | undefined;
}

export function networkMs({ roundTripMs, msPerByte = 0 }: NetworkDelay, bytes: number): number {
  return roundTripMs + bytes * msPerByte;
}

/** Lowers an estimate that exceeds the time of a whole request, because it would hide load. */
export function boundNetworkDelay(delay: NetworkDelay, bytes: number, tookMs: number): NetworkDelay {
  if (networkMs(delay, bytes) <= tookMs) return delay;
  const roundTripMs = Math.min(delay.roundTripMs, tookMs);
  if (delay.msPerByte === undefined || bytes === 0) return { ...delay, roundTripMs };
  return { roundTripMs, msPerByte: (tookMs - roundTripMs) / bytes };
}

/** @param tookMs the time of the previous transaction, excluding the network's delay */
export function nextBatchPacing({ keys }: Pick<BatchPacing, 'keys'>, tookMs: number): BatchPacing {
  const next = tookMs > longMs ? keys / 2 : tookMs < longMs / 2 ? keys * 2 : keys;
  return {
    keys: Math.round(Math.min(batchKeysMax, Math.max(batchKeysMin, next))),
    // Pause for as long as the transaction took, so that other clients are blocked only half the time.
    pauseMs: Math.min(pauseMsMax, Math.max(pauseMsMin, Math.round(tookMs))),
  };
}

/**
 * Like {@link nextBatchPacing}, for transactions that write values. Their time is mostly encoding and replication, which
 * do not block other clients, so a shorter pause is enough unless etcd is slow.
 */
export function nextWriteBatchPacing(previous: Pick<BatchPacing, 'keys'>, tookMs: number): BatchPacing {
  const pace = nextBatchPacing(previous, tookMs);
  return tookMs > longMs ? pace : { ...pace, pauseMs: Math.max(pauseMsMin, Math.round(tookMs / 4)) };
}
