/** The names and URLs of the files in an official etcd release. */
import { Failure } from '../../../base/failure.js';
import type { InstallSource } from '../../../store/topology/schema/install-settings.js';

export type ReleaseSource = Extract<InstallSource, { from: 'release' }>;

const upstream = 'https://github.com/etcd-io/etcd/releases/download';

export const checksumsFileName = 'SHA256SUMS';

/** The names that release archives use, by those of Node.js and `uname -m`. */
const releaseArchitectures: Readonly<Record<string, string>> = {
  x64: 'amd64',
  x86_64: 'amd64',
  aarch64: 'arm64',
};

export function releaseArchitecture(architecture: string): string {
  return releaseArchitectures[architecture] ?? architecture;
}

export interface HostArchitecture {
  readonly node: string;
  readonly architecture: string;
}

export function archiveName({ version }: ReleaseSource, architecture: string): string {
  return `etcd-v${version}-linux-${releaseArchitecture(architecture)}.tar.gz`;
}

/** Returns undefined unless one archive suits all hosts. */
export function commonArchiveName(
  release: ReleaseSource,
  hosts: readonly HostArchitecture[],
): string | undefined {
  const names = new Set(hosts.map(({ architecture }) => archiveName(release, architecture)));
  return names.size === 1 ? [...names][0] : undefined;
}

/** An upgrade switches all members to one file, so a release cannot serve a mixed cluster either. */
export function mixedArchitecturesFailure(hosts: readonly HostArchitecture[]): Failure {
  return new Failure({
    exit: 'refused',
    what: 'one etcd release archive cannot serve hosts of different architectures',
    where: hosts.map(({ node, architecture }) => `${node}: ${releaseArchitecture(architecture)}`),
    next: 'set etcd.install to { from: package }, or remove it and install the same etcd version on each host',
  });
}

export function releaseFileUrl({ mirror = upstream, version }: ReleaseSource, name: string): URL {
  return new URL(`${mirror.replace(/\/+$/, '')}/v${version}/${name}`);
}

/** Finds a file in the output of sha256sum. */
export function publishedDigest(checksums: string, name: string): string | undefined {
  const lines = [...checksums.matchAll(/^([0-9a-f]{64}) [ *](?:\.\/)?(\S+)/gim)];
  return lines.find(([, , file]) => file === name)?.[1]?.toLowerCase();
}
