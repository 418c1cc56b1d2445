/**
 * Lists the applications that are locked out of etcd when authentication is enabled, along with the commands to grant
 * them access.
 */
import { nextStep, type OutputNote } from '../../../base/advice/next-step.js';
import { grantAccessAdvice } from '../../../base/advice/refusals.js';
import {
  describeLockedOutClient,
  type LockedOutClient,
} from '../../../operations/security/clients/plan/access.js';

export function lockedOutNotes(locked: readonly LockedOutClient[]): OutputNote[] {
  if (locked.length === 0) return [];
  const commands = grantAccessAdvice(locked).split('\n');
  return [...locked.map(describeLockedOutClient), ...commands.map(nextStep)];
}
