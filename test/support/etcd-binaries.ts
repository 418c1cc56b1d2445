/** The real etcd binaries that the setup script unpacked, by version. This module downloads nothing. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { repoRoot } from './programs.js';
import { rotatingVersion } from './rotation.js';

export interface EtcdBinaries {
  readonly version: string;
  /** Absolute paths of the server and its matching etcdctl. */
  readonly etcd: string;
  readonly etcdctl: string;
  /** Debian's packages do not include etcdutl. */
  readonly etcdutl?: string;
}

const knownVersions = ['3.3.25', '3.4.23', '3.5.16', '3.5.30', '3.5.37', '3.6.18', '3.7.5'] as const;
export type EtcdVersion = (typeof knownVersions)[number];

/** The only etcd of `npm test`. If it is the user's own, it can have any supported version, and may lack etcdctl. */
const coreEtcd = JSON.parse(process.env.ETCD_AGENT_TEST_BINARIES ?? 'null') as EtcdBinaries | null;

/** Tests in `npm test` that run etcdctl must declare `needs('etcdctl')`. */
export const hasEtcdctl = coreEtcd === null || Object.hasOwn(coreEtcd, 'etcdctl');

/**
 * The version of `npm test`, or else the installed versions among those that every release is tested with, oldest first.
 * A test run lists missing versions in its summary.
 */
export const etcdVersions: readonly EtcdVersion[] = presentVersions();

/** The version that odd rotations use in place of a test's own. */
const alternates: Record<EtcdVersion, EtcdVersion> = {
  '3.3.25': '3.5.37',
  '3.4.23': '3.6.18',
  '3.5.16': '3.6.18',
  '3.5.30': '3.7.5',
  '3.5.37': '3.7.5',
  '3.6.18': '3.5.37',
  '3.7.5': '3.6.18',
};

/** Selects the version of this rotation. A single version alternates with another minor version. */
export function rotatingEtcdVersion(first: EtcdVersion, ...others: EtcdVersion[]): EtcdVersion {
  return requestedEtcdVersionOr(
    rotatingVersion([first, ...(others.length > 0 ? others : [alternates[first]])]),
  );
}

/** Returns `ETCD_AGENT_TEST_ETCD` if it is set, otherwise `version`, or the newest version if `version` is not installed. */
export function requestedEtcdVersionOr(version: EtcdVersion): EtcdVersion {
  const requested = process.env.ETCD_AGENT_TEST_ETCD;
  if (requested !== undefined) return parseVersion(requested);
  return etcdVersions.includes(version) ? version : etcdVersions.at(-1)!;
}

/** The version for tests that do not depend on one. */
export const defaultEtcdVersion = rotatingEtcdVersion(etcdVersions.at(-1)!);

/** If `version` is not installed, throws an error that names the install command. */
export function etcdBinaries(version: EtcdVersion): EtcdBinaries {
  if (coreEtcd?.version === version) return coreEtcd;
  const found = readIndex().find((each) => each.version === version);
  if (found === undefined)
    throw new Error(`etcd ${version} is missing from .cache/etcd: run node scripts/setup.mjs --test`);
  return found;
}

function parseVersion(text: string): EtcdVersion {
  const found = knownVersions.find((version) => version === text);
  if (found === undefined)
    throw new Error(`ETCD_AGENT_TEST_ETCD is ${text}, but must be one of ${knownVersions.join(', ')}`);
  return found;
}

/** Returns all versions if none is installed, so that a test that starts etcd fails with the install command. */
function presentVersions(): readonly EtcdVersion[] {
  if (coreEtcd !== null) return [coreEtcd.version as EtcdVersion];
  const index = readIndex();
  const present = knownVersions.filter((version) => index.some((each) => each.version === version));
  return present.length > 0 ? present : knownVersions;
}

function readIndex(): EtcdBinaries[] {
  try {
    return JSON.parse(readFileSync(join(repoRoot, '.cache', 'etcd', 'index.json'), 'utf8')) as EtcdBinaries[];
  } catch {
    return [];
  }
}

/** Environment for etcdctl. Its default timeouts of 2 s and 5 s are too short on a busy machine. */
export const etcdctlTimeouts = { ETCDCTL_DIAL_TIMEOUT: '20s', ETCDCTL_COMMAND_TIMEOUT: '60s' } as const;
