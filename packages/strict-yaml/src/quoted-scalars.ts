/**
 * Coerces quoted values such as "5" and "true" when the schema expects a number or boolean. The caller must validate
 * the result again.
 */
import type { z } from 'zod';

/**
 * Returns a copy of `body` in which the strings that failed validation are coerced to numbers or booleans. Returns
 * undefined if no value could be coerced.
 */
export function unquoted(body: unknown, issues: readonly z.core.$ZodIssue[]): unknown {
  const copy = structuredClone(body);
  let changed = false;
  const change = (holder: unknown, key: PropertyKey, isMeant: (value: number | boolean) => boolean) => {
    const parts = holder as Record<PropertyKey, unknown>;
    const value = meantBy(parts[key]);
    if (value === undefined || !isMeant(value)) return;
    parts[key] = value;
    changed = true;
  };
  for (const issue of issues) {
    const key = issue.path.at(-1);
    const holder = issue.path.slice(0, -1).reduce(partOf, copy);
    if (key === undefined || holder === undefined) continue;
    if (issue.code === 'invalid_type') {
      const type = issue.expected === 'boolean' ? 'boolean' : 'number';
      if (['number', 'int', 'boolean'].includes(issue.expected))
        change(holder, key, (value) => typeof value === type);
    }
    // A union error does not say which field has the wrong type, so try converting every field.
    if (issue.code === 'invalid_union') {
      const parts = partOf(holder, key);
      if (isContainer(parts)) for (const part of Object.keys(parts)) change(parts, part, () => true);
    }
  }
  return changed ? copy : undefined;
}

function meantBy(text: unknown): number | boolean | undefined {
  if (typeof text !== 'string') return undefined;
  if (text === 'true' || text === 'false') return text === 'true';
  return /^-?(0|[1-9]\d*)(\.\d+)?$/.test(text) ? Number(text) : undefined;
}

function partOf(value: unknown, part: PropertyKey): unknown {
  return isContainer(value) ? value[part] : undefined;
}

function isContainer(value: unknown): value is Record<PropertyKey, unknown> {
  return typeof value === 'object' && value !== null;
}
