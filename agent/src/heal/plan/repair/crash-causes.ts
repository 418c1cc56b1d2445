/**
 * Maps etcd failures that require manual intervention to the cause codes reported to the operator. Data corruption is
 * handled separately.
 */

import type { OtherExitCause } from '@etcd-agent/etcd';
import type { DecisionEvidence, WaitCause } from '@etcd-agent/protocol';
import type { ObservedState } from '../observed-state.js';
import { lacksInodes } from './disk-rules.js';

export const crashCauses: Readonly<Record<OtherExitCause, WaitCause>> = {
  ioError: 'diskFails',
  outOfMemory: 'outOfMemory',
  noSpace: 'diskFull',
  readOnly: 'diskReadOnly',
  permission: 'forbidden',
  dataDirInUse: 'dataDirInUse',
  portInUse: 'portInUse',
  addressNotHere: 'address',
  tls: 'certificate',
  flags: 'settings',
  joinMismatch: 'otherMembers',
  alreadyBootstrapped: 'otherMembers',
  peersUnreachable: 'noPeer',
  inconsistent: 'differs',
  otherVersion: 'otherVersion',
  tooManyLearners: 'tooManyLearners',
  removed: 'wanted',
  stopped: 'startsFail',
};

/** Returns the cause of the recent crashes, or `startsFail` if the error is not recognized. */
export function crashCause(observed: ObservedState): WaitCause {
  const { crashes, exits } = observed;
  if (crashes.notStarted !== undefined) return 'program';
  // In a crash loop, the log may be read while the next run is starting.
  const code = (crashes.inARow > 1 ? exits.previousCode : undefined) ?? exits.code;
  if (code === 'noSpace' && lacksInodes(observed)) return 'noInodes';
  return (crashCauses as Readonly<Record<string, WaitCause>>)[code] ?? 'startsFail';
}

/**
 * Returns the log command and etcd's user, which the advice includes. Each is omitted if it is the default.
 */
export function logCommandEvidence({ service }: ObservedState): DecisionEvidence {
  const { logCommand, user } = service;
  return { ...(logCommand && { log: logCommand }), ...(user && { etcdUser: user }) };
}
