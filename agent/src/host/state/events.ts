/**
 * The event log records what the agent decided, did or refused to do. Events are written as JSON lines. The file is
 * rotated by size, and one old file is kept. Sequence numbers keep increasing across restarts, so clients can tell
 * which events are new.
 */
import { type Clock, FileError, type Files, type Logger } from '@etcd-agent/platform';
import { type AgentEvent, agentEventSchema, type DecisionEvidence } from '@etcd-agent/protocol';
import { readOptionalText } from '../read-optional-text.js';

/**
 * File size at which the event log is rotated (roughly 3,000 events). One old file is kept, so disk usage is at most
 * twice this size.
 */
const fileBytesMax = 1024 * 1024;
/** Maximum number of events kept in memory. Reads are served from memory rather than from disk. */
const memoryMax = 4_000;

export interface EventLog {
  record(kind: AgentEvent['kind'], rule: string, message: string, evidence?: DecisionEvidence): Promise<void>;
  /** Returns events with a sequence number greater than `after`, oldest first. */
  read(after: number, limit: number): { readonly events: AgentEvent[]; readonly newest: number };
  /** Counts the lines that were unreadable when the log was opened, and may have been written since `sinceMs`. */
  damagedLines(sinceMs: number): number;
}

interface Options {
  readonly files: Files;
  readonly clock: Clock;
  readonly log: Logger;
  readonly path: string;
}

/** Opens the event log and loads the existing events, skipping any lines truncated by a power failure. */
export async function openEventLog({ files, clock, log, path }: Options): Promise<EventLog> {
  const rotatedPath = `${path}.1`;
  /** The agent must start without its history, so an unreadable file counts as one damaged line. */
  const readText = (file: string): Promise<string | undefined> =>
    readOptionalText(files, file).catch((error: unknown) => {
      if (!(error instanceof FileError)) throw error;
      log.error({ err: error }, 'cannot read the event log');
      return 'unreadable';
    });
  const text = await readText(path);
  const lines = [...parse(await readText(rotatedPath)), ...parse(text)];
  const events = lines.filter((line) => line !== 'damaged');
  const damagedBeforeMs = damageTimes(lines, clock.now().getTime());
  if (damagedBeforeMs.length > 0)
    log.warn({ path, lines: damagedBeforeMs.length }, 'skipped damaged lines in the event log');
  let newest = events.at(-1)?.seq ?? 0;
  let bytes = text?.length ?? 0;
  /**
   * Serializes appends. Otherwise, when the file reaches its size limit, two concurrent appends could each rotate it,
   * and events would be lost.
   */
  let line: Promise<void> = Promise.resolve();

  async function append(text: string): Promise<void> {
    if (bytes + text.length > fileBytesMax) {
      await files.remove(rotatedPath);
      // An operator may have deleted the file to free space.
      if (await files.exists(path)) await files.move(path, rotatedPath);
      bytes = 0;
    }
    await files.appendDurable(path, text, { mode: 0o600 });
    bytes += text.length + 1;
  }

  return {
    async record(kind, rule, message, evidence) {
      newest += 1;
      const event: AgentEvent = {
        seq: newest,
        at: clock.now().toISOString(),
        kind,
        rule,
        message: message.slice(0, 1_000),
        ...(evidence === undefined || Object.keys(evidence).length === 0 ? {} : { evidence }),
      };
      events.push(event);
      if (events.length > memoryMax) events.splice(0, events.length - memoryMax);
      log.info({ event }, message);
      // If the write fails, log the error instead of throwing it. A full disk must not block a repair that might free
      // up space.
      line = line
        .then(() => append(JSON.stringify(event)))
        .catch((error: unknown) => log.error({ err: error }, 'cannot write to the event log'));
      await line;
    },
    read(after, limit) {
      const from = events.findIndex(({ seq }) => seq > after);
      return { events: from === -1 ? [] : events.slice(from, from + limit), newest };
    },
    damagedLines: (sinceMs) => damagedBeforeMs.filter((beforeMs) => beforeMs >= sinceMs).length,
  };
}

/** Valid JSON in another format is from a newer release, and is not damage. */
function parse(text: string | undefined): (AgentEvent | 'damaged')[] {
  return (text ?? '').split('\n').flatMap<AgentEvent | 'damaged'>((line) => {
    if (line === '') return [];
    try {
      const parsed = agentEventSchema.safeParse(JSON.parse(line));
      return parsed.success ? [parsed.data] : [];
    } catch {
      return ['damaged'];
    }
  });
}

/** Returns the latest time at which each damaged line can have been written, which is that of the next event. */
function damageTimes(lines: readonly (AgentEvent | 'damaged')[], nowMs: number): number[] {
  const times: number[] = [];
  let nextMs = nowMs;
  for (const line of lines.toReversed()) {
    if (line === 'damaged') times.push(nextMs);
    else nextMs = Date.parse(line.at);
  }
  return times;
}
