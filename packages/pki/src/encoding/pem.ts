/** Encodes and decodes individual PEM blocks. Checks the label but does not interpret the contents. */
import { PkiError, type PkiErrorCode } from '../pki-error.js';

/** Maximum size of a CSR, checked before parsing. An RSA 4096 CSR with a dozen names is under 3 KiB. */
export const csrBytesMax = 16 * 1024;
/** Maximum size of PEM certificate input. Even an RSA 4096 certificate with a hundred names is under 8 KiB. */
export const certificateBytesMax = 64 * 1024;

export function encodePem(label: string, der: Uint8Array): string {
  const base64 = Buffer.from(der).toString('base64');
  const lines = base64.match(/.{1,64}/g) ?? [];
  return `-----BEGIN ${label}-----\n${lines.join('\n')}\n-----END ${label}-----\n`;
}

/** Converts a DER certificate, such as one from a TLS handshake, to PEM. */
export function certificatePem(der: Uint8Array): string {
  return encodePem('CERTIFICATE', der);
}

/** Splits text into PEM blocks, dropping anything before the first block. */
export function pemBlocks(text: string): string[] {
  return text.split(/(?=-----BEGIN )/).filter((part) => part.startsWith('-----BEGIN '));
}

/** Requirements for the input to `decodePem`. */
export interface PemExpectation {
  /** Identifies the input in error messages, e.g. "the CSR" or "the CA certificate". */
  readonly what: string;
  readonly labels: readonly string[];
  readonly bytesMax: number;
  readonly code: PkiErrorCode;
}

/**
 * Decodes the PEM block in `text`, ignoring any surrounding output from tools such as cfssl or openssl. There must be
 * exactly one block, and it must have an expected label and valid base64. Otherwise, throws a PkiError with
 * `expected.code`.
 */
export function decodePem(text: string, expected: PemExpectation): Buffer {
  const fail = (message: string): never => {
    throw new PkiError(expected.code, `${expected.what} ${message}`);
  };
  const bytes = Buffer.byteLength(text);
  if (bytes > expected.bytesMax) fail(`is ${bytes} bytes long; the limit is ${expected.bytesMax}`);
  const begins = [...text.matchAll(/-----BEGIN ([A-Z0-9 ]+)-----/g)];
  const label = begins[0]?.[1];
  if (label === undefined) return fail('is not PEM: it has no "-----BEGIN ...-----" line');
  if (begins.length > 1) fail(`contains ${begins.length} PEM blocks; exactly one is expected`);
  if (!expected.labels.includes(label)) {
    fail(`has the PEM label "${label}"; expected "${expected.labels.join('" or "')}"`);
  }
  const start = (begins[0]?.index ?? 0) + `-----BEGIN ${label}-----`.length;
  const end = text.indexOf(`-----END ${label}-----`, start);
  if (end < 0) fail(`is truncated: it has no "-----END ${label}-----" line`);
  const base64 = text.slice(start, end).replaceAll(/[\r\n\t ]/g, '');
  if (base64 === '' || base64.length % 4 !== 0 || !/^[A-Za-z0-9+/]+={0,2}$/.test(base64)) {
    fail('is damaged: the text between BEGIN and END is not base64');
  }
  return Buffer.from(base64, 'base64');
}
