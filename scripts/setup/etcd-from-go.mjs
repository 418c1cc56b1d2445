// etcd, etcdctl and etcdutl built by Go from etcd's own modules: the versions that no Debian suite has. Go fetches them as this
// machine has it set up (GOPROXY), checks them, and keeps them in its own caches.
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { capture, run } from './child.mjs';
import { cachedEtcds, installEtcd } from './etcd.mjs';
import { Failure } from './failure.mjs';
import { scratch } from './paths.mjs';
import { step, warn } from './progress.mjs';

/** What the tests run of etcd's own releases, by the name that each has among the suites. */
export const testedReleases = { 'go-3.5': '3.5.37', 'go-3.6': '3.6.18', 'go-3.7': '3.7.5' };

/** What the newest of them asks for. */
const goMin = { major: 1, minor: 27 };

/** The module of each program. */
const modules = {
  etcd: 'go.etcd.io/etcd/server/v3',
  etcdctl: 'go.etcd.io/etcd/etcdctl/v3',
  etcdutl: 'go.etcd.io/etcd/etcdutl/v3',
};

/**
 * Builds those of `names` that the cache lacks, a minute or two each. What can't be built is a warning, as with a suite that a mirror
 * lacks.
 * @returns {Promise<string[]>} a sentence for each version that is not there
 */
export async function addReleases(names) {
  const cached = cachedEtcds();
  const lacking = Object.entries(testedReleases).filter(
    ([suite, version]) =>
      names.includes(suite) && !cached.some((each) => each.suite === suite && each.version === version),
  );
  if (lacking.length === 0) return [];
  const unfit = await whyGoIsUnfit();
  if (unfit !== undefined)
    return [
      reportMissing(
        lacking.map(([, version]) => version),
        unfit,
      ),
    ];
  const missing = [];
  for (const [suite, version] of lacking) {
    try {
      await buildRelease(suite, version);
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      missing.push(reportMissing([version], error.facts));
    }
  }
  return missing;
}

/** @returns {Promise<{ what: string, next: string } | undefined>} undefined: Go is there and new enough */
export async function whyGoIsUnfit() {
  const needed = `Go ${goMin.major}.${goMin.minor} or newer`;
  const next = `install ${needed} and add it to PATH, then run the same command again`;
  const result = await capture('go', ['version']).catch(() => undefined);
  if (result?.code !== 0)
    return { what: `${needed} is needed to build etcd, but go was not found on PATH`, next };
  const [, major, minor] = /\bgo(\d+)\.(\d+)/.exec(result.stdout) ?? [];
  const isNewEnough =
    Number(major) > goMin.major || (Number(major) === goMin.major && Number(minor) >= goMin.minor);
  return isNewEnough
    ? undefined
    : { what: `${needed} is needed to build etcd, but this machine has ${result.stdout.trim()}`, next };
}

/** etcd has published these modules since 3.5. @param {string} version @returns {Promise<boolean>} */
export async function canBuild(version) {
  return !/^3\.[0-4]\./.test(version) && (await whyGoIsUnfit()) === undefined;
}

/** A module of its own for each version, since their dependencies differ. @throws {Failure} */
export async function buildRelease(suite, version) {
  mkdirSync(scratch, { recursive: true });
  const folder = mkdtempSync(join(scratch, 'go-'));
  const go = (what, args) =>
    run('go', args, {
      cwd: folder,
      log: `go-etcd-${version}`,
      what,
      next: 'check the log, then retry with: npm run setup -- --test',
      // `local`: Go fetches no other Go. A go.work above this checkout does not concern it.
      env: { ...process.env, GOTOOLCHAIN: 'local', GOFLAGS: '-mod=mod', GOWORK: 'off', CGO_ENABLED: '0' },
    });
  try {
    await step(`downloading the Go modules for etcd ${version}`, async () => {
      await go('Go could not create a module', ['mod', 'init', 'etcd-for-tests']);
      const wanted = Object.values(modules).map((module) => `${module}@v${version}`);
      await go(`Go could not download the modules for etcd ${version}`, ['get', '-tool', ...wanted]);
    });
    const whole = join(folder, 'whole');
    mkdirSync(whole);
    for (const [program, module] of Object.entries(modules)) {
      const args = ['build', '-trimpath', '-buildvcs=false', '-ldflags=-s -w', '-o', join(whole, program)];
      await step(`building ${program} ${version} (Go)`, () =>
        go(`${program} ${version} could not be built`, [...args, module]),
      );
    }
    await installEtcd(suite, whole);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function reportMissing(versions, { what, cause, next, log }) {
  const sentence = `etcd ${versions.join(', ')} will not be tested: ${what}${cause ? `; ${cause}` : ''}`;
  warn(`${sentence}\n  next: ${next}${log ? `\n  log:  ${log}` : ''}`);
  return sentence;
}
