/** Schemas for testing etcd settings on a host before applying them to its member. */
import * as z from 'zod';
import { etcdSettingsSchema } from './member-spec.js';

/** The etcd settings to test. The version is omitted, because the agent uses the version of the binary that it runs. */
export const rehearsedSettingsSchema = etcdSettingsSchema.omit({ version: true });
export type RehearsedSettings = z.infer<typeof rehearsedSettingsSchema>;

export const hostCheckSchema = z.strictObject({
  /** An error message for each URL that etcd would be unable to listen on. */
  problems: z.array(z.string()),
  /** True if the peer URL has changed and the agent has opened a temporary listener on it for other nodes to probe. */
  awaitsProbe: z.boolean(),
  /** The database size that counts toward etcd's quota. Null if there is no readable database. */
  databaseBytes: z.number().nullable(),
});
export type HostCheck = z.infer<typeof hostCheckSchema>;

export const rehearsalResultSchema = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('served') }),
  z.strictObject({ kind: z.literal('failed'), problems: z.array(z.string()) }),
  /** The rehearsal was skipped because the host cannot run a temporary etcd, regardless of the settings. */
  z.strictObject({ kind: z.literal('skipped'), why: z.string() }),
]);
export type RehearsalResult = z.infer<typeof rehearsalResultSchema>;
