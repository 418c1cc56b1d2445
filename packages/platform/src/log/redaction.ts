/**
 * Redacts secrets from log entries: sensitive fields at any depth, and PEM private keys anywhere in the text. This is
 * only a safety net; callers must still avoid logging secrets.
 */

const redacted = '[redacted]';

const depthMax = 8;
const entriesMax = 200;

/**
 * Names of the log fields to redact, lowercased and without `_` or `-`. A field named `key` is redacted because it may
 * hold a private key or application data.
 */
const secretNames = new Set([
  'key',
  'secret',
  'token',
  'password',
  'passphrase',
  'privatekey',
  'authorization',
  'pem',
]);
const secretSuffixes = /(secret|token|password|passphrase|privatekey|keypem|privatepem)$/;

/** Matches a PEM private key, even if it is truncated or its newlines are JSON-escaped (`\n`). */
const privateKeyBlock =
  /-----BEGIN [A-Z0-9 ]*PRIVATE KEY-----(?:\\+[nr]|[\sA-Za-z0-9+/=:,]|-(?!-))*(?:-----END [A-Z0-9 ]*PRIVATE KEY-----)?/g;

/** Redacts PEM private keys. */
export function redactText(text: string): string {
  return text.includes('PRIVATE KEY') ? text.replace(privateKeyBlock, redacted) : text;
}

export interface ErrorSerializer {
  serializeError(error: Error): unknown;
}

/** Returns a redacted copy of the fields. Errors become plain objects, and byte arrays are replaced by their length. */
export function redactObject(fields: object, errors: ErrorSerializer): Record<string, unknown> {
  return redactEntries(fields, errors, 0);
}

function redactEntries(value: object, errors: ErrorSerializer, depth: number): Record<string, unknown> {
  const copy: Record<string, unknown> = {};
  for (const [name, inner] of Object.entries(value).slice(0, entriesMax)) {
    copy[name] =
      isSecret(name) && inner !== undefined && inner !== null
        ? redacted
        : redactValue(inner, errors, depth + 1);
  }
  return copy;
}

function redactValue(value: unknown, errors: ErrorSerializer, depth: number): unknown {
  if (typeof value === 'bigint') {
    return value.toString();
  }
  if (typeof value !== 'object' || value === null) {
    return value;
  }
  if (depth > depthMax) {
    return '[max depth exceeded]';
  }
  if (value instanceof Uint8Array) {
    return `[${value.byteLength} bytes]`;
  }
  if (value instanceof Error) {
    return redactEntries(errors.serializeError(value) as object, errors, depth);
  }
  if (Array.isArray(value)) {
    return value.slice(0, entriesMax).map((inner) => redactValue(inner, errors, depth + 1));
  }
  const { toJSON } = value as { toJSON?: unknown };
  if (typeof toJSON === 'function') {
    return redactValue(toJSON.call(value), errors, depth + 1);
  }
  return redactEntries(value, errors, depth);
}

function isSecret(name: string): boolean {
  const plain = name.toLowerCase().replace(/[_-]/g, '');
  return secretNames.has(plain) || secretSuffixes.test(plain);
}

/**
 * Matches the request contents in an etcd log line. The match extends to the end of the line, because a key or password
 * may contain any character, including quotes.
 */
const request = /\b(?:(?:key|range_end|value|(?:hashed_)?password):\s*|(?:username|name|user):)\\*["'].*$/gm;
/** The same for the trace of a slow request, whose keys are not quoted. In a transaction, they follow another field. */
const tracedRequest = /(?:\{|; )(?:key|range_begin|range_end):.*$/gm;
/** The same for the fields of a JSON log line. The quotes are escaped if one of our messages contains the line. */
const requestField =
  /\\{0,7}"(?:user[-_ ]?name\\*":|(?:user|common-name|token|keys?|value|range-end|request[- ](?:key|path|uri)|V2request)\\*":(?!"\[redacted)\[?\\*").*$/gm;
/** The plain-text auth messages of etcd 3.3 and 3.4, up to the user name, token or key. The journal omits their prefix. */
const authMessage =
  /\b((?:new|deleted a|of a|password for|access for|request to|permission of|to check|created|updated|deleted|authenticated|auth:) user:?|role \S+ (?:to|from|for) user|user(?= .* is already granted role )|invalid user name|(?:deleting|invalid auth|jwt) token:?|(?:revoked|permission of) key|found common name|authorized(?= .*, token is )) .*$/gm;

/**
 * Sanitizes log text for a bug report by removing private keys and the contents of etcd requests. etcd logs the contents
 * of slow requests, which can reveal application data. This includes the keys of slow reads, which etcd 3.3 logs as
 * `read-only range request "key:..."`.
 */
export function redactForSharing(text: string): string {
  return redactText(text)
    .replace(request, '[request removed]')
    .replace(tracedRequest, '[request removed]')
    .replace(requestField, '[request removed]')
    .replace(authMessage, '$1 [request removed]');
}
