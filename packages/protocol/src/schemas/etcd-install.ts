/**
 * Schemas for installing etcd on a host: the current installation and the chunked upload. The coordinator decides what
 * to install on each host, and the agent decides whether that is allowed.
 */
import * as z from 'zod';
import { sha256Schema } from './ids.js';
import { etcdProgramSchema } from './preflight.js';

/** Maximum size of an etcd upload. An upstream archive is about 20 MB, and an uncompressed binary about 30 MB. */
export const etcdFileBytesMax = 512 * 1024 * 1024;

/**
 * The package manager and packages that can install etcd on this host, if any. The install command itself is built into
 * the agent and is never sent over the wire.
 */
const packageChoiceSchema = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('available'),
    manager: z.enum(['apt', 'dnf', 'yum']),
    packages: z.array(z.string()).min(1).max(4),
  }),
  z.strictObject({ kind: z.literal('unavailable'), why: z.string() }),
]);
export type PackageChoice = z.infer<typeof packageChoiceSchema>;

/** The file from which the agent installed the active etcd. */
export const installedFileSchema = z.strictObject({ version: z.string(), sha256: sha256Schema });
export type InstalledFile = z.infer<typeof installedFileSchema>;

const installationSchema = z.strictObject({
  etcd: etcdProgramSchema,
  /** The file that this etcd was installed from, or null if the agent did not install it from a file. */
  installed: installedFileSchema.nullable(),
  /** The install directory for uploaded versions. Null if agent.yaml pins an etcd binary, which is never replaced. */
  directory: z.string().nullable(),
  /** The CPU architecture that a binary's ELF header must match, such as `x64`. */
  architecture: z.string(),
  installPackage: packageChoiceSchema,
  /** The reason installation is currently blocked: etcd is running or member data exists. */
  held: z.string().nullable(),
  /** A package installation is in progress or was interrupted. */
  unfinished: z.boolean(),
});

/** A host's etcd installation. Also accepts `package`, the name that the earliest agents use for `installPackage`. */
export const etcdInstallationSchema = z.preprocess((sent) => {
  if (typeof sent !== 'object' || sent === null || !('package' in sent)) return sent;
  const { package: installPackage, ...rest } = sent;
  return { ...rest, installPackage };
}, installationSchema);
export type EtcdInstallation = z.infer<typeof etcdInstallationSchema>;

/** The result of an installation. `changed` is false if this etcd was already installed. */
export const installResultSchema = z.strictObject({
  version: z.string(),
  path: z.string(),
  changed: z.boolean(),
});
export type InstallResult = z.infer<typeof installResultSchema>;
