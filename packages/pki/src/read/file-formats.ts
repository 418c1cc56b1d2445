/** Converts third-party certificate and key files to the plain PEM that the rest of this package expects. */
import crypto from 'node:crypto';
import { DerError, derTags, expectTag, readAllTlvs, type Tlv, tlvChildren } from '../encoding/der-read.js';
import { certificatePem, pemBlocks } from '../encoding/pem.js';
import { pkcs8Pem, requireSigningKey } from '../fields/key.js';
import { PkiError, type PkiErrorCode } from '../pki-error.js';
import { parseCertificate } from './read-certificate.js';

/**
 * Extracts the certificates from a PEM, DER, base64 or PKCS#7 file and returns them as PEM, without duplicates. Ignores
 * PEM blocks that do not contain certificates. `what` names the file in error messages. Throws PkiError
 * `badCertificate` if a certificate is malformed or none is found.
 */
export function decodeCertificateFile(bytes: Uint8Array, what: string): string[] {
  const blocks = readBlocks(bytes, what, 'badCertificate');
  const certificateBlocks = blocks.filter(({ label }) => /CERTIFICATE$|^PKCS7$|^CMS$/.test(label));
  try {
    const found = certificateBlocks.flatMap(({ label, der }) =>
      // Keep only the first element of a TRUSTED CERTIFICATE block, because the rest is OpenSSL's trust settings.
      readAllTlvs(der)
        .slice(0, label === 'TRUSTED CERTIFICATE' ? 1 : undefined)
        .flatMap((value) => certificatesIn(value, what)),
    );
    if (found.length > 0) return [...new Set(found)];
  } catch (cause) {
    if (!(cause instanceof DerError)) throw cause;
    throw new PkiError('badCertificate', `${what} is damaged: ${cause.message}`, { cause });
  }
  throw new PkiError('badCertificate', `${what} ${lacks('certificate', blocks)}`);
}

/**
 * Extracts the private key from a PEM, DER or base64 file and returns it as PKCS#8 PEM. Throws PkiError `badKey` on
 * failure. The error message never includes the file's contents.
 */
export function decodeKeyFile(bytes: Uint8Array, what: string): string {
  const bad = (why: string) => new PkiError('badKey', `${what} ${why}`);
  const blocks = readBlocks(bytes, what, 'badKey');
  const [block, ...others] = blocks.filter(({ label }) => label.endsWith('PRIVATE KEY'));
  if (block === undefined) throw bad(lacks('private key', blocks));
  if (others.length > 0) throw bad(`contains ${others.length + 1} private keys; exactly one is expected`);
  if (block.label === encryptedKey)
    throw bad('is encrypted with a passphrase; decrypt it with: openssl pkey -in FILE -out key.pem');
  if (block.label === 'OPENSSH PRIVATE KEY')
    throw bad('is an OpenSSH key; PKCS#8, PKCS#1 or SEC1 is expected');
  const key = parseKey(block.der);
  if (key === undefined) throw bad(`is damaged or unsupported: its ${block.label} cannot be parsed`);
  return pkcs8Pem(requireSigningKey(key, what));
}

interface Block {
  readonly label: string;
  readonly der: Buffer;
}

const encryptedKey = 'ENCRYPTED PRIVATE KEY';
const base64Pattern = /^[A-Za-z0-9+/]+={0,2}$/;

