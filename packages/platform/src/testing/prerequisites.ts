/** Conditions for `runIf`. An unmet one is recorded as a skipped test, so that the summary gives the reason. */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { test } from 'vitest';

export function needsRoot(): boolean {
  const isRoot = process.getuid?.() === 0;
  if (!isRoot) test.skip('not run here: the tests do not run as root');
  return isRoot;
}

/** Older versions warn about settings that they ignore. The newest such setting is ProtectProc. */
const systemdVersionMin = 247;

export function needsSystemdAnalyze(): boolean {
  const { stdout } = spawnSync('systemd-analyze', ['--version'], { encoding: 'utf8' });
  const isAvailable = Number(/^systemd (\d+)/.exec(stdout ?? '')?.[1]) >= systemdVersionMin;
  if (!isAvailable) test.skip(`not run here: systemd-analyze ${systemdVersionMin} or later is not installed`);
  return isAvailable;
}

/** Returns the copy that the setup has unpacked, or the machine's own. */
export function needsShellcheck(): string | undefined {
  const unpacked = fileURLToPath(
    new URL('../../../../.cache/shellcheck/usr/bin/shellcheck', import.meta.url),
  );
  const found = [unpacked, 'shellcheck'].find((program) => spawnSync(program, ['--version']).status === 0);
  if (found === undefined) test.skip('not run here: ShellCheck is not installed');
  return found;
}

/** Root in a container usually cannot mount. */
export function needsMounts(): boolean {
  const canMount = spawnSync('unshare', ['--mount', 'true']).status === 0;
  if (!canMount) test.skip('not run here: the tests cannot mount');
  return canMount;
}
