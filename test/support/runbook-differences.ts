/**
 * Lists the variables that differ between our etcd.conf and the one in the manual setup runbook, with the reason for
 * each difference. A test renders our etcd.conf for the runbook's first member and fails if this list is incomplete or
 * out of date.
 */

/** A variable that appears in only one of the two files, or in both with different values. */
export interface RunbookDifference {
  readonly how: 'onlyRunbook' | 'onlyOurs' | 'otherValue';
  readonly why: string;
}

/** Differences that apply to every etcd version. */
const always: Readonly<Record<string, RunbookDifference>> = {
  ETCD_LISTEN_CLIENT_URLS: {
    how: 'otherValue',
    why: 'the runbook also listens on http://localhost:2379, which gives any local user full access; ours is TLS only',
  },
  ETCD_INITIAL_CLUSTER_TOKEN: {
    how: 'otherValue',
    why: 'a fixed token gives a second cluster on the same URLs the same ids as the first; ours is random per bootstrap',
  },
  ETCD_AUTO_TLS: {
    how: 'onlyRunbook',
    why: 'auto-TLS has no effect if certificates are configured',
  },
  ETCD_PEER_AUTO_TLS: { how: 'onlyRunbook', why: 'as ETCD_AUTO_TLS, for the peer port' },
  ETCD_PEER_CERT_FILE: {
    how: 'otherValue',
    why: 'the runbook shares one certificate between both ports and all hosts; ours has its own for the peer port',
  },
  ETCD_PEER_KEY_FILE: { how: 'otherValue', why: 'the peer key is generated on its own host' },
  ETCD_PEER_TRUSTED_CA_FILE: {
    how: 'otherValue',
    why: "a separate CA for peers, so that an application's client certificate cannot act as a member",
  },
};

/** Version-specific differences, keyed by minor version. */
const byMinor: Readonly<Record<string, Readonly<Record<string, RunbookDifference>>>> = {
  '3.4': {
    ETCD_PRE_VOTE: {
      how: 'onlyOurs',
      why: 'a partitioned member must not force an election when it reconnects',
    },
    ETCD_LOGGER: { how: 'onlyOurs', why: 'structured logs; the default of 3.4 is a logger that 3.5 removed' },
  },
};

const logOutputs: RunbookDifference = {
  how: 'onlyOurs',
  why: 'logs go to stderr under any supervisor, so the agent and the journal get the same output',
};
const compactHashCheck: RunbookDifference = {
  how: 'onlyOurs',
  why: 'members compare hashes during compaction and raise an alarm on a mismatch',
};

/** Returns how our etcd.conf differs from the manual setup runbook for a minor version such as "3.4", keyed by variable. */
export function runbookDifferences(minor: string): Readonly<Record<string, RunbookDifference>> {
  const from34 = minor === '3.3' ? {} : { ETCD_LOG_OUTPUTS: logOutputs };
  const from36 = ['3.3', '3.4', '3.5'].includes(minor) ? {} : { ETCD_FEATURE_GATES: compactHashCheck };
  return { ...always, ...byMinor[minor], ...from34, ...from36 };
}
