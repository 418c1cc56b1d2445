import type { Evidence } from '@etcd-agent/protocol';

/** The likely cause of a situation and the commands to run next. */
export interface Row {
  /** One sentence with no trailing period. Describes the problem, not the fix. */
  readonly cause: string;
  /** Returns one or more lines, most likely fix first. Each is a command, optionally prefixed with `condition: `. */
  readonly next: (about: AdviceContext) => readonly string[];
}

/** Values that advice text can refer to. */
export interface AdviceContext {
  readonly node: string;
  /** The node's etcd data directory. Defaults to /var/lib/etcd. */
  readonly dataDir?: string | undefined;
  /** Details that the agent reported with its wait reason. */
  readonly evidence?: Evidence | undefined;
}
