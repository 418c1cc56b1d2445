/**
 * The repair journal lets the agent resume a repair after a restart. Most of the repair's progress can be inferred from
 * the cluster and the disk. The journal records the rest: the member being replaced, the directory to quarantine and
 * the new member ID.
 */
import * as z from 'zod';

const id = z.string().regex(/^[0-9a-f]{16}$/);

export const repairJournalSchema = z.strictObject({
  schema: z.literal(1),
  id: z.uuid(),
  /** The rule that triggered the repair. */
  rule: z.string(),
  why: z.string(),
  startedAt: z.iso.datetime(),
  /** The latest stage that the repair has entered. Shown in status output. */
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
  /** Paths of the data directories that this repair has quarantined and that may be pruned, oldest first. */
  quarantines: z.array(z.string()).max(50),
  /** Set if the old member's keys differ from the others', and may be the correct ones. */
  keepsData: z.literal(true).optional(),
  /** The member ID returned by `member add`. */
  newId: id.optional(),
  /**
   * True once the new member has been allowed to start. It may have written data since then, so its ID must never be
   * used with an empty data directory again.
   */
  joining: z.boolean(),
  /** Number of join attempts that were rolled back. */
  attempts: z.int().min(0),
});
export type RepairJournal = z.infer<typeof repairJournalSchema>;
