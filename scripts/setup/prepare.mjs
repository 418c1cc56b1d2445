// The whole setup: dependencies and build, and concurrently etcd. Everything is skipped when it is already there, so calling
// it again costs less than a second; every script calls it first.
import { mkdirSync, rmSync } from 'node:fs';
import { build } from './build.mjs';
import { bundle } from './bundle.mjs';
import { capture } from './child.mjs';
import { ownArchive } from './debian-mirror.mjs';
import { openPackages } from './debian-packages.mjs';
import { installDependencies } from './dependencies.mjs';
import {
  addEtcd,
  cachedEtcds,
  installedEtcd,
  linkEtcd,
  maintainedSuite,
  markFallback,
  needsMaintainedEtcd,
  testedSuites,
} from './etcd.mjs';
import { addReleases, testedReleases } from './etcd-from-go.mjs';
import { Failure } from './failure.mjs';
import { withLock } from './lock.mjs';
import { checkNode } from './node-version.mjs';
import { cache, scratch } from './paths.mjs';
import { warn } from './progress.mjs';
import {
  addCfssl,
  addFaketime,
  addStrace,
  addSystemdInCI,
  checkProgram,
  hasCfssl,
  hasFaketime,
  hasStrace,
} from './test-tools.mjs';

/** By name. */
const everyEtcd = [...Object.keys(testedSuites), ...Object.keys(testedReleases)];

/**
 * Makes this checkout ready to run, or with `forTests` to be tested.
 * @param {{ forTests?: boolean, etcds?: readonly string[] }} options `etcds`: those that the tests need, by the names of `testedSuites`
 *   and `testedReleases`; all, if not said
 * @returns {Promise<{ etcd: string, missing: string[] }>} `etcd`: path of an etcd for the demo; `missing`: one sentence
 *   for each tested etcd that could not be had, always empty without `forTests`
 * @throws {Failure}
 */
export async function prepare({ forTests = false, etcds = everyEtcd } = {}) {
  return withSetupLock(async () => {
    const missing = await installAndBuild(build, () =>
      forTests ? prepareTestTools(etcds) : prepareDemoEtcd(),
    );
    // Go needs every core, so it starts after the TypeScript build.
    if (forTests) missing.push(...(await addReleases(etcds)));
    return { etcd: await prepareEtcd(), missing };
  });
}

/**
 * Like `prepare()`, but builds only the bundles: there is no type check and no dist/.
 * @returns {Promise<string>} the path of an etcd binary
 * @throws {Failure}
 */
export async function prepareDemo() {
  return withSetupLock(async () => {
    await installAndBuild(bundle, prepareDemoEtcd);
    return prepareEtcd();
  });
}

/** @template T @param {() => Promise<T>} work @returns {Promise<T>} */
function withSetupLock(work) {
  checkNode();
  return withLock(cache, () => {
    rmSync(scratch, { recursive: true, force: true });
    mkdirSync(scratch, { recursive: true });
    return work();
  });
}

/**
 * Installs the dependencies and builds while `download` runs. If one fails, this still waits for the other, so that
 * nothing writes to the checkout after the lock is released.
 * @param {() => Promise<void>} compile
 * @param {() => Promise<string[] | void>} download
 * @returns {Promise<string[]>} the etcd versions that `download` reported as missing
 */
async function installAndBuild(compile, download) {
  const [built, downloaded] = await Promise.allSettled([installDependencies().then(compile), download()]);
  if (built.status === 'rejected') throw built.reason;
  if (downloaded.status === 'rejected') throw downloaded.reason;
  return downloaded.value ?? [];
}

/** ETCD_BIN, else the machine's own etcd, else the newest in the cache, else one that is downloaded. */
async function prepareEtcd() {
  const installed = await installedEtcd();
  if (installed) return installed;
  if (cachedEtcds().length === 0) await prepareDemoEtcd();
  const chosen = cachedEtcds().at(-1);
  linkEtcd(chosen);
  return chosen.etcd;
}

/**
 * Downloads a maintained etcd release unless an etcd is installed. Falls back to a cached release, or to the one in this
 * machine's distribution.
 * @returns {Promise<void>}
 */
