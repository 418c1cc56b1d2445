/** Schemas for testing etcd settings on a host before applying them to its member. */
import * as z from 'zod';
import { etcdSettingsSchema } from './member-spec.js';

/** Omits the version, because the agent renders the settings for the binary that it runs. */
export const rehearsedSettingsSchema = etcdSettingsSchema.omit({ version: true });
export type RehearsedSettings = z.infer<typeof rehearsedSettingsSchema>;

export const hostCheckSchema = z.strictObject({
  /** One sentence per URL that etcd could not listen on. */
  problems: z.array(z.string()),
  /** The peer URL is new, and a temporary listener answers probes there. */
  awaitsProbe: z.boolean(),
  /** The size that etcd compares with its quota. Null without a readable database. */
  databaseBytes: z.number().nullable(),
});
export type HostCheck = z.infer<typeof hostCheckSchema>;

export const rehearsalResultSchema = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('served') }),
  z.strictObject({ kind: z.literal('failed'), problems: z.array(z.string()) }),
  /** The host cannot run a throwaway etcd, whatever the settings. */
  z.strictObject({ kind: z.literal('skipped'), why: z.string() }),
]);
export type RehearsalResult = z.infer<typeof rehearsalResultSchema>;
