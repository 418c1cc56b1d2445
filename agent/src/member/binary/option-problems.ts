/**
 * Validates etcd flags before a restart by running `etcd --version` with them. This misses errors that etcd detects
 * only when it actually starts, such as an invalid log level.
 */
import { formatEtcdFlag, optionsForVersion, parseEtcdVersion } from '@etcd-agent/etcd';
import { describeProgramResult, type ProgramResult, runTemporaryProgram } from '@etcd-agent/platform';
import { createLauncher, type LauncherHost } from '../../host/launcher.js';
import { binaryVersionAt, etcdEnvironment } from './etcd-binary.js';

const responseMsMax = 30_000;

/** Returns one message per rejected option. */
export async function etcdOptionProblems(
  host: LauncherHost,
  binary: string,
  options: Readonly<Record<string, string>>,
): Promise<string[]> {
  const version = parseEtcdVersion((await binaryVersionAt(host, binary)) ?? '');
  const entries = Object.entries(version === undefined ? options : optionsForVersion(options, version));
  const flags = entries.map(([name, value]) => formatEtcdFlag(name, value));
  const launcher = await createLauncher(host);
  const tryFlags = (candidateFlags: readonly string[]): Promise<ProgramResult> =>
    runTemporaryProgram(launcher, {
      binary,
      args: () => [...candidateFlags, '--version'],
      environment: etcdEnvironment,
      timeoutMs: responseMsMax,
    });
  // Try all flags in a single run first. If that fails, test each one separately, because etcd reports only the first
  // invalid flag.
  if (flags.length > 1) {
    const together = await tryFlags(flags);
    if (together.kind === 'exited' && together.code === 0) return [];
  }
  const results = await Promise.all(
    entries.map(async ([name, value]) => {
      const result = await tryFlags([formatEtcdFlag(name, value)]);
      if (result.kind === 'exited' && result.code === 0) return [];
      const output =
        result.kind === 'exited' ? firstError(result.stderr) : describeProgramResult(binary, result);
      return [`${name}: ${output}`.slice(0, 500)];
    }),
  );
  return results.flat();
}

/** Skips the notice that etcd 3.3 logs first on arm64. */
function firstError(stderr: string): string {
  return stderr.split('\n').find((line) => !line.includes('on unsupported architecture')) ?? '';
}
