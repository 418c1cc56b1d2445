/** Parses the options of `npm run test:all`. */
import { testRotationCount } from '../support/rotation.js';
import { selectionOfCommit, shards } from './plan.js';

export interface SchedulerOptions {
  /** From 1. Undefined selects every shard. */
  readonly shard: number | undefined;
  readonly rotation: number;
  /** Runs the required jobs, and then others while they fit within this many minutes. */
  readonly minutes: number | undefined;
  readonly list: boolean;
  /** File filters and Vitest options. */
  readonly vitestArgs: readonly string[];
}

/**
 * @param readCommit returns the hash that the value `auto` is derived from
 * @throws if a value is out of range, or if the options contradict each other
 */
export function parseOptions(args: readonly string[], readCommit: () => string): SchedulerOptions {
  const given = new Map<string, string>();
  const vitestArgs: string[] = [];
  const rest = args.filter((arg) => arg !== '--list');
  for (let arg = rest.shift(); arg !== undefined; arg = rest.shift()) {
    const [, name, value] = /^--(shard|rotation|within)(?:=(.*))?$/.exec(arg) ?? [];
    if (name === undefined) vitestArgs.push(arg);
    else given.set(name, value ?? rest.shift() ?? '');
  }
  const numberOf = (name: 'shard' | 'rotation', min: number, max: number): number | undefined => {
    const text = given.get(name);
    if (text === undefined) return undefined;
    if (text === 'auto') return selectionOfCommit(readCommit())[name];
    if (/^\d+$/.test(text) && Number(text) >= min && Number(text) <= max) return Number(text);
    throw new Error(`--${name} must be auto or a number from ${min} to ${max}, not "${text}"`);
  };
  const shard = numberOf('shard', 1, shards);
  const list = args.includes('--list');
  if ((shard !== undefined || list) && vitestArgs.length > 0)
    throw new Error(`${list ? '--list' : '--shard'} cannot be combined with "${vitestArgs.join(' ')}"`);
  const within = given.get('within');
  if (within !== undefined && !/^\d+$/.test(within))
    throw new Error(`--within must be a number of minutes, not "${within}"`);
  if (within !== undefined && (shard !== undefined || vitestArgs.length > 0))
    throw new Error('--within cannot be combined with --shard or a filter');
  const minutes = within === undefined ? undefined : Number(within);
  return { shard, minutes, rotation: numberOf('rotation', 0, testRotationCount - 1) ?? 0, list, vitestArgs };
}
