/** Parses standard .deb and .rpm file names. */

import { comparePackageVersions } from '@etcd-agent/protocol';

export type PackageKind = 'deb' | 'rpm';

export interface PackageName {
  readonly kind: PackageKind;
  /** The version in the package manager's format, such as `0.1.0-1` for a .deb or `0.1.0-1.el8` for an .rpm. */
  readonly version: string;
  /** The architecture in `uname -m` format. Undefined for an architecture-independent package. */
  readonly machine: string | undefined;
}

const machines: Readonly<Record<string, string>> = { amd64: 'x86_64', arm64: 'aarch64' };

/** Parses the file name of an etcd-agent package. Returns undefined for any other file name. */
export function parsePackageFileName(fileName: string): PackageName | undefined {
  const deb = /^etcd-agent_(\d[A-Za-z0-9.+~-]*)_([a-z0-9]+)\.deb$/.exec(fileName);
  if (deb !== null) return { kind: 'deb', version: deb[1]!, machine: machineOf(deb[2]!) };
  const rpm = /^etcd-agent-(\d[A-Za-z0-9.+~^_]*-[A-Za-z0-9.+~^_]+)\.([a-z0-9_]+)\.rpm$/.exec(fileName);
  if (rpm !== null) return { kind: 'rpm', version: rpm[1]!, machine: machineOf(rpm[2]!) };
  return undefined;
}

function machineOf(architecture: string): string | undefined {
  return ['all', 'noarch'].includes(architecture) ? undefined : (machines[architecture] ?? architecture);
}

/** Sorts packages by version, keeping the given order of equal versions. */
export function sortPackagesNewestFirst<T extends { readonly version: string }>(packages: readonly T[]): T[] {
  return [...packages].sort((a, b) => comparePackageVersions(b.version, a.version));
}
