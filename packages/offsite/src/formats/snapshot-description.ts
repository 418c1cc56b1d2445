import * as z from 'zod';

/** Descriptions are printed, and anyone who can write to the bucket can change them. */
const text = z.string().regex(/^[ -~]{1,256}$/);
const count = z.number().int().nonnegative();

/**
 * The unencrypted JSON object next to a snapshot. It is written last, so its presence means that the upload finished.
 * Unknown fields are ignored, so that later releases can add some.
 */
export const snapshotDescriptionSchema = z.object({
  format: z.literal(1),
  cluster: text,
  /** Distinguishes clusters that have the same name. */
  incarnationId: text.optional(),
  /** etcd's cluster ID, in hexadecimal. */
  clusterId: text.optional(),
  node: text,
  takenAt: z.iso.datetime(),
  revision: count,
  etcdVersion: text,
  /** The size and checksum of the snapshot before encryption. */
  sizeBytes: count,
  sha256: z.string().regex(/^[0-9a-f]{64}$/),
  encryptedBytes: count,
  testRestore: z.enum(['passed', 'failed', 'notRun']),
  /** The raft index after which the archived log continues the snapshot. */
  logIndex: count.optional(),
  keys: count.optional(),
  recipients: z.array(text).min(1).max(100),
});

export type SnapshotDescription = z.infer<typeof snapshotDescriptionSchema>;
