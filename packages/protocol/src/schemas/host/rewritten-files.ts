/** Describes the files that the agent manages and that another program has rewritten or deleted. */
import * as z from 'zod';
import { instantSchema } from '../scalars.js';

/** Maximum number of setting names that are reported for one file. */
export const rewrittenSettingsMax = 64;

export const rewrittenFileSchema = z.object({
  path: z.string().max(500),
  /**
   * How the agent responds:
   * - `restore`: it writes its own version again.
   * - `override`: the other version stays, and the agent's drop-ins override it.
   * - `block`: the change would let a replaced static pod or unit start a second etcd, so the agent reverts it.
   */
  response: z.enum(['restore', 'override', 'block']),
  /** The number of changes in the last 24 hours. Zero if an older change is still in effect. */
  count: z.int().min(0),
  lastAt: instantSchema,
  /** True if the most recent change deleted the file. */
  deleted: z.boolean(),
  /** The names of the settings that differed from the agent's version. Empty except for etcd.conf. */
  settings: z.array(z.string().max(64)).max(rewrittenSettingsMax),
  /** The location of the most recent foreign version, or null if no copy was kept. */
  copy: z.string().max(500).nullable(),
  /** True until the agent has restored its own version. */
  restorePending: z.boolean(),
  /** True if the running etcd was started with a foreign version. */
  restartPending: z.boolean(),
});
export type RewrittenFile = z.infer<typeof rewrittenFileSchema>;
