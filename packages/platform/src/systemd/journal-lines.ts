/**
 * Parses `journalctl -o json` output and groups a unit's entries by run (systemd invocation).
 *
 * Entries come from three sources: systemd itself, the service's stdout and stderr, and the native journal API (etcd
 * 3.4 uses both the output streams and the API). journald stores entries in arrival order, and one source can lag
 * behind another by a few milliseconds. Without grouping, etcd's last line could appear after "Main process exited" or
 * among the lines of the next run.
 */

export interface JournalEntry {
  readonly text: string;
  /** The invocation ID. Undefined before systemd 232. */
  readonly run: string | undefined;
  readonly way: 'systemd' | 'sent' | 'output';
}

/** Parses `journalctl -o json` output into entries, in the order that journald received them. */
export function parseJournalEntries(journal: string): readonly JournalEntry[] {
  return journal
    .split('\n')
    .filter((line) => line !== '')
    .map(readEntry);
}

/**
 * Groups journal entries by systemd invocation. Each group is ordered as follows: systemd's start message, messages
 * that the service sent directly to journald, the service's stdout and stderr, and systemd's remaining messages.
 */
export function orderByInvocation(entries: readonly JournalEntry[]): readonly JournalEntry[] {
  if (entries.some(({ run }) => run === undefined)) return entries;
  const runs = new Map<string | undefined, JournalEntry[]>();
  for (const entry of entries) {
    const known = runs.get(entry.run);
    if (known === undefined) runs.set(entry.run, [entry]);
    else known.push(entry);
  }
  return [...runs.values()].flatMap((run) => {
    const of = (source: JournalEntry['way']) => run.filter((entry) => entry.way === source);
    const systemdEntries = of('systemd');
    // Put systemd's start message first. It may be missing if the journal excerpt begins after the service started.
    const starts = run[0]?.way === 'systemd' ? systemdEntries.slice(0, 1) : [];
    return [...starts, ...of('sent'), ...of('output'), ...systemdEntries.slice(starts.length)];
  });
}

function readEntry(line: string): JournalEntry {
  const fields = parse(line);
  const own = fields._SYSTEMD_INVOCATION_ID;
  // systemd's own messages carry the unit's invocation ID in INVOCATION_ID. They lack the usual _SYSTEMD_INVOCATION_ID,
  // because PID 1 has no invocation ID of its own.
  const about = fields.INVOCATION_ID;
  const run = typeof about === 'string' ? about : typeof own === 'string' ? own : undefined;
  const sent = fields._TRANSPORT === 'journal' ? 'sent' : 'output';
  return { text: textOf(fields.MESSAGE), run, way: fields._PID === '1' ? 'systemd' : sent };
}

function parse(line: string): Readonly<Record<string, unknown>> {
  try {
    const value: unknown = JSON.parse(line);
    return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : {};
  } catch {
    return {};
  }
}

/** Decodes a journal message. If a message is not valid UTF-8, journalctl prints it as an array of bytes. */
function textOf(message: unknown): string {
  if (typeof message === 'string') return message;
  return Array.isArray(message) ? Buffer.from(message as number[]).toString('utf8') : '';
}
