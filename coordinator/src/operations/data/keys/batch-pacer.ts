/**
 * Times the transactions of a bulk change, and paces them by the time that etcd spent on each. The network's delay is
 * measured separately and subtracted, because it blocks no other client.
 */
import type { KeyClient } from '@etcd-agent/etcd';
import type { Clock } from '@etcd-agent/platform';
import {
  type BatchPacing,
  batchKeysMax,
  boundNetworkDelay,
  type NetworkDelay,
  networkMs,
} from './plan/batch-pacing.js';

/** The fastest ping counts. The first may include the handshake or TCP's slow start. */
const pings = 3;
/** etcd accepts a message of this size with any `max-request-bytes`. */
const paddingBytes = 128 * 1024;
/** The bandwidth is not measured for a request up to this size. */
const smallRequestBytes = 8 * 1024;

export class BatchPacer {
  /** The round-trip time of the last transaction, including the network's delay. */
  lastMs = 0;
  private pacing: BatchPacing = { keys: batchKeysMax, pauseMs: 0 };
  private repliedMs = 0;
  /** A failover creates another client, whose member may be at another distance. */
  private readonly delays = new WeakMap<KeyClient, NetworkDelay>();

  constructor(
    private readonly clock: Pick<Clock, 'monotonicMs' | 'sleep'>,
    private readonly nextPacing: (previous: BatchPacing, tookMs: number) => BatchPacing,
  ) {}

  /** The maximum number of keys in the next transaction. */
  get keys(): number {
    return this.pacing.keys;
  }

  /** Runs `send`, which must send one transaction of about `bytes` through `client`. */
  async time<T>(client: KeyClient, bytes: number, send: () => Promise<T>): Promise<T> {
    const estimate = await this.measureDelay(client, bytes);
    const startedMs = this.clock.monotonicMs();
    const reply = await send();
    this.repliedMs = this.clock.monotonicMs();
    this.lastMs = this.repliedMs - startedMs;
    const delay = boundNetworkDelay(estimate, bytes, this.lastMs);
    this.delays.set(client, delay);
    this.pacing = this.nextPacing(this.pacing, this.lastMs - networkMs(delay, bytes));
    return reply;
  }

  /** The time since the last reply counts toward the pause. */
  async pause(): Promise<void> {
    const remainingMs = this.repliedMs + this.pacing.pauseMs - this.clock.monotonicMs();
    if (remainingMs > 0) await this.clock.sleep(remainingMs);
  }

  private async measureDelay(client: KeyClient, bytes: number): Promise<NetworkDelay> {
    const known = this.delays.get(client);
    const roundTripMs = known?.roundTripMs ?? (await this.fastestPingMs(client, 0));
    let msPerByte = known?.msPerByte;
    if (msPerByte === undefined && bytes > smallRequestBytes) {
      const paddedMs = await this.fastestPingMs(client, paddingBytes);
      msPerByte = Math.max(0, paddedMs - roundTripMs) / paddingBytes;
    }
    const delay = { roundTripMs, msPerByte };
    this.delays.set(client, delay);
    return delay;
  }

  private async fastestPingMs(client: KeyClient, bytes: number): Promise<number> {
    let fastestMs = Number.POSITIVE_INFINITY;
    for (let ping = 0; ping < pings; ping += 1) {
      const startedMs = this.clock.monotonicMs();
      await client.ping(bytes);
      fastestMs = Math.min(fastestMs, this.clock.monotonicMs() - startedMs);
    }
    return fastestMs;
  }
}
