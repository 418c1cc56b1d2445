/** The facts that `status` can do without. This module has no side effects. */

/** `mayHideProblem` is false if a fact can cause only a note. */
export const optionalFacts = {
  view: { subject: "the agent's view of the cluster", mayHideProblem: true },
  healing: { subject: 'the healing status', mayHideProblem: true },
  waitDurations: { subject: 'the durations of faults', mayHideProblem: true },
  latency: { subject: 'the latency', mayHideProblem: true },
  uploads: { subject: 'the state of the uploads', mayHideProblem: true },
  log: { subject: 'the state of the log archive', mayHideProblem: true },
  lacksRevocations: { subject: 'the revocation lists', mayHideProblem: true },
  scheduleHistory: { subject: 'the history of snapshots', mayHideProblem: true },
  missedChanges: { subject: 'the changes that were missed', mayHideProblem: true },
  authDrift: { subject: 'the authentication settings', mayHideProblem: true },
  applications: { subject: "the applications' access", mayHideProblem: true },
  webhook: { subject: 'the state of the webhook', mayHideProblem: false },
  rewritten: { subject: 'the rewritten files', mayHideProblem: false },
  outages: { subject: 'the outages', mayHideProblem: false },
  drain: { subject: 'the drain', mayHideProblem: false },
  rejected: { subject: 'the rejected clients', mayHideProblem: false },
  diskBudget: { subject: 'the disk budget', mayHideProblem: false },
  stateCopy: { subject: "the copy of the coordinator's state", mayHideProblem: false },
  caKeyFiles: { subject: 'the CA key files', mayHideProblem: false },
} as const;

export type OptionalFact = keyof typeof optionalFacts;

export interface UnreadFact {
  readonly fact: OptionalFact;
  /** Omitted for a fact about the whole cluster. */
  readonly node?: string;
  readonly why: string;
}
