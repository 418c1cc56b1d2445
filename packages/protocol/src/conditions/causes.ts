/**
 * The causes that can block a healing rule, and whether each needs an operator. A cause is listed only if operators need
 * specific advice for it.
 */
export const causeNeedsOperator = {
  // Safety checks that can block a repair.
  // In watch mode, only an operator repairs anything. A pause, in contrast, expires.
  mode: true,
  notPaused: false,
  wanted: false,
  watched: false,
  notFlapping: true,
  lastCopy: true,
  certificate: true,
  access: true,
  address: true,
  dns: true,
  service: true,
  files: true,
  journalRoom: true,
  dataImmovable: true,
  quorum: true,
  slowQuorum: false,
  room: true,
  nothingInFlight: false,
  forecast: true,
  oldEntryGone: false,
  turn: false,

  // Conditions that can block any self-healing rule.
  otherDisk: true,
  twoHosts: true,
  newCoordinator: true,

  // Conditions that postpone automatic maintenance.
  // Postponed maintenance needs an operator only if space is running out. A full quota is reported separately.
  window: false,
  noWindow: false,
  defragBug: false,
  copySpace: true,
  backoff: false,
  agents: false,
  members: false,
  otherWork: false,
  oldPatroni: false,
  noRetention: true,

  // A host is unreachable for this agent, but not for another.
  linkDown: true,

  // Causes of a slow member.
  slowDisk: true,
  slowCpu: true,
  slowNetwork: true,
  slowLoad: true,

  // Conditions that prevent etcd from starting.
  masked: true,
  noService: true,
  stoppedByHand: false,
  dataDirUnseen: true,
  diskBehind: true,
  askingOthers: false,
  versionSkipped: true,
  startsFail: true,

  // Problems that crash etcd even though its data is not corrupt.
  diskFails: true,
  outOfMemory: true,
  diskFull: true,
  noInodes: true,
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
} satisfies Record<string, boolean>;

export type WaitCause = keyof typeof causeNeedsOperator;
export const waitCauses = Object.keys(causeNeedsOperator) as readonly WaitCause[];
