/** The local node state that the reconciler's rules take as input. */
export interface Local {
  readonly hasSpec: boolean;
  /** True if this node is taking part in a cluster-wide operation, such as a restore. */
  readonly isUnderOperation: boolean;
  readonly dataDir: {
    readonly kind: 'missing' | 'empty' | 'ours' | 'foreign' | 'unknown';
    /** True if the data directory contains a WAL with the expected cluster ID. */
    readonly hasWal: boolean;
  };
  /**
   * The data directory's lifecycle stage, as stored by the agent. `claimedForOther` means that the agent set up the
   * directory for a different cluster.
   */
  readonly stage: 'none' | 'claimed' | 'claimedForOther' | 'begun' | 'retired';
  /** Value of `ETCD_INITIAL_CLUSTER_STATE` in etcd.conf. Undefined if the file is missing or unreadable. */
  readonly confState: string | undefined;
  readonly firstStartPermit: boolean;
  /**
   * True if etcd is running, is starting, or is being restarted after a crash in its first minute. In these states,
   * etcd may still need permission to start with an empty data directory.
   */
  readonly etcdMoves: boolean;
}
