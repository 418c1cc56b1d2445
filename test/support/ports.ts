/**
 * Allocates free loopback ports below the ephemeral range. The kernel could assign an ephemeral port to an outgoing
 * connection between the check and its use.
 */
import { randomInt } from 'node:crypto';
import { probeListen } from '@etcd-agent/platform';

/** Each test worker has its own port range. The queue sets ETCD_AGENT_TEST_PORTS to the start of each job's range. */
export const portsPerWorker = 2_500;
export const firstPort = 10_000;
const from = Number(process.env.ETCD_AGENT_TEST_PORTS ?? firstPort);
const lowest = from + portsPerWorker * ((Number(process.env.VITEST_POOL_ID ?? 1) - 1) % 4);
const highest = lowest + portsPerWorker - 1;
/** `fetch` and browsers refuse to connect to this port. */
const blockedPort = 10_080;
const allocated = new Set([blockedPort]);

/** Returns `count` free ports that this process has not allocated before. */
export async function freePorts(count: number): Promise<number[]> {
  const found: number[] = [];
  for (let tries = 0; found.length < count; tries += 1) {
    if (tries > 2_000) throw new Error(`no ${count} free ports between ${lowest} and ${highest}`);
    const port = randomInt(lowest, highest);
    if (allocated.has(port)) continue;
    // Reserve the port before the probe, because concurrent tests call this function too.
    allocated.add(port);
    if ((await probeListen('127.0.0.1', port)).kind === 'free') found.push(port);
    else allocated.delete(port);
  }
  return found;
}
