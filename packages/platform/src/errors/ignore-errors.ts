import { isMissing } from '../files/file-error.js';

type ErrorClass = new (...args: never[]) => Error;

/** Creates a `.catch` handler that returns undefined for errors of the given classes and rethrows any other error. */
export function ignoreErrors(...expected: readonly ErrorClass[]): (error: unknown) => undefined {
  return (error) => {
    if (expected.some((errorClass) => error instanceof errorClass)) return undefined;
    throw error;
  };
}

/**
 * Creates a `.catch` handler that returns `fallback` for any error, for a read that must not stop its caller. Missing
 * files and errors of the given classes are expected. Any other error is logged at debug level.
 */
export function fallBackTo<T>(
  fallback: T,
  log: { debug(fields: { err: unknown }, message: string): void },
  message: string,
  ...expected: readonly ErrorClass[]
): (error: unknown) => T {
  return (error) => {
    if (!isMissing(error) && !expected.some((errorClass) => error instanceof errorClass))
      log.debug({ err: error }, message);
    return fallback;
  };
}
