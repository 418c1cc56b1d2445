/** Schemas for testing etcd settings on a host before they are applied to the running member. */
import * as z from 'zod';
import { etcdSettingsSchema } from './member-spec.js';

/** The etcd settings to test. `version` is omitted because the agent gets it from the etcd binary. */
export const rehearsedSettingsSchema = etcdSettingsSchema.omit({ version: true });
export type RehearsedSettings = z.infer<typeof rehearsedSettingsSchema>;

export const hostCheckResultSchema = z.strictObject({
  /** An error message for each URL that etcd would be unable to listen on. */
  problems: z.array(z.string()),
  /** True if the peer URL is changing and its new address accepts connections, so that other nodes can probe it. */
  awaitsProbe: z.boolean(),
  /** The database size that counts toward etcd's quota. Null if there is no readable database. */
  databaseBytes: z.number().nullable(),
});
export type HostCheckResult = z.infer<typeof hostCheckResultSchema>;

export const rehearsalResultSchema = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('served') }),
  z.strictObject({ kind: z.literal('failed'), problems: z.array(z.string()) }),
  /** The settings were not tested, because this host cannot run a temporary etcd at all. */
  z.strictObject({ kind: z.literal('skipped'), why: z.string() }),
]);
export type RehearsalResult = z.infer<typeof rehearsalResultSchema>;
