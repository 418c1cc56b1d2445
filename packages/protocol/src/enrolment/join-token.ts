/**
 * The one-time join token that an operator copies from the coordinator to a host. It is a secret: it is shown once,
 * stored with mode 0600 and never logged.
 */
import { createHash } from 'node:crypto';
import * as z from 'zod';
import { nameSchema } from './identity.js';

const prefix = 'etcd-agent-join-v1.';

export const joinTokenSchema = z.strictObject({
  /** Identifies the token in records and logs without revealing the secret. */
  id: z.uuid(),
  cluster: nameSchema,
  node: nameSchema,
  /** SHA-256 of the agent CA certificate (DER) in lowercase hex. The joining agent pins this value. */
  agentCaSha256: z.string().regex(/^[0-9a-f]{64}$/),
  /** The shared secret: 128 random bits, encoded as base64url. */
  secret: z.string().regex(/^[A-Za-z0-9_-]{22}$/),
  /** When the token expires, as an ISO 8601 timestamp in UTC. */
  expiresAt: z.iso.datetime(),
});
export type JoinToken = z.infer<typeof joinTokenSchema>;

/** Encodes the token as one line of text, with a checksum to catch copying errors. */
export function encodeJoinToken(token: JoinToken): string {
  const body = Buffer.from(JSON.stringify(joinTokenSchema.parse(token))).toString('base64url');
  return `${prefix}${body}.${checksumOf(body)}`;
}

export type TokenParseResult =
  { readonly kind: 'ok'; readonly token: JoinToken } | { readonly kind: 'malformed'; readonly why: string };

/**
 * Decodes a join token, ignoring surrounding whitespace. Error messages never include the input, because it may contain
 * the secret.
 */
export function decodeJoinToken(text: string): TokenParseResult {
  const line = text.trim();
  if (line === '') return { kind: 'malformed', why: 'the file is empty' };
  if (!line.startsWith(prefix)) return { kind: 'malformed', why: `it does not begin with ${prefix}` };
  if (/\s/.test(line))
    return { kind: 'malformed', why: 'it contains whitespace and may have been split across two lines' };
  const [body, check, ...rest] = line.slice(prefix.length).split('.');
  if (body === undefined || check !== checksumOf(body) || rest.length > 0) {
    return { kind: 'malformed', why: 'it is truncated or altered' };
  }
  const parsed = joinTokenSchema.safeParse(jsonIn(body));
  if (!parsed.success)
    return { kind: 'malformed', why: 'a field is missing, or the token is from a different version' };
  return { kind: 'ok', token: parsed.data };
}

function jsonIn(body: string): unknown {
  try {
    return JSON.parse(Buffer.from(body, 'base64url').toString('utf8'));
  } catch {
    return undefined;
  }
}

// Computes the join token's checksum, which catches typos and is not a security measure. Without it, a typo would show
// up during enrolment as a misleading error about a mismatched CA or secret.
function checksumOf(body: string): string {
  return createHash('sha256').update(body).digest('hex').slice(0, 8);
}
