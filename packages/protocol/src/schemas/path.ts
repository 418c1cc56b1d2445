/** Validation for paths in RPC messages and configuration. */
import * as z from 'zod';

/** An absolute path that can be used unquoted in a unit file or an environment file. */
export const pathSchema = z
  .string()
  .max(512)
  .regex(/^\/[A-Za-z0-9._/@+-]*[A-Za-z0-9._@+-]$/, {
    error: 'is not a valid path: it must be absolute and contain only letters, digits and . _ / @ + -',
    abort: true,
  })
  .refine(
    (path) => !/\/(\.{0,2})(\/|$)/.test(path),
    'is not a valid path: it must not contain // or the components . and ..',
  );
