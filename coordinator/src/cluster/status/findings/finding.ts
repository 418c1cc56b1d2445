/** Defines how a check contributes to the text, JSON, next steps and exit code of `status`. */

import type { OutputNote } from '../../../base/advice/next-step.js';
import type { ClusterSummary } from '../cluster-summary.js';
import type { StatusHeadline } from '../verdict.js';

/** A pure function that detects and describes one condition. It takes effect once it is listed in `checks.ts`. */
export type StatusCheck = (summary: ClusterSummary) => Finding;

/** Most findings need only the first four fields. A check with nothing to report returns `{}`, or only its `json`. */
export interface Finding {
  /** `degraded` changes the verdict and the exit code of an otherwise healthy cluster. The default is `info`. */
  readonly severity?: 'info' | 'degraded';
  readonly lines?: readonly string[];
  /** Top-level fields of the document. Return them for a healthy cluster too, so that its shape is stable. */
  readonly json?: Readonly<Record<string, unknown>>;
  readonly next?: readonly string[];

  /** The position of `lines` on the page. The default is `summary`, between the headline and the tables. */
  readonly section?: PageSection;
  /** Printed below `lines`. */
  readonly table?: { readonly head: readonly string[]; readonly rows: readonly (readonly string[])[] };
  /** Phrases to append to the first line of the page. */
  readonly headline?: readonly string[];
  /** The sentences for the problem list of the live views. The default is `lines`. */
  readonly problems?: readonly string[];
  /** The node to suggest `explain` for. */
  readonly node?: string | undefined;
  /** `explain` describes repairs. If true, it is suggested only if another finding names a node. */
  readonly isUnrelatedToRepairs?: boolean;
  /** Notes before and after all next steps. `overrides` does not hide them. */
  readonly leadingNotes?: readonly OutputNote[];
  readonly trailingNotes?: readonly OutputNote[];
  /** Replaces output that this condition makes misleading. For each field, the first finding that sets it wins. */
  readonly overrides?: {
    readonly headline?: StatusHeadline;
    /** Replaces the text of all findings. Only the member table and the footer are still shown. */
    readonly lines?: readonly string[];
    readonly notes?: readonly OutputNote[];
  };
}

/** In page order. */
export type PageSection =
  | 'adoption'
  | 'restore'
  | 'summary'
  | 'versions'
  | 'restarts'
  | 'files'
  | 'network'
  | 'removed'
  | 'leaving'
  | 'backups'
  | 'diskBudgets'
  | 'webhook'
  | 'certificates'
  | 'hardening'
  | 'footer';
