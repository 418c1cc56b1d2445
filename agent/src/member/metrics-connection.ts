/** A persistent HTTPS connection to the local etcd's `/metrics`. A TLS handshake would cost more than the request. */
import { Agent, get } from 'node:https';
import { createSecureContext } from 'node:tls';
import { type EtcdConnection, type LatencyMetrics, parseLatencyMetrics } from '@etcd-agent/etcd';

export type MetricsTarget = Pick<EtcdConnection, 'endpoint' | 'ca' | 'cert' | 'key'>;

/** etcd's extensive metrics are about 1 MiB. */
export const metricsBytesMax = 16 * 1024 * 1024;
/** Longer than any usual scrape interval. */
const idleMs = 130_000;

export class MetricsConnection {
  private pool: { readonly of: string; readonly agent: Agent } | undefined;

  agentFor({ ca, cert, key }: MetricsTarget): Agent {
    const of = ca + cert;
    if (this.pool?.of === of) return this.pool.agent;
    this.close();
    const secureContext = createSecureContext({ ca, cert, key });
    this.pool = {
      of,
      agent: new Agent({ keepAlive: true, maxFreeSockets: 1, timeout: idleMs, secureContext }),
    };
    return this.pool.agent;
  }

  /** Resolves to undefined if etcd does not provide its metrics in time. */
  readLatencyMetrics(target: EtcdConnection): Promise<LatencyMetrics | undefined> {
    return new Promise((resolve) => {
      const options = { agent: this.agentFor(target), signal: AbortSignal.timeout(target.deadlineMs) };
      const request = get(`${target.endpoint}/metrics`, options, (response) => {
        let text = '';
        response.setEncoding('latin1');
        response.on('data', (chunk: string) => {
          text += chunk;
          if (text.length > metricsBytesMax) request.destroy();
        });
        response.on('close', () => resolve(response.complete ? parseLatencyMetrics(text) : undefined));
      });
      request.on('error', () => resolve(undefined));
      // A request to a hung etcd must not delay the agent's exit.
      request.on('socket', (socket) => socket.unref());
    });
  }

  close(): void {
    this.pool?.agent.destroy();
    this.pool = undefined;
  }
}
