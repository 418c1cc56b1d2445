/**
 * The topology's `snapshots:` section, which defines the snapshot policy in human-readable units. If the section is
 * omitted, scheduled snapshots are disabled.
 */
import { parseEtcdVersion, replayBlocker } from '@etcd-agent/etcd';
import { pathSchema, type S3Settings, type SnapshotPolicy, snapshotPolicySchema } from '@etcd-agent/protocol';
import * as z from 'zod';
import { durationText, parseDuration } from '../../../base/durations.js';
import { exactSizeText } from '../../../base/sizes.js';
import { durationSchema, sizeSchema } from './quantities.js';
import { s3Schema } from './s3-settings.js';

const policy = snapshotPolicySchema.shape;

function durationWithin(field: z.ZodNumber) {
  return durationSchema({ min: field.minValue!, max: field.maxValue!, example: '30m, 6h or 7d' });
}

export const snapshotsSchema = z
  .strictObject({
    every: durationWithin(policy.everyMs).describe(
      'Cluster-wide snapshot interval. Agents take turns snapshotting their local member.',
    ),
    keep: policy.keep.describe('Number of verified snapshots to keep on each node.'),
    maxAge: durationWithin(policy.maxAgeMs.unwrap())
      .default(durationText(policy.maxAgeMs.parse(undefined)))
      .describe(
        'Snapshots older than this are deleted, except for the newest verified snapshot on each node.',
      ),
    dir: pathSchema
      .optional()
      .describe(
        "Snapshot directory on each node. By default, snapshots are stored in the agent's state directory.",
      ),
    minFreeBytes: sizeSchema({ min: 0, example: '1GiB' })
      .prefault(exactSizeText(policy.minFreeBytes.parse(undefined)))
      .describe('Disk space that must remain free after allowing for a snapshot and its test restore.'),
    continuous: z
      .boolean()
      .optional()
      .describe(
        'Archive every write between snapshots, for point-in-time recovery. Requires etcd 3.4 or later.',
      ),
    s3: s3Schema.optional(),
  })
  .optional();
export type SnapshotSettings = z.infer<typeof snapshotsSchema>;

/** The backups of a new or adopted cluster, until the operator chooses others. */
export const templateSnapshots = { every: '6h', keep: 8, continuous: true } as const;

/** Omits `continuous` unless every member's version is known to support it. */
export function templateSnapshotsFor(versions: readonly string[]): z.input<typeof snapshotsSchema> & object {
  const { continuous, ...scheduled } = templateSnapshots;
  const replaysLog = (text: string) => {
    const version = parseEtcdVersion(text);
    return version !== undefined && replayBlocker(version) === undefined;
  };
  return versions.length > 0 && versions.every(replaysLog) ? { ...scheduled, continuous } : scheduled;
}

/** Converts the settings to the policy sent to agents. */
export function snapshotPolicy(settings: NonNullable<SnapshotSettings>): SnapshotPolicy {
  const { every, keep, maxAge, dir, minFreeBytes, continuous } = settings;
  return snapshotPolicySchema.parse({
    everyMs: parseDuration(every),
    keep,
    maxAgeMs: parseDuration(maxAge),
    minFreeBytes,
    ...(dir === undefined ? {} : { dir }),
    ...(continuous === true ? { continuous } : {}),
  });
}

/** The inverse of `snapshotPolicy`. The member spec has `s3` in a separate field. */
export function snapshotSettings(
  { everyMs, maxAgeMs, ...rest }: SnapshotPolicy,
  s3?: S3Settings,
): SnapshotSettings {
  return { every: durationText(everyMs), maxAge: durationText(maxAgeMs), ...rest, ...(s3 && { s3 }) };
}
