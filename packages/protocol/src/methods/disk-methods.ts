/** Methods that report the disk budget. They require agent level 11. */

import * as z from 'zod';
import { defineMethods } from '../rpc/method-table.js';
import { pathSchema } from '../schemas/scalars.js';

const bytes = z.number().min(0);

const diskBudgetSchema = z.strictObject({
  /** Null unless fewer snapshots fit than the topology keeps. `fits` is 0 if no new one can be taken. */
  shortRetention: z
    .strictObject({ directory: z.string(), fits: z.int().min(0), keep: z.int(), missingBytes: bytes })
    .nullable(),
  /** The quarantines that the agent never deletes. `operator` covers every one that no finished repair created. */
  kept: z.array(z.strictObject({ path: z.string(), bytes, reason: z.enum(['latestRepair', 'operator']) })),
});
export type DiskBudgetView = z.infer<typeof diskBudgetSchema>;

export const diskMethods = defineMethods({
  'disk.budget': { roles: ['coordinator'], params: z.strictObject({}), result: diskBudgetSchema },
  /** `availableBytes` is the free space plus the size of the database and the snapshots. */
  'disk.capacity': {
    roles: ['coordinator'],
    params: z.strictObject({ dataDir: pathSchema, snapshotDir: pathSchema.optional() }),
    result: z.strictObject({
      fileSystems: z.array(
        z.strictObject({
          path: z.string(),
          hasData: z.boolean(),
          hasSnapshots: z.boolean(),
          availableBytes: bytes,
        }),
      ),
    }),
  },
});
