/**
 * Names for every reason that healing can wait. A name is a rule (`startEtcd`), plus a cause if the rule has several
 * (`startEtcd/masked`). The compiler requires advice for each name in coordinator/src/base/advice/waits.ts.
 */

/** The rules that can report a wait, as shown by `coordinator events`. */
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

/** Causes that need a different operator response than the rule's other wait reasons. */
export const waitCauses = [
  // Repair guard names.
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
  // Causes that block an etcd start.
  'masked',
  'noService',
  'stoppedByHand',
  'dataDirUnseen',
  'diskBehind',
  'askingOthers',
  'versionSkipped',
  'startsFail',
  // etcd crashes that are not caused by its data.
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
