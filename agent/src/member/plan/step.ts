/** Rule outcomes. They are plain JSON so that steps can be printed, stored and compared. */

/** Steps that the agent takes automatically. */
export type Step =
  /** Permanently record that this data directory has contained a WAL. */
  | { readonly kind: 'recordBegun' }
  /** Change the cluster state in etcd.conf from `new` to `existing`. */
  | { readonly kind: 'flipConf' }
  /** Revoke the permit to start on an empty data directory. */
  | { readonly kind: 'removePermit'; readonly why: string };

export type RuleOutcome =
  | { readonly kind: 'step'; readonly step: Step }
  | { readonly kind: 'waiting'; readonly reason: string }
  | { readonly kind: 'nothing' };
