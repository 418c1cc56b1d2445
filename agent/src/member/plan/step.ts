/**
 * Types for the results of the reconciler's rules. The results are plain JSON, so they can be printed, stored and
 * compared.
 */

/** Steps that the agent takes automatically. */
export type Step =
  /** Permanently mark the data directory as initialized, now that it contains a WAL. */
  | { readonly kind: 'recordBegun' }
  /** Change the cluster state in etcd.conf from `new` to `existing`. */
  | { readonly kind: 'flipConf' }
  /** Delete the marker file that allows etcd to start with an empty data directory. */
  | { readonly kind: 'removePermit'; readonly why: string };

export type RuleOutcome =
  | { readonly kind: 'step'; readonly step: Step }
  | { readonly kind: 'waiting'; readonly reason: string }
  | { readonly kind: 'nothing' };
