/**
 * Parses etcd logs to find startup messages and fatal errors; exit-patterns.ts classifies the errors. Supports zap
 * JSON, Go runtime output and capnslog ("2026-01-02 03:04:05.678901 C | wal: …"), which etcd uses through 3.3 and by
 * default in 3.4.
 */

export interface LogLine {
  /** The message without its timestamp or source location. */
  readonly text: string;
  /** Whether this is a fatal message. */
  readonly last: boolean;
  /** Whether this is systemd's report that etcd exited. */
  readonly ended: boolean;
  /** The position of this message in etcd's startup sequence (1-based), or 0 if it is not a startup message. */
  readonly stage: number;
}

/** Maximum length of a log message. Longer ones are truncated, because messages are stored and shown to operators. */
const textCharsMax = 500;

export function parseLogLine(line: string): LogLine {
  const { text, last } = line.startsWith('{') ? readZap(line) : readPlain(line);
  const stage = last ? 0 : stages.findIndex((pattern) => pattern.test(text)) + 1;
  const exited = !last && /: Main process exited, code=/.test(text);
  return {
    text: text.length > textCharsMax ? `${text.slice(0, textCharsMax)}…` : text,
    last,
    ended: exited,
    stage,
  };
}

/**
 * Extracts the exit reason from the log of a single etcd process. Returns the first fatal line, or the last line if
 * none is fatal.
 */
export function exitMessage(log: string): string | undefined {
  const lines = log
    .split('\n')
    .filter((line) => line.trim() !== '')
    .map(parseLogLine);
  return (lines.find(({ last }) => last) ?? lines.at(-1))?.text;
}

/**
 * Startup messages, in the order they are logged. systemd logs the first, and etcd logs the rest. Each etcd version
 * logs only some of them.
 */
const stages: readonly RegExp[] = [
  /^Starting .+\.\.\.$/,
  /recognized (and used )?environment variable/,
  /^(etcdmain: etcd Version: |Running: )/,
  /server has been already initialized$/,
  /^configuring peer listeners/,
  /^starting an etcd server/,
];

/** The startup stage in which etcd logs its environment variables, one per line. */
export const envLoggingStage = 2;

interface Words {
  readonly text: string;
  readonly last: boolean;
}

function readZap(line: string): Words {
  const entry = parseJsonLogLine(line);
  if (entry === undefined) return { text: line, last: false };
  const { level, msg, error } = entry;
  const text = typeof error === 'string' ? `${String(msg)}: ${error}` : String(msg);
  // Treat the warning about invalid flags as fatal too, because etcd exits with status 1 after logging it.
  return { text, last: level === 'fatal' || level === 'panic' || msg === 'failed to verify flags' };
}

export function parseJsonLogLine(line: string): Record<string, unknown> | undefined {
  try {
    const value: unknown = JSON.parse(line);
    return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : undefined;
  } catch {
    return undefined;
  }
}

function readPlain(line: string): Words {
  const [, level, text] = /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d+ ([A-Z]) \| (.*)$/.exec(line) ?? [];
  if (text === undefined) return { text: line, last: goRuntime.test(line) };
  return { text, last: level === 'C' || (level === 'E' && text.includes('error verifying flags')) };
}

/** Fatal output from the Go runtime and Go's flag parser. */
const goRuntime =
  /^(panic: |fatal error: |unexpected fault address|flag provided but not defined|invalid value ".*" for flag )/;
