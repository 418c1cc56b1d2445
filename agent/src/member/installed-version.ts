/**
 * Reports the installed etcd version, which is the version that will run the next time etcd starts. The package manager
 * can replace the binary at any time, so the agent looks up the version whenever it checks `etcd.conf`. The lookup is
 * cheap, because `etcd --version` runs only if the binary has changed.
 */

import type { AgentHost } from '../host/agent-host.js';
import { etcdProgram, versionAt } from './etcd-program.js';

/**
 * Creates a function that returns the installed etcd version, or undefined if no working binary has been found. The
 * function keeps returning the previous version while the binary is being replaced.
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
