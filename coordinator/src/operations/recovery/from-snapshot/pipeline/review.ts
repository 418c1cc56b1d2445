/** Protects the applications from data that lacks their latest writes. Only this file can create a `Reviewed`. */

import type { Progress } from '../../../../base/progress.js';
import type { SnapshotCopy } from '../../../../cluster/agents/distribute.js';
import type { Cluster } from '../../../../cluster/record/open-cluster.js';
import { describeV2Keys, servesV2Keys } from '../../../../cluster/status/security/v2-usage.js';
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
import { type AuthRequest, reviewAuth } from './review-auth.js';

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

export interface ReviewOptions {
  /** Set if the caller has just found that no member serves reads. */
  readonly isQuorumLost?: boolean;
  /** Omitted for the members' own latest data, whose users are the current ones. */
  readonly auth?: AuthRequest | undefined;
}

/** @param exact reports the applications' keys, but does not edit them */
export async function reviewSnapshot(
  cluster: Cluster,
  progress: Progress,
  snapshot: OpenSnapshot,
  exact: boolean,
  { isQuorumLost = false, auth }: ReviewOptions = {},
): Promise<SnapshotReview> {
  const { edits, ...applications } = await progress.phase('Compare the leased keys', () =>
    reviewLocks(cluster, snapshot, exact, { isQuorumLost }),
  );
  const users = auth && (await reviewAuth(cluster, progress, snapshot, auth));
  const v2Keys = await describeV2Keys(cluster);
  const findings: ReviewFindings = {
    ...applications,
    databaseWarnings: snapshot.warnings,
    v2Keys,
    hasV2Keys: v2Keys !== undefined && (await servesV2Keys(cluster)) === true,
    auth: users?.review,
    isAuthEnabled: users?.review.after.enabled ?? snapshot.auth.enabled,
  };
  const needsEdit = edits.length > 0 || users?.tables !== undefined;
  return {
    async applyEdits() {
      if (!needsEdit)
        return new Reviewed({ kind: 'snapshot', copy: snapshot.copy, edited: undefined }, findings);
      const subjects = [
        ...(findings.locks.patroni.some(({ mode }) => mode !== 'exact') ? ["Patroni's keys"] : []),
        ...(findings.locks.keptStolon === undefined ? [] : ["Stolon's keys"]),
        ...(users?.tables === undefined ? [] : ['the users']),
      ];
      const copy = await progress.phase(
        `Edit ${subjects.join(' and ')} in a copy of the snapshot`,
        (report) => snapshot.edit(edits, report, users?.tables),
      );
      const edited = {
        originalSha256: snapshot.copy.sha256,
        pausedPatroni: pausedPatroniPrefixes(findings.locks),
        keptPatroniConfig: keptPatroniConfigPrefixes(findings.locks),
        configDigests: keptConfigDigests(findings.locks, edits),
      };
      return new Reviewed({ kind: 'snapshot', copy, edited }, findings);
    },
    approveUnedited: (data) => (needsEdit ? undefined : new Reviewed(data, findings)),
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
