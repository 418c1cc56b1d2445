/**
 * Plans the reconciler's next steps as a pure function of the local node state. Steps are plain JSON. A rule that
 * cannot act yet may report what it is waiting for.
 */

/** The local node state that the reconciler's rules take as input. */
export interface ReconcileInput {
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

/** Steps that the agent takes automatically. */
export type ReconcileStep =
  /** Permanently mark the data directory as initialized, now that it contains a WAL. */
  | { readonly kind: 'recordBegun' }
  /** Change the cluster state in etcd.conf from `new` to `existing`. */
  | { readonly kind: 'flipConf' }
  /** Delete the marker file that allows etcd to start with an empty data directory. */
  | { readonly kind: 'removePermit'; readonly why: string };

type RuleOutcome =
  | { readonly kind: 'step'; readonly step: ReconcileStep }
  | { readonly kind: 'waiting'; readonly reason: string }
  | { readonly kind: 'nothing' };

export interface ReconcileWait {
  readonly rule: string;
  readonly reason: string;
}

export interface ReconcilePlan {
  readonly steps: readonly ReconcileStep[];
  readonly waiting: readonly ReconcileWait[];
}

/** The rules, in execution order. Rules that persist state run before the rules that depend on that state. */
export const reconcileRules: Readonly<Record<string, (local: ReconcileInput) => RuleOutcome>> = {
  beginDataDir,
  flipToExisting,
  retirePermit: retireFirstStartPermit,
};

export function planReconcile(local: ReconcileInput): ReconcilePlan {
  const steps: ReconcileStep[] = [];
  const waiting: ReconcileWait[] = [];
  if (local.isUnderOperation) return { steps, waiting };
  for (const [rule, decide] of Object.entries(reconcileRules)) {
    const outcome = decide(local);
    if (outcome.kind === 'step') steps.push(outcome.step);
    if (outcome.kind === 'waiting') waiting.push({ rule, reason: outcome.reason });
  }
  return { steps, waiting };
}

/**
 * Marks the data directory as initialized (`begun`) once it contains a WAL for this cluster. From then on, the member
 * must never start with an empty data directory.
 *
 * The directory is not marked if the agent originally set it up for a different cluster. The healing rule
 * `rejoinMisled` handles that case.
 */
function beginDataDir({ dataDir, stage }: ReconcileInput): RuleOutcome {
  if (dataDir.kind === 'ours' && dataDir.hasWal && stage !== 'begun' && stage !== 'claimedForOther') {
    return { kind: 'step', step: { kind: 'recordBegun' } };
  }
  return { kind: 'nothing' };
}

/**
 * Changes the initial cluster state in etcd.conf from `new` to `existing` once etcd has written a WAL for this cluster.
 * etcd ignores this setting as long as the WAL exists. If the data were lost, however, `new` would cause etcd to
 * bootstrap a separate single-member cluster.
 */
function flipToExisting({ hasSpec, dataDir, confState }: ReconcileInput): RuleOutcome {
  if (!hasSpec || confState !== 'new') return { kind: 'nothing' };
  if (dataDir.kind === 'ours' && dataDir.hasWal) return { kind: 'step', step: { kind: 'flipConf' } };
  return {
    kind: 'waiting',
    reason: 'the initial cluster state in etcd.conf stays "new" until etcd has written its WAL',
  };
}

/**
 * Deletes the first-start permit, a marker file that allows etcd to start with an empty data directory. The file is
 * deleted as soon as etcd has created a WAL or has stopped. If etcd crashes before writing anything, the file is kept
 * for up to a minute so that the start can be retried.
 */
function retireFirstStartPermit({ firstStartPermit, dataDir, etcdMoves }: ReconcileInput): RuleOutcome {
  if (!firstStartPermit) return { kind: 'nothing' };
  if (dataDir.hasWal)
    return { kind: 'step', step: { kind: 'removePermit', why: 'etcd has written its WAL' } };
  if (!etcdMoves) return { kind: 'step', step: { kind: 'removePermit', why: 'etcd is not being started' } };
  return {
    kind: 'waiting',
    reason: 'etcd is starting on an empty data directory and has not written its WAL yet',
  };
}
