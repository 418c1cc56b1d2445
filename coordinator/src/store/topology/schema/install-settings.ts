/** The topology's `etcd.install` section. */
import { recommendedVersion } from '@etcd-agent/etcd';
import { sha256Schema } from '@etcd-agent/protocol';
import * as z from 'zod';

const notVersion = `is not a complete etcd version, such as ${recommendedVersion}`;

/** The topology is printed and logged, so the URL must not contain a password or a token. */
const mirrorSchema = z
  .string()
  .max(1024)
  .refine(
    (text) => /^https?:\/\/[^\s@?#/]+(\/[^\s?#]*)?$/.test(text) && URL.canParse(text),
    'must be an https:// or http:// URL without credentials or a query',
  );

const releaseSchema = z
  .strictObject({
    from: z.literal('release').describe('Download an official release once, and upload it to each host.'),
    version: z
      .custom<string>((value) => typeof value === 'string' && /^[1-9](\.(0|[1-9]\d{0,3})){2}$/.test(value), {
        error: ({ input }) => (input === undefined ? 'is required' : notVersion),
        abort: true,
      })
      .meta({ type: 'string' })
      .describe(`The etcd release, such as ${recommendedVersion}.`),
    mirror: mirrorSchema
      .optional()
      .describe('URL of a server that has MIRROR/vVERSION/FILE. Defaults to GitHub.'),
    sha256: sha256Schema
      .optional()
      .describe("Checksum of the archive for the hosts' architecture. Defaults to the one in SHA256SUMS."),
  })
  .refine(({ mirror, sha256 }) => !mirror?.startsWith('http:') || sha256 !== undefined, {
    path: ['mirror'],
    error: 'uses plain HTTP, so the checksum must be in etcd.install.sha256',
  });

export const installSchema = z
  .discriminatedUnion(
    'from',
    [
      releaseSchema,
      z.strictObject({
        from: z.literal('package').describe("Install etcd with each host's package manager."),
      }),
      z.strictObject({
        from: z.literal('file').describe('Upload a local file to each host.'),
        file: z
          .string()
          .min(1)
          .max(4096)
          .regex(/^[^\0\n]*$/, 'is not a valid path')
          .describe('Path to an etcd release archive (.tar.gz) or etcd binary, relative to this file.'),
        sha256: sha256Schema.describe('Checksum of the file, as printed by sha256sum.'),
      }),
    ],
    {
      error:
        'must be { from: release, version: VERSION }, { from: package } or { from: file, file: PATH, sha256: HEX }',
    },
  )
  .describe('How to install etcd on hosts that do not have it. If omitted, etcd must already be installed.');
export type InstallSource = z.infer<typeof installSchema>;

/** Whether the coordinator sends etcd to the hosts. */
export function isUploadedSource(source: InstallSource | undefined): boolean {
  return source?.from === 'file' || source?.from === 'release';
}
