/** Protects the applications from data that lacks their latest writes. Only this file can create a `Reviewed`. */

import type { Progress } from '../../../../base/progress.js';
import type { SnapshotCopy } from '../../../../cluster/agents/distribute.js';
import type { Cluster } from '../../../../cluster/record/open-cluster.js';
import { describeV2Keys } from '../../../../cluster/status/security/v2-usage.js';
import type { ClusterRecord } from '../../../../store/state/records.js';
import { keptConfigDigests } from '../../locks/kept-configs.js';
import {
  keptPatroniConfigPrefixes,
  noLockChanges,
  pausedPatroniPrefixes,
} from '../../locks/plan/lock-report.js';
import { reviewLocks } from '../../locks/review-locks.js';
import type { ReviewFindings } from '../plan/review-findings.js';
import type { OpenSnapshot } from './open-snapshot.js';

export interface SnapshotData {
  readonly kind: 'snapshot';
  /** Includes the edits. */
  readonly copy: SnapshotCopy;
  readonly edited: ClusterRecord['edited'];
}

/** Each node moves back the data that operation `of` moved aside. */
export interface QuarantinedData {
  readonly kind: 'quarantines';
  readonly of: string;
}

/** The snapshot is taken after the members have stopped. */
interface StoppedMembersData {
  readonly kind: 'stoppedMembers';
  readonly readdressing: NonNullable<ClusterRecord['readdressing']>;
}

/** The private field keeps any other object, including a modified copy, from having this type. */
class Reviewed<Data = SnapshotData | QuarantinedData | StoppedMembersData> {
  readonly #data: Data;

  constructor(
    data: Data,
    readonly findings: ReviewFindings,
  ) {
    this.#data = data;
  }

  get data(): Data {
    return this.#data;
  }
}

export type { Reviewed };

export interface SnapshotReview {
  applyEdits(): Promise<Reviewed<SnapshotData>>;
  /** Approves the data that the snapshot was taken from. Returns undefined if it needs an edit. */
  approveUnedited(data: QuarantinedData): Reviewed<QuarantinedData> | undefined;
}

/** @param exact reports the findings, but plans no edit */
export async function reviewSnapshot(
  cluster: Cluster,
  progress: Progress,
  snapshot: OpenSnapshot,
  exact: boolean,
  { isQuorumLost = false } = {},
): Promise<SnapshotReview> {
  const { edits, ...applications } = await progress.phase('Compare the leased keys', () =>
    reviewLocks(cluster, snapshot, exact, { isQuorumLost }),
  );
  const v2Keys = await describeV2Keys(cluster);
  const v2Warnings = v2Keys === undefined ? [] : [`${v2Keys}; snapshots omit them, so they are DELETED`];
  const findings = { ...applications, databaseWarnings: [...snapshot.warnings, ...v2Warnings] };
  return {
    async applyEdits() {
      if (edits.length === 0)
        return new Reviewed({ kind: 'snapshot', copy: snapshot.copy, edited: undefined }, findings);
      const copy = await progress.phase("Edit Patroni's keys in a copy of the snapshot", (report) =>
        snapshot.edit(edits, report),
      );
      const edited = {
        originalSha256: snapshot.copy.sha256,
        pausedPatroni: pausedPatroniPrefixes(findings.locks),
        keptPatroniConfig: keptPatroniConfigPrefixes(findings.locks),
        configDigests: keptConfigDigests(findings.locks, edits),
      };
      return new Reviewed({ kind: 'snapshot', copy, edited }, findings);
    },
    approveUnedited: (data) => (edits.length === 0 ? new Reviewed(data, findings) : undefined),
  };
}

/** The findings warn about the locks and applications in the running cluster. */
export async function reviewUnreadable(
  cluster: Cluster,
  data: QuarantinedData,
  reason: string,
): Promise<Reviewed<QuarantinedData>> {
  const { locks, isKubernetes } = await reviewLocks(cluster, { unreadable: reason }, true);
  return new Reviewed(data, { locks, isKubernetes });
}

/** For data that has every acknowledged write, so that no application goes back in time. */
export function reviewLossless<Data extends QuarantinedData | StoppedMembersData>(
  data: Data,
): Reviewed<Data> {
  return new Reviewed(data, { locks: noLockChanges, isKubernetes: false });
}
