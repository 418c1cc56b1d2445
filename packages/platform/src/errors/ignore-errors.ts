type ErrorClass = new (...args: never[]) => Error;

/** Creates a `.catch` handler that returns undefined for errors of the given classes and rethrows any other error. */
export function ignoreErrors(...expected: readonly ErrorClass[]): (error: unknown) => undefined {
  return (error) => {
    if (expected.some((errorClass) => error instanceof errorClass)) return undefined;
    throw error;
  };
}
