/**
 * Validates etcd flags before a restart by running `etcd --version` with them. This misses errors that etcd detects
 * only when it actually starts, such as an invalid log level.
 */
import { flagOf, optionsFor, parseEtcdVersion } from '@etcd-agent/etcd';
import { describeResult, type ProgramResult, runTemporary } from '@etcd-agent/platform';
import { type LauncherHost, launcherOf } from '../../host/launcher.js';
import { etcdEnvironment, versionAt } from './etcd-program.js';

const answerMsMax = 30_000;

/** Returns one message per rejected option. */
export async function optionProblems(
  host: LauncherHost,
  program: string,
  options: Readonly<Record<string, string>>,
): Promise<string[]> {
  const version = parseEtcdVersion((await versionAt(host, program)) ?? '');
  const entries = Object.entries(version === undefined ? options : optionsFor(options, version));
  const flags = entries.map(([name, value]) => flagOf(name, value));
  const launcher = await launcherOf(host);
  const tryFlags = (tried: readonly string[]): Promise<ProgramResult> =>
    runTemporary(launcher, {
      binary: program,
      args: () => [...tried, '--version'],
      environment: etcdEnvironment,
      timeoutMs: answerMsMax,
    });
  // Try all flags in a single run first. If that fails, test each one separately, because etcd reports only the first
  // invalid flag.
  if (flags.length > 1) {
    const together = await tryFlags(flags);
    if (together.kind === 'exited' && together.code === 0) return [];
  }
  const answers = await Promise.all(
    entries.map(async ([name, value]) => {
      const result = await tryFlags([flagOf(name, value)]);
      if (result.kind === 'exited' && result.code === 0) return [];
      const said = result.kind === 'exited' ? firstError(result.stderr) : describeResult(program, result);
      return [`${name}: ${said}`.slice(0, 500)];
    }),
  );
  return answers.flat();
}

/** Skips the notice that etcd 3.3 logs first on arm64. */
function firstError(stderr: string): string {
  return stderr.split('\n').find((line) => !line.includes('on unsupported architecture')) ?? '';
}
