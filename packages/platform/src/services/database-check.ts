/**
 * The files through which a service manager and the agent share the check of etcd's database before a start. The systemd
 * unit's side is in etcd-unit.sh.
 */

import { dirname, join } from 'node:path';

/** A check that takes longer gives no verdict. This is enough to read 8 GiB from a typical disk. */
export const databaseCheckSeconds = 60;
/** A check that is stuck in a read is killed after this long. */
export const databaseCheckKillSeconds = databaseCheckSeconds + 5;

export function databaseCheckPaths(diskVerifiedFile: string): { due: string; verdict: string } {
  const runDir = dirname(diskVerifiedFile);
  return {
    /** Exists if etcd has exited since the agent last started it. */
    due: join(runDir, 'database-unchecked'),
    /** The JSON verdict of the service manager's check, until the agent has read it. */
    verdict: join(runDir, 'database-verdict'),
  };
}

/** An operator creates this file to start etcd on a damaged database. It is moved aside together with that database. */
export function damageOverrideFile(dataDir: string): string {
  return join(dataDir, 'member', 'ignore-damage');
}
