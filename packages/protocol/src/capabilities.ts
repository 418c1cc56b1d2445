/** Maps the feature level that an agent reports to its capabilities. No other code compares a level with a number. */

/** The first level with each capability. Level 1 supports bootstrap, self-healing, restores and `quota set`. */
export const capabilityLevels = {
  addressChanges: 2,
  caRotation: 2,
  etcdOptions: 2,
  keyPins: 2,
  reboots: 2,
  smallClusterRestarts: 2,
  upgrades: 2,

  certificateReports: 3,
  downgradingRestores: 3,
  optionRenames: 3,
  restartRollback: 3,
  shrinkingToOneMember: 3,
  upgradesWithoutQuorum: 3,

  cipherSuites: 4,
  walDir: 4,

  adoption: 5,
  /** Rehearsals that also check DNS names, the WAL directory and adopted certificates. */
  fullRehearsals: 5,
  passwordLogin: 5,
  plaintext: 5,

  maintenance: 6,
  uploads: 6,

  metrics: 7,
  webhook: 7,

  autoEmergencyRetention: 8,
  electionTickAdvance: 8,
  restartsDuringNoSpace: 8,

  slowMembers: 9,

  keyHistory: 10,
  logArchive: 10,

  credentialProcess: 11,
  /** Accepts further chunks of a snapshot before it has acknowledged the first. */
  queuedChunks: 11,
  /** `snapshot.ofWal`. */
  walReplay: 11,

  /** `disk.damage`. */
  damageReports: 12,
  /** Reports whether fapolicyd allows the directory of uploaded binaries. */
  fapolicydRules: 12,
  /** Lists a Kubernetes deletion as one change. */
  groupedDeletions: 12,
  /** Reviews snapshots on the host, and transfers them to other hosts. */
  hostTransfers: 12,

  /** `link.request`, and `newKeys` in `pki.request`. */
  keyReplacement: 13,
  /** `node.retire`. */
  retirement: 13,
  /** `snapshot.check` accepts `withWarnings`. */
  snapshotWarnings: 13,
  /** `preflight.begin` accepts `sparesMemberPorts`. */
  sparedMemberPorts: 13,

  /** `peer.lastQuorum`. */
  lastQuorum: 14,

  /** `node.destroy` and `node.unenrol`. */
  destroy: 15,
  /** `peer.drain` and the other methods of `etcd-agent drain`. */
  drain: 15,
  /** `peer.witness`. */
  witness: 15,
} as const;

export type Capability = keyof typeof capabilityLevels;

/** The level that this release's agent reports. */
export const currentAgentLevel: number = Math.max(...Object.values(capabilityLevels));

export function hasCapability(level: number, capability: Capability): boolean {
  return level >= capabilityLevels[capability];
}
