/**
 * Decides whether a wait needs an operator. Metrics, the webhook and the status page share this definition. It ignores
 * duration: each consumer adds its own delay, because a rebooting host also counts as unreachable.
 */
import type { Waiting } from './healing.js';
import type { WaitCause, WaitRule } from './waits.js';

/** Returns true if the agents cannot end this wait themselves. Unknown rules and causes from newer agents count as true. */
export function needsPerson({ rule, cause }: Pick<Waiting, 'rule' | 'cause'>): boolean {
  return cause === undefined ? byRule[rule as WaitRule] !== false : byCause[cause as WaitCause] !== false;
}

/** Applies to a wait without a cause. */
const byRule: Readonly<Record<WaitRule, boolean>> = {
  fence: true,
  operation: true,
  stopFormer: false,
  dnsFailure: true,
  wrongAddress: true,
  accessDenied: true,
  resumeRepair: false,
  foreignData: true,
  adoptMember: true,
  restoreFiles: true,
  rejoinFormer: false,
  rejoinMisled: false,
  rejoinReplaced: true,
  rejoinDataGone: false,
  newDisk: true,
  rejoinCorrupt: false,
  rejoinRolledBack: true,
  rejoinRemoved: false,
  rejoinHashDiffers: false,
  corruptAlarm: false,
  replaceMember: false,
  startEtcd: false,
  unhang: false,
  etcdCrashes: true,
  promoteLearner: false,
  disarmCorrupt: true,
  removeOrphan: false,
  quorumLost: true,
  noSpace: true,
  hostSilent: true,
  // Only matters before an upgrade, and `upgrade` checks it.
  memberRows: false,
  compactHistory: false,
  defragment: false,
  disarmNoSpace: false,
  quotaFull: true,
  rolledBack: true,
};

const byCause: Readonly<Record<WaitCause, boolean>> = {
  // In watch mode, only an operator repairs anything. A pause, in contrast, expires.
  mode: true,
  notPaused: false,
  wanted: false,
  watched: false,
  notFlapping: true,
  certificate: true,
  access: true,
  address: true,
  dns: true,
  service: true,
  files: true,
  journalRoom: true,
  quorum: true,
  room: true,
  nothingInFlight: false,
  forecast: true,
  oldEntryGone: false,
  turn: false,
  coolDown: false,
  otherDisk: true,
  twoHosts: true,
  newCoordinator: true,
  // Postponed maintenance needs an operator only if space is running out. A full quota is reported separately.
  window: false,
  noWindow: false,
  defragBug: false,
  copySpace: true,
  backoff: false,
  agents: false,
  members: false,
  otherWork: false,
  noRetention: true,
  masked: true,
  noService: true,
  stoppedByHand: false,
  dataDirUnseen: true,
  diskBehind: true,
  askingOthers: false,
  versionSkipped: true,
  startsFail: true,
  diskFails: true,
  diskFull: true,
  diskReadOnly: true,
  forbidden: true,
  dataDirInUse: true,
  portInUse: true,
  settings: true,
  otherMembers: true,
  noPeer: true,
  differs: true,
  otherVersion: true,
  tooManyLearners: true,
  program: true,
};
