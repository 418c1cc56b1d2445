/**
 * Converts IP addresses between text and the 4- or 16-byte form used in certificates. Rejects addresses with a port, an
 * IPv6 zone ID or leading zeros.
 *
 * ipaddr.js 2.5 would put wrong addresses into certificates: it reads `::1.2.3.4` as 1.2.3.4, and accepts `::ffff:010.2.3.4`.
 */
import * as z from 'zod';

/** Parses an IP address, or returns undefined if it is invalid. As in Go, an IPv4-mapped IPv6 address yields 4 bytes. */
export function parseIp(text: string): Uint8Array | undefined {
  if (!text.includes(':')) return parseIpv4(text);
  const bytes = parseIpv6(text);
  if (bytes === undefined) return undefined;
  const mapped = bytes.slice(0, 10).every((byte) => byte === 0) && bytes[10] === 0xff && bytes[11] === 0xff;
  return mapped ? bytes.slice(12) : bytes;
}

/** Formats an IPv4 address in dotted decimal, or an IPv6 address in RFC 5952 canonical form. */
export function formatIp(bytes: Uint8Array): string {
  if (bytes.length === 4) return bytes.join('.');
  return canonicalIpv6(bytes.toHex().match(/.{4}/g)!.join(':'))!;
}

/**
 * Whether the text was probably meant as an IP address: it contains a colon or brackets, or its last label is numeric.
 * No RFC 1123 host name looks like that. This check keeps a typo such as `999.1.1.1` from ending up in a certificate as
 * a DNS name.
 */
export function looksLikeIp(text: string): boolean {
  const lastLabel = text.replace(/\.$/, '').split('.').at(-1) ?? '';
  return /[:[\]]/.test(text) || /^(?:\d+|0[xX][0-9a-fA-F]*)$/.test(lastLabel);
}

function parseIpv4(text: string): Uint8Array | undefined {
  return z.regexes.ipv4.test(text) ? Uint8Array.from(text.split('.'), Number) : undefined;
}

function parseIpv6(text: string): Uint8Array | undefined {
  const halves = canonicalIpv6(text)?.split('::');
  if (halves === undefined) return undefined;
  const [head = '', tail = ''] = halves.map((half) =>
    half
      .split(':')
      .map((group) => group.padStart(4, '0'))
      .join(''),
  );
  return Uint8Array.fromHex(head.padEnd(32 - tail.length, '0') + tail);
}

/** Normalizes an IPv6 address to its RFC 5952 form using the URL parser. Returns undefined if it is invalid. */
function canonicalIpv6(text: string): string | undefined {
  return /^[0-9a-f:.]+$/i.test(text) ? URL.parse(`http://[${text}]`)?.hostname.slice(1, -1) : undefined;
}
