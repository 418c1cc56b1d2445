/**
 * The repair journal, which lets a restarted agent resume a repair. It records facts that cannot be recovered from the
 * cluster or the disk: the member being replaced, the directory to quarantine and the new member ID. Progress is mostly
 * derived from observed state.
 */
import * as z from 'zod';

const id = z.string().regex(/^[0-9a-f]{16}$/);

export const journalSchema = z.strictObject({
  schema: z.literal(1),
  id: z.uuid(),
  /** The rule that triggered the repair. */
  rule: z.string(),
  why: z.string(),
  startedAt: z.iso.datetime(),
  /** The most recently started stage, for display. */
  stage: z.enum([
    'begun',
    'movingLeader',
    'stopping',
    'removing',
    'quarantining',
    'adding',
    'added',
    'joining',
    'promoting',
    'finishing',
  ]),
  bootstrapId: z.uuid(),
  clusterId: id,
  oldId: id,
  /** The directory to quarantine, identified by device and inode. Null if there was no directory. */
  condemned: z.strictObject({ path: z.string(), dev: z.number(), ino: z.number() }).nullable(),
  /** Quarantine paths, newest last. */
  quarantines: z.array(z.string()).max(50),
  /** The member ID returned by `member add`. */
  newId: id.optional(),
  /**
   * True once the new member has been allowed to start. From then on it may have written data, so this member ID must
   * never be used with an empty data directory again.
   */
  joining: z.boolean(),
  /** Number of join attempts that were rolled back. */
  attempts: z.int().min(0),
});
export type Journal = z.infer<typeof journalSchema>;
