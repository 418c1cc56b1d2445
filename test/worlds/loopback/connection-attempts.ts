/**
 * etcd clients that open a new connection for each request, because certificate problems appear only in a TLS
 * handshake.
 */
import { readFileSync } from 'node:fs';
import { request } from 'node:https';
import { sleep, type TestCluster } from '../../support/index.js';

/** Without a pause, the handshakes would saturate a core. */
const pauseMs = 100;

export interface ConnectionResults {
  readonly answered: number;
  /** The error messages of the failed requests. */
  readonly failures: readonly string[];
}

/** Starts `count` concurrent clients. The returned function stops them after at least `requestsMin` requests. */
export async function connectRepeatedly(
  cluster: TestCluster,
  count: number,
  requestsMin = 0,
): Promise<() => Promise<ConnectionResults>> {
  const variables = await cluster.etcdctlVariables();
  // Reread the files for every connection, as some applications do.
  const read = (name: string) => readFileSync(variables[name]!);
  const failures: string[] = [];
  let answered = 0;
  let stopped = false;
  const connectLoop = async (at: number) => {
    for (let iteration = at; !stopped || answered + failures.length < requestsMin; iteration += 1) {
      const { clientURL, name } = cluster.nodes[iteration % cluster.nodes.length]!;
      const files = { ca: read('ETCDCTL_CACERT'), cert: read('ETCDCTL_CERT'), key: read('ETCDCTL_KEY') };
      try {
        await sendRequest(`${clientURL}/version`, files);
        answered += 1;
      } catch (error) {
        failures.push(`${name}: ${(error as Error).message}`);
      }
      await sleep(pauseMs);
    }
  };
  const running = Promise.all(Array.from({ length: count }, (_, at) => connectLoop(at)));
  return async () => {
    stopped = true;
    await running;
    return { answered, failures };
  };
}

function sendRequest(url: string, files: Readonly<Record<'ca' | 'cert' | 'key', Buffer>>): Promise<void> {
  return new Promise((resolve, reject) => {
    const call = request(url, { ...files, agent: false, timeout: 60_000 }, (response) => {
      response.resume();
      response.on('end', () =>
        response.statusCode === 200 ? resolve() : reject(new Error(`HTTP ${response.statusCode}`)),
      );
    });
    call.on('error', reject);
    call.on('timeout', () => call.destroy(new Error('request timed out')));
    call.end();
  });
}
