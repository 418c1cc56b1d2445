import type { Evidence } from '@etcd-agent/protocol';

/** The likely cause of a situation and the commands to run next. */
export interface Row {
  /** The likely cause, as one sentence with no trailing period. It should describe the problem rather than the fix. */
  readonly cause: string;
  /** Returns one or more lines, most likely fix first. Each is a command, optionally prefixed with `condition: `. */
  readonly next: (about: AdviceContext) => readonly string[];
}

/** Values that advice text can refer to. */
export interface AdviceContext {
  readonly node: string;
  /** The node's etcd data directory. Defaults to /var/lib/etcd. */
  readonly dataDir?: string | undefined;
  /** Details from the agent about why it is waiting. */
  readonly evidence?: Evidence | undefined;
}
