/**
 * The interface for reclaiming database space on one etcd member: size queries, compaction and defragmentation.
 * Implemented in etcd3-maintenance.ts.
 */

/**
 * A maintenance client for a single etcd endpoint. Calls have a deadline, are not retried, and throw EtcdError on
 * failure.
 */
export interface MaintenanceClient {
  readonly endpoint: string;
  /** Returns this member's database sizes. The request is served locally, so it works without quorum. */
  sizes(): Promise<DatabaseSizes>;
  /**
   * Discards the key history before `revision` on every member. Returns once the compaction has been physically applied
   * to this member's database. If the call times out (`deadline`), compaction continues on the server. The call fails
   * with `compacted` if the revision is already compacted, or with `futureRevision` if the revision does not exist yet.
   */
  compact(revision: string, deadlineMs: number): Promise<void>;
  /**
   * Rewrites this member's database to release free space. The member serves no requests in the meantime. If the call
   * fails with a `deadline` error, defragmentation still continues on the server.
   */
  defragment(deadlineMs: number): Promise<void>;
  close(): void;
}

export interface DatabaseSizes {
  readonly fileBytes: number;
  /** Bytes of the database file that are in use. Undefined before etcd 3.4, which added this field. */
  readonly usedBytes: number | undefined;
}
