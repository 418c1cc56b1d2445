/**
 * The causes and suggested commands that are shown when the coordinator refuses an operation. Example:
 *
 *     throw new Failure({ exit: 'refused', what: `${path} is damaged`, ...refusals.stateDamaged() });
 *
 * Each entry is a function that takes the values to include in the message. If an entry omits `cause`, the caller
 * supplies it. Add new entries to the appropriate file in refusals/. If you add a parameter, also add a sample value to
 * advice.test.ts, or that file will not compile. Tests fail if any advice refers to a nonexistent command or is defined
 * outside this table.
 */

import { adoptRefusals } from './refusals/adopt.js';
import { backupRefusals } from './refusals/backup.js';
import { bootstrapRefusals } from './refusals/bootstrap.js';
import { certificateRefusals } from './refusals/certificates.js';
import { checkRefusals } from './refusals/checks.js';
import { clientRefusals } from './refusals/clients.js';
import { etcdRefusals } from './refusals/etcd.js';
import { hardeningRefusals } from './refusals/hardening.js';
import { hostRefusals } from './refusals/hosts.js';
import { inspectRefusals } from './refusals/inspect.js';
import { keyRefusals } from './refusals/keys.js';
import { linkRefusals } from './refusals/link.js';
import { liveRefusals } from './refusals/live.js';
import { memberRefusals } from './refusals/members.js';
import { migrateRefusals } from './refusals/migrate.js';
import { monitoringRefusals } from './refusals/monitoring.js';
import { playgroundRefusals } from './refusals/playground.js';
import { recoveryRefusals } from './refusals/recovery.js';
import { rehearsalRefusals } from './refusals/rehearsal.js';
import { restoreRefusals } from './refusals/restore.js';
import { securityRefusals } from './refusals/security.js';
import { snapshotRefusals } from './refusals/snapshots.js';
import { spaceRefusals } from './refusals/space.js';
import { sshRefusals } from './refusals/ssh.js';
import { stateRefusals } from './refusals/state.js';
import { topologyRefusals } from './refusals/topology.js';
import { undoRefusals } from './refusals/undo.js';
import { uploadRefusals } from './refusals/uploads.js';
import { usageRefusals } from './refusals/usage.js';
import { walDirRefusals } from './refusals/wal-dir.js';
import { webhookRefusals } from './refusals/webhook.js';

export const refusals = {
  ...usageRefusals,
  ...adoptRefusals,
  ...backupRefusals,
  ...bootstrapRefusals,
  ...certificateRefusals,
  ...clientRefusals,
  ...checkRefusals,
  ...etcdRefusals,
  ...hardeningRefusals,
  ...hostRefusals,
  ...inspectRefusals,
  ...keyRefusals,
  ...linkRefusals,
  ...liveRefusals,
  ...memberRefusals,
  ...migrateRefusals,
  ...monitoringRefusals,
  ...playgroundRefusals,
  ...recoveryRefusals,
  ...rehearsalRefusals,
  ...restoreRefusals,
  ...securityRefusals,
  ...snapshotRefusals,
  ...spaceRefusals,
  ...sshRefusals,
  ...stateRefusals,
  ...topologyRefusals,
  ...undoRefusals,
  ...uploadRefusals,
  ...walDirRefusals,
  ...webhookRefusals,
};
