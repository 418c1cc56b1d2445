/** Builds the real packages from this checkout, as `npm run package` does. Unchanged packages are not rebuilt. */
import { join } from 'node:path';
import { describe, must } from './commands.js';
import type { Host } from './host.js';
import { cache, checkout } from './paths.js';

interface AgentPackage {
  readonly deb: string;
  readonly rpm: string;
  readonly version: string;
}

/** An uncached build takes two minutes on two busy cores. */
const buildMsMax = 420_000;

let defaultBuild: Promise<string[]> | undefined;

/** The agent's packages for this checkout. The build runs once per test file. */
export function agentPackage(): Promise<AgentPackage> {
  defaultBuild ??= build([]);
  return defaultBuild.then(find);
}

/** The coordinator's .deb, from the same build. */
export async function coordinatorPackage(): Promise<string> {
  defaultBuild ??= build([]);
  return named(await defaultBuild, /^.*\/etcd-coordinator_.*_amd64\.deb$/)[0];
}

export async function coordinatorRpm(): Promise<string> {
  defaultBuild ??= build([]);
  return named(await defaultBuild, /^.*\/etcd-coordinator-[\d.]+-1\.x86_64\.rpm$/)[0];
}

let newer: Promise<AgentPackage> | undefined;

/** The same program with a higher version number, for upgrade tests. Uncompressed, for speed. */
export function newerAgentPackage(): Promise<AgentPackage> {
  const out = join(cache, 'newer');
  newer ??= build(['--version', '99.0.0', '--out', out, '--level', '0', '--package', 'etcd-agent']).then(
    find,
  );
  return newer;
}

/** Built without compression in a separate directory, so that the default packages stay as they are. */
export async function arm64Packages(): Promise<{ agentRpm: string; coordinatorDeb: string }> {
  const files = await build(['--arch', 'arm64', '--out', join(cache, 'arm64'), '--level', '0']);
  return {
    agentRpm: named(files, /^.*\/etcd-agent-[^/]*\.aarch64\.rpm$/)[0],
    coordinatorDeb: named(files, /^.*\/etcd-coordinator_[^/]*_arm64\.deb$/)[0],
  };
}

/** A package unpacks to about 100 MB. */
export const packageMsMax = 180_000;

/** Runs a slow program that must succeed, such as a package manager. */
export async function runSlow(host: Host, program: string, ...args: string[]): Promise<string> {
  const output = await host.runWith({ timeoutMs: packageMsMax }, program, ...args);
  if (output.code !== 0) throw new Error(`on ${host.name}: ${describe([program, ...args], output)}`);
  return output.stdout;
}

/** The script prints one line per package, starting with its path. */
async function build(options: readonly string[]): Promise<string[]> {
  const program = join(checkout, 'scripts', 'package.mjs');
  const output = await must(process.execPath, [program, ...options], { timeoutMs: buildMsMax });
  return output.split('\n').map((line) => line.replace(/ \(.*$/, ''));
}

function find(files: readonly string[]): AgentPackage {
  const deb = named(files, /^.*\/etcd-agent_(.*)-1_amd64\.deb$/);
  const rpm = named(files, /^.*\/etcd-agent-[\d.]+-1\.x86_64\.rpm$/);
  return { deb: deb[0], rpm: rpm[0], version: deb[1]! };
}

function named(files: readonly string[], pattern: RegExp): RegExpExecArray {
  const found = files.map((file) => pattern.exec(file)).find((match) => match !== null);
  if (found === undefined) throw new Error(`npm run package built no ${pattern}: ${files.join(', ')}`);
  return found;
}
