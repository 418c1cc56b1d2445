/**
 * Converts cfssl's `hosts` list to subject alternative names. The list can mix DNS names, IP addresses and email
 * addresses. URIs are passed separately because cfssl 1.2 does not support them in `hosts`.
 */
import { formatIp, looksLikeIp, parseIp } from '../encoding/ip-address.js';
import { type PkiProblem, throwIfProblems } from '../pki-error.js';

/** Subject alternative names grouped by type, in input order. IP addresses are in canonical form. */
export interface SubjectAltNames {
  readonly dns: readonly string[];
  readonly emails: readonly string[];
  readonly ips: readonly string[];
  readonly uris: readonly string[];
}

/** A parsed `hosts` entry. */
export type SanHost =
  | { readonly kind: 'dns'; readonly name: string }
  | { readonly kind: 'email'; readonly name: string }
  | { readonly kind: 'ip'; readonly name: string }
  | { readonly kind: 'bad'; readonly message: string };

const nameCharactersMax = 253;
const uriCharactersMax = 1024;

/**
 * Groups hosts and URIs by SAN type and removes duplicates. Throws PkiError `badHost` or `badUri`, listing every
 * invalid entry with its index.
 */
export function toSubjectAltNames(hosts: readonly string[], uris: readonly string[]): SubjectAltNames {
  throwIfProblems('badHost', 'bad hosts', hostProblems(hosts));
  throwIfProblems('badUri', 'bad URIs', uriProblems(uris));
  const sorted = hosts.map(parseSanHost);
  const namesOf = (kind: SanHost['kind']) =>
    unique(sorted.flatMap((host) => (host.kind === kind && host.kind !== 'bad' ? [host.name] : [])));
  return { dns: namesOf('dns'), emails: namesOf('email'), ips: namesOf('ip'), uris: unique(uris) };
}

/** Returns a validation error for each invalid host. Each error includes a field path such as `hosts[2]`. */
export function hostProblems(hosts: readonly string[]): PkiProblem[] {
  return hosts.flatMap((text, index) => {
    const host = parseSanHost(text);
    return host.kind === 'bad' ? [{ path: `hosts[${index}]`, message: host.message }] : [];
  });
}

/** Classifies a `hosts` entry. A malformed IP address is rejected, never treated as a DNS name. */
export function parseSanHost(text: string): SanHost {
  const bad = (message: string): SanHost => ({
    kind: 'bad',
    message: `${JSON.stringify(text.slice(0, 80))} ${message}`,
  });
  const ip = parseIp(text);
  if (ip !== undefined) return { kind: 'ip', name: formatIp(ip) };
  if (text === '') return bad('is empty');
  if (/[^\x21-\x7e]/.test(text)) {
    return bad('contains a space or a non-ASCII character; use the xn-- form for internationalized names');
  }
  if (text.includes('/')) return bad('is a URL or a network; specify a host name or IP address');
  if (/^[^@]+@[^@]+$/.test(text)) return readEmail(text) ?? bad('is not a valid email address');
  if (looksLikeIp(text)) {
    return /^[^:]+:\d+$/.test(text) || text.includes(']')
      ? bad('contains brackets or a port; specify only the name or address')
      : bad('is not a valid IP address');
  }
  if (text.length > nameCharactersMax) return bad(`is longer than ${nameCharactersMax} characters`);
  return isDnsName(text) ? { kind: 'dns', name: text } : bad('is neither a DNS name nor an IP address');
}

/**
 * Whether the text is a valid DNS name. Underscores are allowed, as in Go. A wildcard (`*`) must be the entire first
 * label.
 */
function isDnsName(text: string): boolean {
  const label = '[A-Za-z0-9_](?:[A-Za-z0-9_-]{0,61}[A-Za-z0-9_])?';
  return new RegExp(`^(?:\\*\\.)?${label}(?:\\.${label})*$`).test(text);
}

function readEmail(text: string): SanHost | undefined {
  const [local = '', domain = ''] = text.split('@');
  const good = /^[A-Za-z0-9!#$%&'*+=?^_`{|}~-]+(?:\.[A-Za-z0-9!#$%&'*+=?^_`{|}~-]+)*$/.test(local);
  return good && local.length <= 64 && isDnsName(domain) && !looksLikeIp(domain) && !domain.startsWith('*')
    ? { kind: 'email', name: text }
    : undefined;
}

function uriProblems(uris: readonly string[]): PkiProblem[] {
  return uris.flatMap((uri, index) => {
    const good = /^[A-Za-z][A-Za-z0-9+.-]*:[\x21-\x7e]+$/.test(uri) && URL.canParse(uri);
    const path = `uris[${index}]`;
    if (!good)
      return [
        { path, message: `${JSON.stringify(uri.slice(0, 80))} is not an absolute URI in printable ASCII` },
      ];
    return uri.length > uriCharactersMax
      ? [{ path, message: `is longer than ${uriCharactersMax} characters` }]
      : [];
  });
}

function unique(values: readonly string[]): string[] {
  return [...new Set(values)];
}
