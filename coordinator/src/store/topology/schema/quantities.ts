/**
 * Schemas for sizes and durations. Each one validates with the same pattern that it publishes in the JSON schema. The
 * `range` annotation is for the documentation, because a JSON schema can limit only plain numbers.
 */
import * as z from 'zod';
import { durationPattern, durationText, goDurationText, parseDuration } from '../../../base/durations.js';
import { exactSizeText, invalidSizeReason, parseSize, sizePattern } from '../../../base/sizes.js';

interface Limits {
  readonly min: number;
  readonly max?: number;
  /** Valid values to show in error messages. */
  readonly example: string;
}

interface Notation {
  readonly pattern: RegExp;
  parse(text: string): number | undefined;
  format(value: number): string;
  whyInvalid(text: string, example: string): string;
}

/** A whole number in quotes, as templating tools write it. */
const quotedNumber = /^\d{1,16}(?:\.0+)?$/;
const numberOrDuration = new RegExp(`${quotedNumber.source}|${durationPattern.source}`);

const notRetention = 'is not a duration such as 8h or 7d, or a number of revisions such as 1000';
const notDuration = (example: string) => `is not a valid duration, such as ${example}`;

/** A size with a unit or a number of bytes. Yields bytes. */
export function sizeSchema(limits: Limits) {
  return quantity(limits, {
    pattern: sizePattern,
    parse: parseSize,
    format: exactSizeText,
    whyInvalid: invalidSizeReason,
  });
}

/** A duration with a unit or a number of milliseconds. Yields milliseconds. */
export function millisecondsSchema(limits: Limits) {
  return quantity(limits, {
    pattern: numberOrDuration,
    parse: (text) => (quotedNumber.test(text) ? Number(text) : parseDuration(text)),
    format: durationText,
    whyInvalid: (_, example) => notDuration(example),
  });
}

/** A duration that requires a unit. Yields the text as written. */
export function durationSchema({ min, max = Number.MAX_SAFE_INTEGER, example }: Limits) {
  const least = durationText(min);
  const most = durationText(max);
  // Unlike z.string(), z.custom() keeps its message for a value of another type, such as a number without a unit.
  return z
    .custom<string>((text) => typeof text === 'string' && durationPattern.test(text), {
      error: ({ input }) => (input === undefined ? 'is required' : notDuration(example)),
      abort: true,
    })
    .refine((text) => isWithin(parseDuration(text)!, min, max), `is not between ${least} and ${most}`)
    .meta({ range: `${least} to ${most}`, type: 'string', pattern: durationPattern.source });
}

/** etcd's compaction retention: a duration, or a number of hours or revisions. Yields text that etcd accepts. */
export const retentionSchema = z
  .union([z.int().min(0), z.string().regex(new RegExp(`^\\d+$|${durationPattern.source}`), notRetention)], {
    error: notRetention,
  })
  .transform((value) => goDurationText(String(value)));

/** Compares etcd's retention period with a topology's, which may be normalized (1h30m is 90m) or a number of hours. */
export function isSameRetention(running: string, configured: string): boolean {
  const runningMs = parseDuration(running);
  return (
    runningMs !== undefined && runningMs === (parseDuration(configured) ?? parseDuration(`${configured}h`))
  );
}

function quantity({ min, max = Number.MAX_SAFE_INTEGER, example }: Limits, notation: Notation) {
  const { pattern, parse, format, whyInvalid } = notation;
  const isOpen = max === Number.MAX_SAFE_INTEGER;
  const range = isOpen ? `${format(min)} or more` : `${format(min)} to ${format(max)}`;
  return z
    .union([z.number(), z.string()], { error: whyInvalid('', example) })
    .transform((written, context) => {
      const value = typeof written === 'number' ? written : parse(written);
      if (value !== undefined && Number.isInteger(value) && isWithin(value, min, max)) return value;
      const message =
        value === undefined || !Number.isInteger(value)
          ? whyInvalid(String(written), example)
          : `is out of range (${range}); a typical value is ${example}`;
      context.issues.push({ code: 'custom', input: written, message });
      return z.NEVER;
    })
    .meta({
      range,
      anyOf: [
        { type: 'integer', minimum: min, maximum: max },
        { type: 'string', pattern: pattern.source },
      ],
    });
}

function isWithin(value: number, min: number, max: number): boolean {
  return value >= min && value <= max;
}
