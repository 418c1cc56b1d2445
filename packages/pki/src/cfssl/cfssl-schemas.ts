/**
 * Schemas for individual cfssl fields, used both for cfssl's JSON files and for other formats that include these
 * fields. Each schema fully validates its value, so a single pass reports all problems.
 */
import * as z from 'zod';
import { parseExpiry } from '../fields/expiry.js';
import { parseSanHost } from '../fields/hosts.js';
import { type KeyRequest, supportedKeyRequests, supportedKeyTypesAdvice } from '../fields/key.js';
import { subjectFieldProblem } from '../fields/subject.js';
import { isKeyUsage, type KeyUsage, knownKeyUsages } from '../fields/usages.js';
import { PkiError } from '../pki-error.js';

/** Validates cfssl's `key` field. */
export const keyRequestSchema = z
  .strictObject({ algo: z.string(), size: z.number() })
  .transform((value, context): KeyRequest => {
    const found = supportedKeyRequests.find(({ algo, size }) => algo === value.algo && size === value.size);
    if (found !== undefined) return found;
    context.addIssue({
      code: 'custom',
      message: `${value.algo} ${value.size} is not supported; ${supportedKeyTypesAdvice}`,
    });
    return z.NEVER;
  });

/** Validates cfssl's `CN` field. */
export const commonNameSchema = subjectField('CN').refine((text) => text.trim() !== '', {
  message: 'is empty; a common name is required',
});

/** Validates an entry in cfssl's `names` list. */
export const subjectNameSchema = z.strictObject({
  C: subjectField('C').optional(),
  ST: subjectField('ST').optional(),
  L: subjectField('L').optional(),
  O: subjectField('O').optional(),
  OU: subjectField('OU').optional(),
});

/** Validates an entry in cfssl's `hosts` list. */
export const hostSchema = z.string().superRefine((text, context) => {
  const host = parseSanHost(text);
  if (host.kind === 'bad') context.addIssue({ code: 'custom', message: host.message });
});

/** Validates cfssl's `expiry` field. The value is returned as a string, not as a parsed duration. */
export const expirySchema = z.string().superRefine((text, context) => {
  try {
    parseExpiry(text);
  } catch (error) {
    if (!(error instanceof PkiError)) throw error;
    context.addIssue({ code: 'custom', message: error.message });
  }
});

/** Validates an entry in cfssl's `usages` list. */
export const usageSchema = z.string().transform((word, context): KeyUsage => {
  if (isKeyUsage(word)) return word;
  context.addIssue({
    code: 'custom',
    message: `${JSON.stringify(word)} is unknown; valid usages: ${knownKeyUsages.join(', ')}`,
  });
  return z.NEVER;
});

function subjectField(field: Parameters<typeof subjectFieldProblem>[0]) {
  return z.string().superRefine((text, context) => {
    const message = subjectFieldProblem(field, text);
    if (message !== undefined) context.addIssue({ code: 'custom', message });
  });
}
