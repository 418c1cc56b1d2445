/** The real etcd binaries that the setup has unpacked, by version. Nothing is downloaded here. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from './programs.js';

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

/**
 * The one that is asked for, as in `ETCD_AGENT_TEST_ETCD=3.3.25 npm run test:all -- heal-data`, or `version`, or the newest where that is
 * missing.
 */
export function askedOr(version: EtcdVersion): EtcdVersion {
  const asked = process.env.ETCD_AGENT_TEST_ETCD;
  if (asked !== undefined) return versionAskedFor(asked);
  return etcdVersions.includes(version) ? version : etcdVersions.at(-1)!;
}

/** What most tests run: the newest that is there. */
export const usualVersion = askedOr(etcdVersions.at(-1)!);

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
