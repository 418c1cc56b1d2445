/** Distinguishes a bad snapshot from a problem on the host that tested it. */
import type { ProgramResult } from '@etcd-agent/platform';

/** Go's texts for the system errors that no content of a file can cause. */
const hostProblem = new RegExp(
  [
    'no space left',
    'disk quota exceeded',
    'file too large',
    'input/output error',
    'structure needs cleaning',
    'read-only file system',
    'permission denied',
    'operation not (permitted|supported)',
    'stale (NFS )?file handle',
    'no locks available',
    'no such device',
    'device or resource busy',
    'host is down',
    'connection timed out',
    'transport endpoint is not connected',
    'resource temporarily unavailable',
    'too many open files',
    'cannot allocate memory',
    'out of memory',
    'address already in use',
  ].join('|'),
  'i',
);

/** Returns true if etcd or its restore tool failed by itself, and did not report a problem with the host. */
export function isExitCausedByData(result: ProgramResult): boolean {
  return result.kind === 'exited' && result.code !== 0 && !hostProblem.test(result.stderr);
}
