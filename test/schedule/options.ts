/** Parses the options of `npm run test:all`. */
import { testRotationCount } from '../support/rotation.js';
import { selectionOfCommit, shards } from './plan.js';

export interface SchedulerOptions {
  /** From 1. Undefined selects every shard. */
  readonly shard: number | undefined;
  readonly rotation: number;
  /** Selects the gate's jobs, without their extended tests. */
  readonly gate: boolean;
  /** Runs only the selected jobs that have not passed in this rotation. */
  readonly continues: boolean;
  readonly list: boolean;
  /** File filters and Vitest options. */
  readonly vitestArgs: readonly string[];
}

const flags = ['--gate', '--continue', '--list'];

/**
 * @param readCommit returns the hash that the value `auto` is derived from
 * @param previousRotation the default with `--continue`, so that a failed job is rerun with the versions that failed
 * @throws if a value is out of range, or if the options contradict each other
 */
export function parseOptions(
  args: readonly string[],
  readCommit: () => string,
  previousRotation: number,
): SchedulerOptions {
  const given = new Map<string, string>();
  const vitestArgs: string[] = [];
  const rest = args.filter((arg) => !flags.includes(arg));
  for (let arg = rest.shift(); arg !== undefined; arg = rest.shift()) {
    const [, name, value] = /^--(shard|rotation)(?:=(.*))?$/.exec(arg) ?? [];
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
  const gate = args.includes('--gate');
  const continues = args.includes('--continue');
  const queueOption = shard === undefined ? flags.find((flag) => args.includes(flag)) : '--shard';
  if (queueOption !== undefined && vitestArgs.length > 0)
    throw new Error(
      `${queueOption} cannot be combined with the filter or unknown option "${vitestArgs.join(' ')}"`,
    );
  if (gate && shard !== undefined) throw new Error('--gate cannot be combined with --shard');
  const rotation = numberOf('rotation', 0, testRotationCount - 1) ?? (continues ? previousRotation : 0);
  return { shard, rotation, gate, continues, list: args.includes('--list'), vitestArgs };
}

/** Returns the command that selects the same jobs and rotation, also on a later commit. */
export function commandOf({ shard, gate, rotation }: SchedulerOptions): string {
  return [
    'npm run test:all --',
    ...(gate ? ['--gate'] : []),
    ...(shard === undefined ? [] : [`--shard ${shard}`]),
    `--rotation ${rotation}`,
  ].join(' ');
}
