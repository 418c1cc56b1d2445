/** An application without certificates, like Patroni: it writes through etcd's JSON gateway over persistent connections. */
import { Agent, request } from 'node:http';
import { sleep, waitFor } from '../../support/index.js';
import type { WriteResults } from './writer.js';

const pauseMs = 100;

export class HttpWriter {
  private readonly agent = new Agent({ keepAlive: true });
  private readonly acknowledged: string[] = [];
  private stopping = false;
  private readonly running: Promise<void>;

  constructor(
    private readonly endpoints: readonly string[],
    private readonly prefix: string,
  ) {
    this.running = this.write();
  }

  /** Waits until every endpoint has had time to acknowledge another write. */
  async waitForWrites(): Promise<void> {
    const target = this.acknowledged.length + 2 * this.endpoints.length;
    await waitFor('writes over http', () => this.acknowledged.length >= target, 60_000);
  }

  /** Closes the connections and returns the acknowledged keys. */
  async stop(): Promise<WriteResults> {
    this.stopping = true;
    await this.running;
    this.agent.destroy();
    return { acknowledged: this.acknowledged, acknowledgedAtMs: [], unknown: 0, refusals: {} };
  }

  private async write(): Promise<void> {
    for (let iteration = 0; !this.stopping; iteration += 1) {
      const key = `${this.prefix}${this.acknowledged.length}`;
      if (await this.put(this.endpoints[iteration % this.endpoints.length]!, key))
        this.acknowledged.push(key);
      await sleep(pauseMs);
    }
  }

  private put(endpoint: string, key: string): Promise<boolean> {
    const encoded = Buffer.from(key).toString('base64');
    return new Promise((resolve) => {
      const options = { method: 'POST', agent: this.agent, signal: AbortSignal.timeout(2_000) };
      request(`${endpoint}/v3/kv/put`, options, (response) =>
        response.resume().on('close', () => resolve(response.statusCode === 200)),
      )
        .on('error', () => resolve(false))
        .end(JSON.stringify({ key: encoded, value: encoded }));
    });
  }
}
