/**
 * Identifiers for the reasons why automatic healing may be waiting. Each consists of a rule name (`startEtcd`), plus a
 * cause if the rule has several (`startEtcd/masked`). The compiler checks that every identifier has an entry in
 * coordinator/src/base/advice/waits.ts.
 */

/** The healing rules that can report that they are waiting. These are the names shown by `coordinator events`. */
export const waitRules = [
  'fence',
  'operation',
  'stopFormer',
  'wrongAddress',
  'accessDenied',
  'resumeRepair',
  'foreignData',
  'adoptMember',
  'restoreFiles',
  'rejoinFormer',
  'rejoinMisled',
  'rejoinReplaced',
  'rejoinDataGone',
  'newDisk',
  'rejoinCorrupt',
  'rejoinRolledBack',
  'rejoinRemoved',
  'rejoinHashDiffers',
  'corruptAlarm',
  'replaceMember',
  'startEtcd',
  'unhang',
  'etcdCrashes',
  'promoteLearner',
  'disarmCorrupt',
  'removeOrphan',
  'quorumLost',
  'noSpace',
  'hostSilent',
  'memberRows',
  'rolledBack',
] as const;
export type WaitRule = (typeof waitRules)[number];

/**
 * Specific reasons why a healing rule may be waiting. A reason is listed only if it needs its own advice for the
 * operator.
 */
export const waitCauses = [
  // Safety checks that can block a repair.
  'mode',
  'notPaused',
  'wanted',
  'watched',
  'notFlapping',
  'certificate',
  'access',
  'address',
  'service',
  'files',
  'journalRoom',
  'quorum',
  'room',
  'nothingInFlight',
  'forecast',
  'oldEntryGone',
  'turn',
  // Causes that apply to any rule.
  'coolDown',
  'otherDisk',
  'twoHosts',
  // Conditions that prevent etcd from starting.
  'masked',
  'noService',
  'stoppedByHand',
  'dataDirUnseen',
  'diskBehind',
  'askingOthers',
  'versionSkipped',
  'startsFail',
  // Causes of etcd crashes other than corrupt data.
  'diskFails',
  'diskFull',
  'diskReadOnly',
  'forbidden',
  'dataDirInUse',
  'portInUse',
  'settings',
  'otherMembers',
  'noPeer',
  'differs',
  'otherVersion',
  'tooManyLearners',
  'program',
] as const;
export type WaitCause = (typeof waitCauses)[number];

export type WaitName = WaitRule | `${WaitRule}/${WaitCause}`;
