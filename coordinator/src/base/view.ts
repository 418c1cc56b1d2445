/**
 * The result of a command: its data, table output, exit code and next steps. Commands return a result instead of
 * printing directly.
 */
import type { OutputNote } from './advice/next-step.js';
import { warning } from './advice/warning.js';
import type { ExitCodeName } from './failure.js';

export const apiVersion = 'etcd-agent/v1';

export interface CommandView {
  /**
   * The data for JSON and YAML output, or undefined if the command has already printed it. IDs are encoded as hex
   * strings and 64-bit numbers as decimal strings.
   */
  readonly document: ({ readonly kind: string } & Readonly<Record<string, unknown>>) | undefined;
  /** Human-readable output with no trailing newline. If undefined, the table format prints nothing to stdout. */
  readonly table: string | undefined;
  readonly exit?: ExitCodeName;
  /** True if the output has a password, so that a new file that receives it must be private. */
  readonly isSecret?: boolean;
  /** Notes and suggested commands to print to stderr. They are not included in the JSON or YAML output. */
  readonly notes?: readonly OutputNote[];
  /** Like `notes`, but printed after the backup of the state, so that nothing follows them. */
  readonly lastNotes?: readonly OutputNote[];
}

/**
 * Reports the parts of its purpose that a command has left undone, and replaces exit code 0 with 3.
 *
 * @param unmet one sentence for each part; the view's notes should name the command that completes it
 */
export function withUnmet(view: CommandView, unmet: readonly string[]): CommandView {
  if (unmet.length === 0) return view;
  const { exit = 'ok', notes = [] } = view;
  return {
    ...view,
    exit: exit === 'ok' ? 'degraded' : exit,
    notes: [...unmet.map((text) => warning('unmet', text)), ...notes],
  };
}

export const outputFormats = ['table', 'json', 'yaml'] as const;
export type OutputFormat = (typeof outputFormats)[number];
