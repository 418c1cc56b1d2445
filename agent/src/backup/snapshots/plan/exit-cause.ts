/** Distinguishes a bad snapshot from a problem on the host that tested it. */
import type { ProgramResult } from '@etcd-agent/platform';

const hostProblem =
  /no space left|input\/output error|permission denied|read-only file system|cannot allocate memory|out of memory|address already in use/i;

/** Returns true if etcd or its restore tool failed by itself, and did not report a problem with the host. */
export function isExitCausedByData(result: ProgramResult): boolean {
  return result.kind === 'exited' && result.code !== 0 && !hostProblem.test(result.stderr);
}
