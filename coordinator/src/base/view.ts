/**
 * The result of a command: its data, table output, exit code and next steps. Commands return a result instead of
 * printing directly.
 */
import type { OutputNote } from './advice/next-step.js';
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
  /** Notes and suggested commands to print to stderr. They are not included in the JSON or YAML output. */
  readonly notes?: readonly OutputNote[];
}

export const outputFormats = ['table', 'json', 'yaml'] as const;
export type OutputFormat = (typeof outputFormats)[number];
