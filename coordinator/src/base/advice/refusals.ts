/**
 * Causes and suggested commands for refused operations, with one file per topic in refusals/.
 *
 *     throw new Failure({ exit: 'refused', what: `${path} is damaged`, ...refusals.stateDamaged() });
 *
 * Each row is a function whose parameters are the values to print. If a row omits `cause`, the caller supplies it. Add
 * new rows to the matching topic file. A new parameter also needs a sample value in advice.test.ts, or that file will
 * not compile. Tests fail if advice refers to a nonexistent command or is defined outside this table.
 */

import { bootstrapRefusals } from './refusals/bootstrap.js';
import { certificateRefusals } from './refusals/certificates.js';
import { checkRefusals } from './refusals/checks.js';
import { clientRefusals } from './refusals/clients.js';
import { etcdRefusals } from './refusals/etcd.js';
import { hostRefusals } from './refusals/hosts.js';
import { keyRefusals } from './refusals/keys.js';
import { linkRefusals } from './refusals/link.js';
import { memberRefusals } from './refusals/members.js';
import { playgroundRefusals } from './refusals/playground.js';
import { recoveryRefusals } from './refusals/recovery.js';
import { rehearsalRefusals } from './refusals/rehearsal.js';
import { restoreRefusals } from './refusals/restore.js';
import { snapshotRefusals } from './refusals/snapshots.js';
import { spaceRefusals } from './refusals/space.js';
import { sshRefusals } from './refusals/ssh.js';
import { stateRefusals } from './refusals/state.js';
import { topologyRefusals } from './refusals/topology.js';
import { usageRefusals } from './refusals/usage.js';

export const refusals = {
  ...usageRefusals,
  ...bootstrapRefusals,
  ...certificateRefusals,
  ...clientRefusals,
  ...checkRefusals,
  ...etcdRefusals,
  ...hostRefusals,
  ...keyRefusals,
  ...linkRefusals,
  ...memberRefusals,
  ...playgroundRefusals,
  ...recoveryRefusals,
  ...rehearsalRefusals,
  ...restoreRefusals,
  ...snapshotRefusals,
  ...spaceRefusals,
  ...sshRefusals,
  ...stateRefusals,
  ...topologyRefusals,
};
