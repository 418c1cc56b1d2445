/** Time and size limits of the continuous observation. */
export const liveStatusLimits = {
  /** The pause between two observations. */
  intervalMs: 2_000,
  /** Subscribers get a document at least this often, even while an observation hangs. */
  heartbeatMs: 5_000,
  /** Ages count from the start of an observation, so this allows for two that each wait out a 10 s timeout. */
  staleAfterMs: 30_000,
  /**
   * How long connections and expensive results are reused. Only a new connection reveals an expired or revoked
   * certificate, or a firewall that blocks new connections.
   */
  reuseMs: 30_000,
  /** The timeout for a call on an open link. Matches the timeout for etcd members. */
  callMs: 5_000,
  /** How long an observation waits for a new connection to an agent that is already known to be unreachable. */
  redialWaitMs: 500,
  /** The pause after an agent has rejected the coordinator, because the agent logs every rejection. */
  rejectedMs: 10_000,
  timelineEntriesMax: 200,
  /** Only the end of the audit log is read. This size holds several hundred commands. */
  auditBytesMax: 512 * 1024,
} as const;
