/**
 * Schemas for reporting a host's etcd installation and for uploading a release in chunks. The coordinator decides what
 * to install on each host, and the agent decides whether to allow it.
 */
import * as z from 'zod';
import { sha256Schema } from '../scalars.js';
import { etcdBinaryStateSchema } from './preflight.js';

/** Maximum size of an etcd upload. An upstream archive is about 20 MB, and an uncompressed binary about 30 MB. */
export const etcdFileBytesMax = 512 * 1024 * 1024;

/**
 * The package manager and packages that provide etcd on this host, or the reason why no package can be used. The
 * install command is hard-coded in the agent and is never sent over the wire.
 */
const packageChoiceSchema = z.discriminatedUnion('kind', [
  z.strictObject({
    kind: z.literal('available'),
    manager: z.enum(['apt', 'dnf', 'yum']),
    packages: z.array(z.string()).min(1).max(4),
  }),
  z.strictObject({ kind: z.literal('unavailable'), why: z.string() }),
]);
export type EtcdPackageChoice = z.infer<typeof packageChoiceSchema>;

/** Identifies the uploaded release file that the current etcd was installed from. */
export const installedReleaseFileSchema = z.strictObject({ version: z.string(), sha256: sha256Schema });
export type InstalledReleaseFile = z.infer<typeof installedReleaseFileSchema>;

const installationSchema = z.strictObject({
  etcd: etcdBinaryStateSchema,
  /** The uploaded file that etcd was installed from, or null if etcd was installed some other way. */
  installed: installedReleaseFileSchema.nullable(),
  /**
   * The directory where uploaded etcd releases are installed. Null if agent.yaml pins an etcd binary, because the agent
   * never replaces a pinned binary.
   */
  directory: z.string().nullable(),
  /** The host's CPU architecture, such as `x64`. The ELF header of an uploaded binary must match it. */
  architecture: z.string(),
  installPackage: packageChoiceSchema,
  /** Why etcd cannot be installed right now (it is running, or the host has etcd data). Null if installation is allowed. */
  held: z.string().nullable(),
  /** Whether a package installation is in progress or was interrupted. */
  unfinished: z.boolean(),
});

/**
 * Describes a host's etcd installation. For compatibility with early agent versions, `package` is accepted as an alias
 * for `installPackage`.
 */
export const etcdInstallationSchema = z.preprocess((sent) => {
  if (typeof sent !== 'object' || sent === null || !('package' in sent)) return sent;
  const { package: installPackage, ...rest } = sent;
  return { ...rest, installPackage };
}, installationSchema);
export type EtcdInstallation = z.infer<typeof etcdInstallationSchema>;

/** The result of an installation. `changed` is false if the requested etcd build was already installed. */
export const installResultSchema = z.strictObject({
  version: z.string(),
  path: z.string(),
  changed: z.boolean(),
});
export type InstallResult = z.infer<typeof installResultSchema>;

/** Selects an etcd binary: the SHA-256 of an installed file, or `package` for the distribution's etcd. */
export const etcdBinarySelectorSchema = z.union([sha256Schema, z.literal('package')]);
