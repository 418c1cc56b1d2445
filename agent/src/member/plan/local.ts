/** The subset of an observation that the rules may depend on. */
export interface Local {
  readonly hasSpec: boolean;
  /** A cluster-wide operation is in progress and controls this node. */
  readonly isUnderOperation: boolean;
  readonly dataDir: {
    readonly kind: 'missing' | 'empty' | 'ours' | 'foreign' | 'unknown';
    /** The directory contains a WAL for the cluster in the spec. */
    readonly hasWal: boolean;
  };
  /**
   * Recorded stage of the data directory. `claimedForOther` means that it was claimed for a member of a different
   * cluster.
   */
  readonly stage: 'none' | 'claimed' | 'claimedForOther' | 'begun' | 'retired';
  /** Value of `ETCD_INITIAL_CLUSTER_STATE` in etcd.conf. Undefined if the file is missing or unreadable. */
  readonly confState: string | undefined;
  readonly firstStartPermit: boolean;
  /**
   * True if etcd is running, starting, or restarting after a crash within its first minute. The first-start permit may
   * then still be needed.
   */
  readonly etcdMoves: boolean;
}
