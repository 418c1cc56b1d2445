/** Conditions for `runIf`. An unmet one is recorded as a skipped test, so that the summary gives the reason. */
import { spawnSync } from 'node:child_process';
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

/** Root in a container usually cannot mount. */
export function needsMounts(): boolean {
  const canMount = spawnSync('unshare', ['--mount', 'true']).status === 0;
  if (!canMount) test.skip('not run here: the tests cannot mount');
  return canMount;
}
