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
   * True if etcd is running or starting, or if it crashed within its first minute and is being restarted. In these
   * states, etcd may still need the first-start permit.
   */
  readonly etcdMoves: boolean;
}
