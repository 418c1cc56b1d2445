/** The findings of a review, as the plan of every route shows them. */

import type { LockReport } from '../../locks/plan/lock-report.js';
import { formatLockReport } from '../../locks/plan/lock-report.js';

export interface ReviewFindings {
  readonly locks: LockReport;
  readonly isKubernetes: boolean;
  /** Omitted if no snapshot was read. */
  readonly databaseWarnings?: readonly string[];
}

/** A higher revision does not help: the collector caches absent owners, and each resource is relisted separately. */
const garbageCollectorWarning =
  'stop kube-controller-manager on every control plane node until the restore is complete; otherwise, its garbage collector can delete restored objects whose owners were deleted after the snapshot';

export function reviewWarnings({
  isKubernetes,
  databaseWarnings = [],
}: Omit<ReviewFindings, 'locks'>): string[] {
  return [...databaseWarnings, ...(isKubernetes ? [garbageCollectorWarning] : [])];
}

export function formatReview(findings: ReviewFindings): string[] {
  return [...reviewWarnings(findings).map((line) => `warning: ${line}`), ...formatLockReport(findings.locks)];
}

/** The JSON fields of a plan. */
export function reviewDocument(
  findings: ReviewFindings,
  otherWarnings: readonly string[] = [],
): LockReport & { readonly warnings: string[] } {
  return { ...findings.locks, warnings: [...otherWarnings, ...reviewWarnings(findings)] };
}
