import type { Evidence } from '@etcd-agent/protocol';

/** One row of advice: what is probably so in a situation, and what a person types next. */
export interface Row {
  /** A sentence without its full stop. It says what is so, not what to do. */
  readonly cause: string;
  /** A line each: `when this holds: command`, or the command alone. The first is the likeliest. Never empty. */
  readonly next: (about: About) => readonly string[];
}

/** What rows may name. */
export interface About {
  readonly node: string;
  /** Where its etcd has its data; left out: where packages put it. */
  readonly dataDir?: string | undefined;
  /** What the agent has told with its reason to wait. */
  readonly evidence?: Evidence | undefined;
}
