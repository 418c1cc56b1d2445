/**
 * Finds free loopback ports. Avoids the kernel's ephemeral range, where an outgoing connection could take a port before
 * etcd binds to it.
 */
import { randomInt } from 'node:crypto';
import { probeListen } from '@etcd-agent/platform';
import { Failure } from '../../base/failure.js';

const lowest = 20_000;
const highest = 32_000;
const triesMax = 2_000;

/** Returns `count` distinct ports that are currently free. */
export async function freePorts(count: number): Promise<number[]> {
  const found = new Set<number>();
  for (let tries = 0; found.size < count; tries += 1) {
    if (tries > triesMax) {
      throw new Failure({
        exit: 'failed',
        what: `cannot find ${count} free ports between ${lowest} and ${highest} on 127.0.0.1`,
      });
    }
    const port = randomInt(lowest, highest);
    if ((await probeListen('127.0.0.1', port)).kind === 'free') found.add(port);
  }
  return [...found];
}
