/** The policy for automatic compaction and defragmentation. It is part of the member spec. */
import * as z from 'zod';

export const weekdays = ['mon', 'tue', 'wed', 'thu', 'fri', 'sat', 'sun'] as const;
export const timeOfDayPattern = /^([01]\d|2[0-3]):[0-5]\d$/;

const windowSchema = z.strictObject({
  /** The days on which the window opens. */
  days: z.array(z.enum(weekdays)).min(1).max(weekdays.length),
  from: z.string().regex(timeOfDayPattern),
  /** If this time is not later than `from`, the window closes on the next day. */
  to: z.string().regex(timeOfDayPattern),
  /** An IANA time zone name. */
  timeZone: z.string().min(1).max(64),
});
export type MaintenanceWindow = z.infer<typeof windowSchema>;

export const maintenancePolicySchema = z.strictObject({
  /** Both thresholds must be reached. The defaults are those of etcd's own fragmentation alert. */
  minReclaimableBytes: z
    .int()
    .min(1024 ** 2)
    .default(100 * 1024 ** 2),
  minReclaimablePercent: z.int().min(1).max(99).default(50),
  window: windowSchema.optional(),
  /**
   * The number of revisions that an emergency compaction keeps. If omitted, the agents never compact. `auto` keeps 1000
   * unless they fill the quota.
   */
  emergencyRetention: z.union([z.int().min(1).max(1e9), z.literal('auto')]).optional(),
});
export type MaintenancePolicy = z.infer<typeof maintenancePolicySchema>;
