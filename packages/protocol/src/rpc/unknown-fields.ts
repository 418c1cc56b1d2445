/** Lets a result gain a field without a new method: the receiver drops the fields that it does not know. */
import type * as z from 'zod';

/**
 * Validates a received value like `schema.safeParse`, after deleting its unknown fields at every depth. The schemas stay
 * strict, because requests and stored records share them.
 */
export function parseKnownFields<T>(schema: z.ZodType<T>, received: unknown): z.ZodSafeParseResult<T> {
  const result = schema.safeParse(received);
  const unknown = result.error?.issues.filter((issue) => issue.code === 'unrecognized_keys') ?? [];
  if (unknown.length === 0) return result;
  for (const { path, keys } of unknown) {
    const parent = path.reduce((value, key) => value[key] as Fields, received as Fields);
    for (const key of keys) delete parent[key];
  }
  return schema.safeParse(received);
}

type Fields = Record<PropertyKey, unknown>;
