/** The findings of a review, as the plan of every route shows them. */

import { coordinator } from '../../../../base/advice/suggested-commands.js';
import { type Warning, warning, warningText } from '../../../../base/advice/warning.js';
import type { LockReport } from '../../locks/plan/lock-report.js';
import { formatLockReport } from '../../locks/plan/lock-report.js';
import type { AuthReview } from './authentication.js';
import type { Risk } from './risks.js';

export interface ReviewFindings {
  readonly locks: LockReport;
  readonly isKubernetes: boolean;
  /** Uncertain signs of damage. This and the following are omitted if no snapshot was read. */
  readonly databaseWarnings?: readonly string[];
  /** Describes the v2 keys that the cluster has, or may have. */
  readonly v2Keys?: string | undefined;
  readonly hasV2Keys?: boolean;
  readonly isAuthEnabled?: boolean;
  readonly auth?: AuthReview | undefined;
}

/**
 * A higher revision does not help: the collector caches absent owners, and each resource is relisted separately. A
 * controller manager that renews its Lease is refused, but one without a quorum or leader election cannot be detected.
 */
const garbageCollectorWarning = warning(
  'unknown',
  'stop kube-controller-manager on every control plane node until the restore is complete; otherwise, its garbage collector can delete restored objects whose owners were deleted after the snapshot',
);

export function reviewWarnings({
  isKubernetes,
  databaseWarnings = [],
  v2Keys,
}: Omit<ReviewFindings, 'locks'>): Warning[] {
  return [
    ...databaseWarnings.map((text) => warning('unknown', text)),
    // A cluster that has a quorum and certainly has such keys is refused.
    ...(v2Keys === undefined
      ? []
      : [warning('emergency', `${v2Keys}; snapshots omit them, so they are DELETED`)]),
    ...(isKubernetes ? [garbageCollectorWarning] : []),
  ];
}

export function formatReview(findings: ReviewFindings): string[] {
  return [...reviewWarnings(findings), ...formatLockReport(findings.locks)];
}

/** The JSON fields of a plan. */
export function reviewDocument(
  findings: ReviewFindings,
  otherWarnings: readonly Warning[] = [],
): LockReport & { readonly warnings: string[] } {
  return { ...findings.locks, warnings: [...otherWarnings, ...reviewWarnings(findings)].map(warningText) };
}

export function v2KeyRisks({ v2Keys, hasV2Keys }: ReviewFindings): Risk[] {
  if (hasV2Keys !== true) return [];
  return [
    {
      what: `${v2Keys}; the restore would delete them`,
      next: `to restore only v3 keys, and keep the others: ${coordinator()} data restore PREFIX --from SNAPSHOT`,
    },
  ];
}
