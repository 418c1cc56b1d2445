/** The topology's `snapshots:` section: the agents' snapshot policy in operators' units. Left out: agents take none by themselves. */
import { pathSchema, type SnapshotPolicy, snapshotPolicySchema } from '@etcd-agent/protocol';
import * as z from 'zod';
import { durationText, parseDuration } from '../../base/durations.js';

const policy = snapshotPolicySchema.shape;

function durationWithin(field: z.ZodNumber) {
  const [least, most] = [durationText(field.minValue ?? 0), durationText(field.maxValue ?? 0)];
  return z
    .string()
    .refine((text) => parseDuration(text) !== undefined, {
      error: 'is no duration such as 30m, 6h or 7d',
      abort: true,
    })
    .refine((text) => field.safeParse(parseDuration(text)).success, `is not between ${least} and ${most}`)
    .meta({ range: `${least} to ${most}` });
}

export const snapshotsSchema = z
  .strictObject({
    every: durationWithin(policy.everyMs).describe(
      'The cluster takes one this often; one agent does, in turns, from its own member.',
    ),
    keep: policy.keep.describe('Verified ones that each node keeps of those it took.'),
    maxAge: durationWithin(policy.maxAgeMs.unwrap())
      .default(durationText(policy.maxAgeMs.parse(undefined)))
      .describe('Older ones go, the newest verified one of a node excepted.'),
    dir: pathSchema.optional().describe("Where they lie on each node; left out: in the agent's state."),
    minFreeBytes: policy.minFreeBytes.describe(
      'Stays free on that disk beside a snapshot and its test restore.',
    ),
  })
  .optional();
export type SnapshotSettings = z.infer<typeof snapshotsSchema>;

/** What goes to the agents. */
export function snapshotPolicy(settings: NonNullable<SnapshotSettings>): SnapshotPolicy {
  const { every, keep, maxAge, dir, minFreeBytes } = settings;
  return snapshotPolicySchema.parse({
    everyMs: parseDuration(every),
    keep,
    maxAgeMs: parseDuration(maxAge),
    minFreeBytes,
    ...(dir === undefined ? {} : { dir }),
  });
}

/** The inverse of `snapshotPolicy`. */
export function snapshotSettings({ everyMs, maxAgeMs, ...rest }: SnapshotPolicy): SnapshotSettings {
  return { every: durationText(everyMs), maxAge: durationText(maxAgeMs), ...rest };
}
