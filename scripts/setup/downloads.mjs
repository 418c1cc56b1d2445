// Chooses the source of each etcd version and optional test tool, and downloads those that the cache lacks.
import { openPackages } from './debian-packages.mjs';
import {
  addEtcd,
  cachedEtcds,
  maintainedSuite,
  markFallback,
  needsMaintainedEtcd,
  testedSuites,
} from './etcd.mjs';
import { buildRelease, canBuild } from './etcd-from-go.mjs';
import { addArchivedPackages, addOfficialRelease, hasArchivedPackages } from './etcd-release.mjs';
import { Failure } from './failure.mjs';
import { warn } from './progress.mjs';
import { optionalTools } from './test-tools.mjs';

/** @typedef {import('./debian-mirror.mjs').AptSources} AptSources */
/** @typedef {import('./debian-mirror.mjs').Archive} Archive */
/** @typedef {import('./etcd.mjs').CachedEtcd} CachedEtcd */

/**
 * Downloads a maintained etcd release. Falls back to a cached release, or to the one in this machine's distribution.
 * @param {AptSources | undefined} apt
 * @returns {Promise<void>}
 * @throws {Failure} if no etcd is available
 */
export async function addMaintainedEtcd(apt) {
  if (!needsMaintainedEtcd()) return;
  try {
    await addSuite(apt, maintainedSuite);
  } catch (error) {
    let fallback = cachedEtcds().at(-1);
    if (fallback === undefined && apt !== undefined)
      fallback = await addPackagedEtcd(apt.own).catch((other) => warn(describe(other)));
    if (fallback === undefined) throw error;
    warn(
      `using etcd ${fallback.version}: ${describe(error)}\n  next: to use another release, set ETCD_BIN=/path/to/etcd`,
    );
    markFallback();
  }
}

/**
 * Downloads the etcd versions of `testedSuites` that `names` lists. The others can still be tested if one is unavailable.
 * @param {AptSources | undefined} apt
 * @param {readonly string[]} names
 * @returns {Promise<string[]>} a sentence for each unavailable version
 */
export async function addSuites(apt, names) {
  const missing = [];
  for (const [suite, expected] of Object.entries(testedSuites)) {
    const isCached = cachedEtcds().some((each) => each.suite === suite && each.version === expected);
    if (!names.includes(suite) || isCached) continue;
    try {
      await addSuite(apt, suite).catch(async (error) => {
        if (!(await canBuild(expected))) throw error;
        warn(`building etcd ${expected} from source: ${describe(error)}`);
        await buildRelease(suite, expected);
      });
    } catch (error) {
      const sentence = `etcd ${expected} will not be tested: ${describe(error)}`;
      warn(`${sentence}${adviceOf(error)}`);
      missing.push(sentence);
    }
  }
  return missing;
}

/**
 * Unpacks the optional tools that this machine's apt mirror provides. A test that lacks its tool reports a skip.
 * @param {AptSources | undefined} apt
 * @returns {Promise<void>}
 */
export async function addOptionalTools(apt) {
  const missing = optionalTools.filter(({ isPresent }) => !isPresent());
  if (missing.length === 0 || apt === undefined) return;
  const packages = await openPackages([apt.own]);
  try {
    for (const { name, add } of missing)
      await add(packages, apt.own.suite).catch((error) =>
        warn(`the tests that need ${name} will be skipped: ${describe(error)}${adviceOf(error)}`),
      );
  } finally {
    packages.close();
  }
}

/**
 * Prefers Debian's current package to the lasting source of the same version.
 * @param {AptSources | undefined} apt @param {string} suite @returns {Promise<CachedEtcd>}
 */
async function addSuite(apt, suite) {
  const version = testedSuites[suite];
  const isArchived = hasArchivedPackages(version);
  if (apt?.debianUri !== undefined) {
    const { own, debianUri: uri } = apt;
    const archive = suite === own.suite ? own : { ...own, uri, suite, components: ['main'] };
    try {
      return await addPackagedEtcd(archive, version);
    } catch (error) {
      const source = isArchived ? "Debian's archived packages" : "etcd's official release";
      warn(`trying ${source}: ${describe(error)}${adviceOf(error)}`);
    }
  }
  return isArchived
    ? addArchivedPackages(suite, version, apt?.debianUri)
    : addOfficialRelease(suite, version);
}

/** @param {Archive} archive @param {string} [version] @returns {Promise<CachedEtcd>} */
async function addPackagedEtcd(archive, version) {
  const packages = await openPackages([archive]);
  try {
    return await addEtcd(packages, archive.suite, version);
  } finally {
    packages.close();
  }
}

/** Summarizes a Failure, and rethrows any other error. @param {unknown} error @returns {string} */
function describe(error) {
  if (!(error instanceof Failure)) throw error;
  const { what, cause } = error.facts;
  return cause ? `${what}; ${cause}` : what;
}

/** @param {Failure} failure @returns {string} */
function adviceOf({ facts: { next, log } }) {
  return `${next ? `\n  next: ${next}` : ''}${log ? `\n  log:  ${log}` : ''}`;
}
