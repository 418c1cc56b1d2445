// The whole setup: dependencies and build, and concurrently etcd. Everything is skipped when it is already there, so calling
// it again costs less than a second; every script calls it first.
import { mkdirSync, rmSync } from 'node:fs';
import { build } from './build.mjs';
import { aptSources } from './debian-mirror.mjs';
import { installDependencies } from './dependencies.mjs';
import { addMaintainedEtcd, addOptionalTools, addSuites } from './downloads.mjs';
import { cachedEtcds, installedEtcd, linkEtcd, maintainedSuite, testedSuites } from './etcd.mjs';
import { addReleases, testedReleases } from './etcd-from-go.mjs';
import { checkReleaseTools } from './etcd-release.mjs';
import { withLock } from './lock.mjs';
import { checkNode } from './node-version.mjs';
import { cache, scratch } from './paths.mjs';
import { checkSystem } from './system.mjs';
import { addSystemdInCI, checkProgram } from './test-tools.mjs';

/** By name. */
const everyEtcd = [...Object.keys(testedSuites), ...Object.keys(testedReleases)];

/**
 * Makes this checkout ready to run, or with `forTests` to be tested.
 * @param {{ forTests?: boolean, etcds?: readonly string[], compile?: () => Promise<void> }} options `etcds`: the versions that
 *   the tests need in addition to the demo's, by their names in `testedSuites` and `testedReleases`; all by default
 * @returns {Promise<{ etcd: string, coreEtcd: import('./etcd.mjs').Etcd, missing: string[] }>} `etcd`: path of an etcd for
 *   the demo; `coreEtcd`: the etcd for `npm test`; `missing`: one sentence for each of `etcds` that is unavailable
 * @throws {Failure}
 */
export async function prepare({ forTests = false, etcds = forTests ? everyEtcd : [], compile = build } = {}) {
  // These checks precede every download.
  checkSystem();
  checkNode();
  const installed = await installedEtcd();
  const apt = aptSources();
  if (!installed && !apt && cachedEtcds().length === 0) checkReleaseTools();
  if (forTests) checkProgram('openssl');
  if (etcds.length > 0) checkProgram('curl');

  return withSetupLock(async () => {
    const missing = await installAndBuild(compile, async () => {
      if (!installed) await addMaintainedEtcd(apt);
      if (!forTests) return [];
      await addSystemdInCI();
      await addOptionalTools(apt);
      return addSuites(apt, etcds);
    });
    // Go needs every core, so it starts after the TypeScript build.
    missing.push(...(await addReleases(etcds)));
    if (installed) return { etcd: installed.etcd, coreEtcd: installed, missing };
    const newest = cachedEtcds().at(-1);
    linkEtcd(newest);
    // `npm test` keeps its version after another suite has added newer ones.
    const coreEtcd = cachedEtcds().find(({ suite }) => suite === maintainedSuite) ?? newest;
    return { etcd: newest.etcd, coreEtcd, missing };
  });
}

/** @template T @param {() => Promise<T>} work @returns {Promise<T>} */
function withSetupLock(work) {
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
 * @param {() => Promise<string[]>} download
 * @returns {Promise<string[]>} the etcd versions that `download` reported as missing
 */
async function installAndBuild(compile, download) {
  const [built, downloaded] = await Promise.allSettled([installDependencies().then(compile), download()]);
  if (built.status === 'rejected') throw built.reason;
  if (downloaded.status === 'rejected') throw downloaded.reason;
  return downloaded.value;
}
