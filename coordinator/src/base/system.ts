/**
 * Time and randomness for the commands that change a cluster. The simulator replaces these properties, so read them
 * when they are needed and never at module level.
 */
import { randomBytes, randomUUID } from 'node:crypto';
import { type Clock, systemClock } from '@etcd-agent/platform';

interface System {
  readonly clock: Clock;
  randomUUID(): string;
  randomBytes(size: number): Buffer;
}

export const system: System = { clock: systemClock, randomUUID, randomBytes };
