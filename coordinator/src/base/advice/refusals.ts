/**
 * The part of the table of advice that refusals print: situation → cause → next command, a file for each topic in refusals/.
 *
 *     throw new Failure({ exit: 'refused', what: `${path} is damaged`, ...refusals.stateDamaged() });
 *
 * A row is a function of what it names. It leaves `cause` out where only the place that refuses knows it. To add one: write it in the
 * file of its topic; where it names something new, advice.test.ts does not compile until it has a sample of that. A test finds commands
 * that do not exist, and refusals whose next command is written anywhere else.
 */
import { askingRefusals } from './refusals/asking.js';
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

export const refusals = {
  ...askingRefusals,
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