function readBlocks(input: Uint8Array, what: string, code: PkiErrorCode): Block[] {
  const bad = (why: string) => new PkiError(code, `${what} ${why}`);
  const bytes = Buffer.from(input);
  // PEM is ASCII, so all other bytes are dropped. A bundle can mix encodings, because `cat` joins files as they are: of a
  // UTF-16 certificate followed by a UTF-8 one, a text decoder finds 1 of 2 and reports no error.
  const text = Buffer.from(bytes.filter((byte) => byte > 0 && byte < 0x80)).toString('ascii');
  if (text.trim() === '') throw bad('is empty');
  const blocks = pemBlocks(text).map((block): Block => {
    const [, label, body] = /^-----BEGIN ([A-Z0-9 #]{1,40})-----(.*?)-----END \1-----/s.exec(block) ?? [];
    if (label === undefined || body === undefined) throw bad('is truncated: a PEM block has no END line');
    if (body.includes('4,ENCRYPTED')) return { label: encryptedKey, der: Buffer.alloc(0) };
    const der = fromBase64(body);
    if (der === undefined) throw bad(`is damaged: its ${label} block is not base64`);
    return { label, der };
  });
  if (blocks.length > 0) return blocks;
  const der = fromBase64(text) ?? bytes;
  const label = binaryLabel(der);
  return label === undefined ? [] : [{ label, der }];
}

/**
 * Decodes base64, or returns undefined for invalid input. Ignores the literal `\n` and `\r` escapes found in text
 * copied from cfssl or Vault JSON output.
 */
function fromBase64(text: string): Buffer | undefined {
  const compact = text.replaceAll(/\s|\\[rn]/g, '');
  return base64Pattern.test(compact) ? Buffer.from(compact, 'base64') : undefined;
}

/**
 * Identifies a binary file's format. Only the first few bytes are checked, so this also works for truncated or
 * BER-encoded files.
 */
function binaryLabel(der: Buffer): string | undefined {
  const sequence = '30(?:[0-7].|80|81..|82....|83......)';
  const signatures = [
    ['JKS', 'feedfeed|cececece'],
    ['PKCS12', `${sequence}020103`],
    ['PRIVATE KEY', `${sequence}02010[01]`],
    ['PKCS7', `${sequence}06`],
    [encryptedKey, `${sequence}${sequence}06..2a864886f70d01(?:05|0c)`],
    ['PUBLIC KEY', `${sequence}${sequence}06`],
    ['CERTIFICATE REQUEST', `${sequence}${sequence}020100${sequence}31`],
    ['CERTIFICATE', `${sequence}${sequence}`],
  ] as const;
  const head = der.toString('hex', 0, 32);
  return signatures.find(([, pattern]) => new RegExp(`^(?:${pattern})`).test(head))?.[0];
}

function lacks(certificateBlocks: 'certificate' | 'private key', blocks: readonly Block[]): string {
  const labels = [...new Set(blocks.map(({ label }) => label))];
  const options =
    certificateBlocks === 'certificate' ? '-nokeys -out chain.pem' : '-nocerts -nodes -out key.pem';
  if (labels.includes('PKCS12'))
    return `is a PKCS#12 archive; extract the ${certificateBlocks} with: openssl pkcs12 -in FILE ${options}`;
  if (labels.includes('JKS')) return `is a Java keystore; export the ${certificateBlocks} as PEM`;
  return labels.length === 0
    ? `contains no ${certificateBlocks}: it is neither PEM nor DER`
    : `contains no ${certificateBlocks}, only: ${labels.join(', ')}`;
}

/**
 * Extracts the certificates from `value`, which is either a single certificate or a PKCS#7 bundle. The format is
 * detected from the content, because Active Directory Certificate Services labels PKCS#7 PEM blocks as CERTIFICATE.
 */
function certificatesIn(value: Tlv, what: string): string[] {
  const [type, content] = tlvChildren(value);
  const all = (type?.tag === derTags.oid ? pkcs7Certificates(content) : [value]).map(
    ({ der }) => parseCertificate(certificatePem(der), what).x509,
  );
  // Certificates in a PKCS#7 bundle are unordered, so put the leaf ahead of its issuers.
  const rank = (one: crypto.X509Certificate) =>
    Number(all.some((other) => other !== one && other.issuer === one.subject));
  return [...all].sort((a, b) => rank(a) - rank(b)).map(({ raw }) => certificatePem(raw));
}

function pkcs7Certificates(content: Tlv | undefined): Tlv[] {
  const [signedData] = tlvChildren(expectTag(content, derTags.explicit0));
  const list = tlvChildren(expectTag(signedData, derTags.sequence)).find(
    ({ tag }) => tag === derTags.explicit0,
  );
  return list === undefined ? [] : tlvChildren(list);
}

function parseKey(der: Buffer): crypto.KeyObject | undefined {
  for (const type of ['pkcs8', 'pkcs1', 'sec1'] as const) {
    try {
      return crypto.createPrivateKey({ key: der, format: 'der', type });
    } catch {
      // Try the next encoding.
    }
  }
  return undefined;
}
