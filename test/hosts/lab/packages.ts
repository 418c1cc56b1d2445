/** Builds the real packages from this checkout, as `npm run package` does. Unchanged packages are not rebuilt. */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describeCommandOutput, mustRun } from './commands.js';
import type { LabHost } from './host.js';
import { withBuildLock } from './locks.js';
import { cacheDir, checkoutDir } from './paths.js';

interface AgentPackage {
  readonly deb: string;
  readonly rpm: string;
  readonly version: string;
}

/** An uncached build takes several minutes on two busy cores. */
const buildMsMax = 840_000;

let defaultBuild: Promise<string[]> | undefined;

/** The agent's packages for this checkout. */
export function agentPackage(): Promise<AgentPackage> {
  defaultBuild ??= build('packages');
  return defaultBuild.then(find);
}

/** The coordinator's .deb, from the same build. */
export async function coordinatorPackage(): Promise<string> {
  defaultBuild ??= build('packages');
  return named(await defaultBuild, /^.*\/etcd-coordinator_.*_amd64\.deb$/)[0];
}

export async function coordinatorRpm(): Promise<string> {
  defaultBuild ??= build('packages');
  return named(await defaultBuild, /^.*\/etcd-coordinator-[^/]+-1\.x86_64\.rpm$/)[0];
}

let newer: Promise<string[]> | undefined;

/** The same programs with the version of a later commit, for upgrade tests. Uncompressed, for speed. */
function buildNewer(): Promise<string[]> {
  const { version } = JSON.parse(readFileSync(join(checkoutDir, 'package.json'), 'utf8')) as {
    version: string;
  };
  const later = `${version}+29990101000000.g00000000`;
  newer ??= build('newer', '--version', later, '--level', '0', '--package', 'etcd-coordinator');
  return newer;
}

export function newerAgentPackage(): Promise<AgentPackage> {
  return buildNewer().then(find);
}

export async function newerCoordinatorPackages(): Promise<AgentPackage> {
  const files = await buildNewer();
  return {
    version: find(files).version,
    deb: named(files, /^.*\/etcd-coordinator_.*\.deb$/)[0],
    rpm: named(files, /^.*\/etcd-coordinator-[^/]+\.rpm$/)[0],
  };
}

/** Uncompressed, for speed. */
export async function arm64Packages(): Promise<{ agentRpm: string; coordinatorDeb: string }> {
  const files = await build('arm64', '--arch', 'arm64', '--level', '0');
  return {
    agentRpm: named(files, /^.*\/etcd-agent-[^/]*\.aarch64\.rpm$/)[0],
    coordinatorDeb: named(files, /^.*\/etcd-coordinator_[^/]*_arm64\.deb$/)[0],
  };
}

/** The packages that an earlier commit builds with its own scripts and dependencies. */
export async function releasedPackages(
  commit: string,
): Promise<AgentPackage & { coordinatorDeb: string; coordinatorRpm: string }> {
  const out = join(cacheDir, `release-${commit}`);
  await withBuildLock(commit, async () => {
    if (existsSync(out)) return;
    const clone = `${out}.source`;
    rmSync(clone, { recursive: true, force: true });
    await mustRun('git', ['clone', '--quiet', '--shared', '--no-checkout', checkoutDir, clone]);
    await mustRun('git', ['-C', clone, 'checkout', '--quiet', commit]);
    // The build downloads its dependencies, so it needs this machine's registry settings.
    for (const script of ['scripts/build.mjs', 'scripts/package.mjs'])
      await promisify(execFile)(process.execPath, [script], { cwd: clone, timeout: buildMsMax });
    renameSync(join(clone, 'packaging', 'out'), out);
    rmSync(clone, { recursive: true });
  });
  const files = readdirSync(out).map((name) => join(out, name));
  return {
    ...find(files),
    coordinatorRpm: named(files, /^.*\/etcd-coordinator-[^/]+\.rpm$/)[0],
    coordinatorDeb: named(files, /^.*\/etcd-coordinator_.*_amd64\.deb$/)[0],
  };
}

/** A package unpacks to about 100 MB. */
export const packageMsMax = 180_000;

/** Runs a slow program that must succeed, such as a package manager. */
export async function runSlowCommand(host: LabHost, program: string, ...args: string[]): Promise<string> {
  const output = await host.runWith({ timeoutMs: packageMsMax }, program, ...args);
  if (output.code !== 0)
    throw new Error(`on ${host.name}: ${describeCommandOutput([program, ...args], output)}`);
  return output.stdout;
}

/** Returns the built files. The script takes several seconds even if nothing has changed, so a stamp skips it. */
async function build(directory: string, ...options: string[]): Promise<string[]> {
  const out = join(cacheDir, directory);
  const stamp = join(out, 'inputs.sha256');
  await withBuildLock(directory, async () => {
    if (existsSync(stamp) && readFileSync(stamp, 'utf8') === hashInputs()) return;
    const program = join(checkoutDir, 'scripts', 'package.mjs');
    await mustRun(process.execPath, [program, '--out', out, ...options], { timeoutMs: buildMsMax });
    writeFileSync(stamp, hashInputs());
  });
  return readdirSync(out).map((name) => join(out, name));
}

/** The bundles stand for the programs' sources, because every test command builds them first. */
function hashInputs(): string {
  const hash = createHash('sha256').update(readFileSync(join(checkoutDir, 'package.json')));
  for (const directory of ['agent/bundle', 'agent/systemd', 'coordinator/bundle', 'packaging']) {
    for (const name of readdirSync(join(checkoutDir, directory), {
      recursive: true,
      encoding: 'utf8',
    }).sort()) {
      const path = join(checkoutDir, directory, name);
      const isInput = directory.endsWith('/bundle') ? name.endsWith('.cjs') : !/^out\b|\.test\./.test(name);
      if (isInput && statSync(path).isFile()) hash.update(name).update(readFileSync(path));
    }
  }
  return hash.digest('hex');
}

function find(files: readonly string[]): AgentPackage {
  const deb = named(files, /^.*\/etcd-agent_(.*)-1_amd64\.deb$/);
  const rpm = named(files, /^.*\/etcd-agent-[^/]+-1\.x86_64\.rpm$/);
  return { deb: deb[0], rpm: rpm[0], version: deb[1]! };
}

function named(files: readonly string[], pattern: RegExp): RegExpExecArray {
  const found = files.map((file) => pattern.exec(file)).find((match) => match !== null);
  if (found === undefined) throw new Error(`npm run package built no ${pattern}: ${files.join(', ')}`);
  return found;
}
