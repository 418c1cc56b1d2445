/**
 * Structured logging with one JSON object per line. Writes are synchronous, so the last line before a crash is not
 * lost. Logging never throws. Secrets are redacted here for all callers; see redaction.ts.
 */
import type { Writable } from 'node:stream';
import { lossyLogDestination } from './log-destination.js';
import { redactObject, redactText } from './redaction.js';

type LogLevel = 'trace' | 'debug' | 'info' | 'warn' | 'error' | 'fatal' | 'silent';

interface LogMethod {
  /** Logs a message with structured fields. To log an Error, pass it in the `err` field. */
  (fields: object, message?: string): void;
  (message: string): void;
}

/** The subset of pino's logger interface that we use. */
export interface Logger {
  readonly trace: LogMethod;
  readonly debug: LogMethod;
  readonly info: LogMethod;
  readonly warn: LogMethod;
  readonly error: LogMethod;
  readonly fatal: LogMethod;
  /** Returns a child logger that adds `fields` to every log line. */
  child(fields: Record<string, unknown>): Logger;
}

export interface LoggerOptions {
  /** The program name, such as `etcd-agent`. */
  readonly name: string;
  readonly node?: string;
  /** The lowest level to log. Defaults to `info`. */
  readonly level?: LogLevel;
  /**
   * Where to write the log. Defaults to stderr. If this is a path, the file is opened in append mode. The file and its
   * directory are created if necessary.
   */
  readonly destination?: string | Writable;
}

/**
 * Creates a logger. The function is async because it imports pino lazily, to avoid loading it in programs that never
 * log.
 */
export async function createLogger(options: LoggerOptions): Promise<Logger> {
  const { name, node, level = 'info', destination } = options;
  // In a bundle, a dynamically imported CommonJS module has only a default export.
  const { default: pino } = await import('pino');
  const plainErrors = { serializeError: (error: Error): unknown => pino.stdSerializers.err(error) };
  const stream =
    destination === undefined || typeof destination === 'string'
      ? lossyLogDestination(destination ?? 2)
      : destination;
  const logger = pino(
    {
      level,
      base: node === undefined ? { name } : { name, node },
      timestamp: pino.stdTimeFunctions.isoTime,
      // Disable pino's error serializer, because the formatter below has already converted all errors to plain objects.
      serializers: { err: (error: unknown) => error },
      formatters: {
        level: (label) => ({ level: label }),
        log: (fields) => redactObject(fields, plainErrors),
      },
      hooks: { streamWrite: redactText },
    },
    stream,
  );
  // pino does not pass a child logger's fields through the formatters, so override `child` to redact them. Nested child
  // loggers inherit the override.
  const plainChild = logger.child;
  logger.child = function child(this: typeof logger, fields: object) {
    return plainChild.call(this, redactObject(fields, plainErrors));
  } as typeof logger.child;
  const narrowed: Logger = logger;
  return narrowed;
}

const ignore: LogMethod = () => undefined;

export const silentLogger: Logger = {
  trace: ignore,
  debug: ignore,
  info: ignore,
  warn: ignore,
  error: ignore,
  fatal: ignore,
  child: () => silentLogger,
};