async function prepareDemoEtcd() {
  if (!needsMaintainedEtcd() || (await installedEtcd())) return;
  try {
    await addEtcdFrom(debianArchive(await requireArchive(ownArchive()), maintainedSuite));
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    const { version } = cachedEtcds().at(-1) ?? (await addEtcdFrom(await requireArchive(ownArchive())));
    markFallback();
    const { what, cause } = error.facts;
    warn(
      `using etcd ${version}: ${what}${cause ? `; ${cause}` : ''}\n  next: to use another release, set ETCD_BIN=/path/to/etcd`,
    );
  }
}

/**
 * @param {import('./debian-mirror.mjs').Archive} own
 * @param {string} suite
 * @returns {import('./debian-mirror.mjs').Archive}
 */
function debianArchive(own, suite) {
  if (suite === own.suite) return own;
  return { ...own, uri: process.env.ETCD_AGENT_DEBIAN_MIRROR ?? own.uri, suite, components: ['main'] };
}

/** @param {import('./debian-mirror.mjs').Archive} archive @returns {Promise<import('./etcd.mjs').CachedEtcd>} */
async function addEtcdFrom(archive) {
  const packages = await openPackages([archive]);
  try {
    return await addEtcd(packages, archive.suite);
  } finally {
    packages.close();
  }
}

/**
 * The Debian etcds the tests run, cfssl, libfaketime, strace, openssl. A suite that the mirror does not have is a warning and not
 * the end: the other versions can still be tested, and the test run says at its end what it did not cover.
 */
async function prepareTestTools(etcds) {
  await checkProgram('openssl', 'version');
  await checkProgram('curl', '--version');
  await addSystemdInCI();
  return prepareDebianTools(etcds);
}

async function prepareDebianTools(etcds) {
  const suites = Object.keys(testedSuites).filter(
    (name) => etcds.includes(name) && !cachedEtcds().some(({ suite }) => suite === name),
  );
  const hasTools = hasCfssl() && hasFaketime() && hasStrace();
  if (suites.length === 0 && hasTools) return [];
  const own = await requireArchive(ownArchive());
  const debian = suites.filter((suite) => suite !== own.suite).map((suite) => debianArchive(own, suite));
  const needsOwn = suites.includes(own.suite) || !hasTools;
  const packages = await openPackages(needsOwn ? [own, ...debian] : debian);
  try {
    if (!hasCfssl()) await addCfssl(packages, own.suite);
    if (!hasFaketime()) await addFaketime(packages, own.suite);
    if (!hasStrace()) await addStrace(packages, own.suite);
    return await addSuites(packages, suites);
  } finally {
    packages.close();
  }
}

async function addSuites(packages, suites) {
  const failures = [];
  for (const suite of suites) {
    try {
      const { version } = await addEtcd(packages, suite);
      const expected = testedSuites[suite];
      if (version !== expected)
        warn(`Debian ${suite} now has etcd ${version}; the tests were written for ${expected}`);
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      failures.push({ suite, error });
    }
  }
  if (cachedEtcds().length === 0 && failures.length > 0) throw failures[0].error;
  return failures.map(({ suite, error }) => {
    const { what, cause, next, log } = error.facts;
    const sentence = `etcd ${testedSuites[suite]} will not be tested: ${what}${cause ? `; ${cause}` : ''}`;
    warn(`${sentence}\n  next: ${next}${log ? `\n  log:  ${log}` : ''}`);
    return sentence;
  });
}

async function requireArchive(archive) {
  const hasApt = (await capture('apt-get', ['--version']).catch(() => undefined))?.code === 0;
  if (hasApt && archive) return archive;
  throw new Failure({
    what: 'etcd is not installed and cannot be downloaded',
    where: 'ETCD_BIN, PATH and the apt sources',
    cause: hasApt
      ? 'no package mirror is configured in /etc/apt/sources.list or /etc/apt/sources.list.d'
      : 'apt-get was not found; downloads require a Debian-based system',
    next: 'install etcd 3.3 or newer with your package manager, or set ETCD_BIN=/path/to/etcd',
  });
}
