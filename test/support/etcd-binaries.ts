/** The real etcd binaries that the setup has unpacked, by version. Nothing is downloaded here. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './programs.js';
import { rotating } from './rotation.js';

export interface EtcdBinaries {
  /** Where the set-up has it from. */
  readonly suite: string;
  readonly version: string;
  /** Absolute paths of the server and of the etcdctl that came with it. */
  readonly etcd: string;
  readonly etcdctl: string;
  /** Debian's packages have none. */
  readonly etcdutl?: string;
}

const knownVersions = ['3.3.25', '3.4.23', '3.5.16', '3.5.30', '3.5.37', '3.6.18', '3.7.5'] as const;
export type EtcdVersion = (typeof knownVersions)[number];

/**
 * The versions that every release is tested with, oldest first, as far as the set-up could get them: a run names at its end those
 * that are missing. `npm test` has some of them, ETCD_AGENT_TEST_SUITES, whatever else is there: it is the same everywhere.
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
export function rotatingEtcd(first: EtcdVersion, ...others: EtcdVersion[]): EtcdVersion {
  return requestedOr(rotating([first, ...(others.length > 0 ? others : [alternates[first]])]));
}

/** Returns `ETCD_AGENT_TEST_ETCD` if it is set, otherwise `version`, or the newest version if `version` is not installed. */
export function requestedOr(version: EtcdVersion): EtcdVersion {
  const requested = process.env.ETCD_AGENT_TEST_ETCD;
  if (requested !== undefined) return versionAskedFor(requested);
  return etcdVersions.includes(version) ? version : etcdVersions.at(-1)!;
}

/** The version for tests that do not depend on one. */
export const usualVersion = rotatingEtcd(etcdVersions.at(-1)!);

/** Throws, naming the command that gets them, where the binaries of `version` are not there. */
export function etcdBinaries(version: EtcdVersion): EtcdBinaries {
  const found = readIndex().find((each) => each.version === version);
  if (found === undefined)
    throw new Error(`there is no etcd ${version} in .cache/etcd: run node scripts/setup.mjs --test`);
  return found;
}

function versionAskedFor(text: string): EtcdVersion {
  const found = knownVersions.find((version) => version === text);
  if (found === undefined)
    throw new Error(`ETCD_AGENT_TEST_ETCD is ${text}, and tests have etcd ${knownVersions.join(', ')}`);
  return found;
}

/** All of them where none is there: what starts one says which command gets it. */
function presentVersions(): readonly EtcdVersion[] {
  const suites = process.env.ETCD_AGENT_TEST_SUITES?.split(',');
  const index = readIndex().filter(({ suite }) => suites?.includes(suite) ?? true);
  const present = knownVersions.filter((version) => index.some((each) => each.version === version));
  return present.length > 0 ? present : knownVersions;
}

function readIndex(): EtcdBinaries[] {
  try {
    return JSON.parse(readFileSync(join(root, '.cache', 'etcd', 'index.json'), 'utf8')) as EtcdBinaries[];
  } catch {
    return [];
  }
}

/** For the environment of etcdctl, whose own limits are 2 s and 5 s: a busy machine takes its time. */
export const patientEtcdctl = { ETCDCTL_DIAL_TIMEOUT: '20s', ETCDCTL_COMMAND_TIMEOUT: '60s' } as const;
