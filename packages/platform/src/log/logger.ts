/**
 * Structured logging with one JSON object per line. Writes are synchronous, so the last line before a crash is not
 * lost. Logging never throws. Secrets are redacted here for all callers; see redaction.ts.
 */
import type { Writable } from 'node:stream';
import { lossyDestination } from './log-destination.js';
import { redactObject, redactText } from './redaction.js';

type LogLevel = 'trace' | 'debug' | 'info' | 'warn' | 'error' | 'fatal' | 'silent';

interface LogMethod {
  /** Takes the fields first and the message second. Pass an Error in the `err` field. */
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
  /** A logger that adds these fields to every line. */
  child(fields: Record<string, unknown>): Logger;
}

export interface LoggerOptions {
  /** The program name, such as `etcd-agent`. */
  readonly name: string;
  readonly node?: string;
  /** Defaults to `info`. */
  readonly level?: LogLevel;
  /** Defaults to stderr. A path is opened for appending, and the file and its directory are created if necessary. */
  readonly destination?: string | Writable;
}

/** Asynchronous only because pino is loaded lazily, so that other users of this package do not pay for it. */
export async function createLogger(options: LoggerOptions): Promise<Logger> {
  const { name, node, level = 'info', destination } = options;
  // In a bundle, a dynamically imported CommonJS module has only a default export.
  const { default: pino } = await import('pino');
  const plainErrors = { serializeError: (error: Error): unknown => pino.stdSerializers.err(error) };
  const stream =
    destination === undefined || typeof destination === 'string'
      ? lossyDestination(destination ?? 2)
      : destination;
  const logger = pino(
    {
      level,
      base: node === undefined ? { name } : { name, node },
      timestamp: pino.stdTimeFunctions.isoTime,
      // The formatter below has already converted errors to plain objects at every depth.
      serializers: { err: (error: unknown) => error },
      formatters: {
        level: (label) => ({ level: label }),
        log: (fields) => redactObject(fields, plainErrors),
      },
      hooks: { streamWrite: redactText },
    },
    stream,
  );
  // pino does not run a child logger's fields through the formatters. Child loggers inherit this override.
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
