/**
 * Reports the etcd version that the next start will use. The package manager can replace the binary at any time, so
 * this is called on every `etcd.conf` check. The binary is executed only if it has changed.
 */

import type { AgentHost } from '../host/agent-host.js';
import { etcdProgram, versionAt } from './etcd-program.js';

/**
 * Creates a function that returns the installed etcd version, or undefined if no working binary has been found. While
 * the binary is being replaced, it returns the previous version.
 */
export function installedEtcd(
  host: Pick<AgentHost, 'config' | 'paths' | 'services' | 'files'>,
): AgentHost['installedEtcd'] {
  let last: string | undefined;
  return async () => {
    last = (await versionAt(await etcdProgram(host))) ?? last;
    return last;
  };
}
