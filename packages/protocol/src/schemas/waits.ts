/**
 * Every reason for which healing waits, by name: the rule that waits, and the cause where a rule has several. A reason is written
 * `startEtcd` or `startEtcd/masked`. The coordinator has a row of advice for each name here, or it does not compile: see
 * coordinator/src/base/advice/waits.ts.
 */

/** Rules that say why nothing is done, as `coordinator events` shows them. */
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

/** What a rule waits for, where a person does something else about it than about the rule's other reasons. */
export const waitCauses = [
  // Guards of a repair, by their names.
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
  // Any rule.
  'coolDown',
  'otherDisk',
  'twoHosts',
  // A start of etcd.
  'masked',
  'noService',
  'stoppedByHand',
  'dataDirUnseen',
  'diskBehind',
  'askingOthers',
  'versionSkipped',
  'startsFail',
  // Crashes of etcd for which its data is not to blame.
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
