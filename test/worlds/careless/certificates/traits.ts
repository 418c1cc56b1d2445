/** The tables of ways in which CA hierarchies differ. */
import { X509Certificate } from 'node:crypto';
import type { CaSpec } from './openssl.js';

/** How the operator hands the hierarchy to the coordinator. */
export interface CaDeliveryOptions {
  /** The contents of the `cert` file, from the PEM certificates with the signing CA first. */
  encode(chain: readonly string[]): string | Buffer;
  /** The openssl command that writes the `key` file. */
  keyCommand: string;
  /** If set, a signer program replaces the key and grants these extended key usages. */
  signerUsages?: string | undefined;
}

/** `below` is the number of CAs below `ca`. */
type Trait = (draft: { ca: CaSpec; below: number; delivery: CaDeliveryOptions }) => unknown;

const spec =
  (values: Partial<CaSpec>): Trait =>
  ({ ca }) =>
    Object.assign(ca, values);
const extension =
  (values: CaSpec['extensions']): Trait =>
  ({ ca }) =>
    Object.assign(ca.extensions, values);
const delivered =
  (values: Partial<CaDeliveryOptions>): Trait =>
  ({ delivery }) =>
    Object.assign(delivery, values);
const keyFile = (keyCommand: string) => delivered({ keyCommand, signerUsages: undefined });
const encoded = (encode: CaDeliveryOptions['encode']) => delivered({ encode });
const subject =
  (edit: (text: string) => string, stringMask = 'utf8only'): Trait =>
  ({ ca }) =>
    Object.assign(ca, { subject: edit(ca.subject), stringMask });
const pathLength =
  (spare: number): Trait =>
  ({ ca, below }) =>
    Object.assign(ca.extensions, {
      basicConstraints: `critical,CA:true,pathlen:${Math.max(0, below + spare)}`,
    });

/** Common in companies. Any combination must be accepted. */
export const ordinaryCaTraits: Readonly<Record<string, Trait>> = {
  'RSA 2048': spec({ key: 'RSA:2048' }),
  'RSA 3072': spec({ key: 'RSA:3072' }),
  'P-384': spec({ key: 'EC:P-384' }),
  'SHA-384': spec({ digest: 'sha384' }),
  'SHA-512': spec({ digest: 'sha512' }),
  'valid for 3 years': spec({ days: [-30, 1065] }),
  'valid for 40 years': spec({ days: [-3650, 10_950] }),
  'exact pathlen': pathLength(0),
  'spare pathlen': pathLength(1),
  'both TLS usages': extension({ extendedKeyUsage: 'serverAuth,clientAuth' }),
  'digitalSignature usage': extension({ keyUsage: 'critical,digitalSignature,keyCertSign,cRLSign' }),
  'certificate policy': extension({ certificatePolicies: '1.3.6.1.4.1.32473.1' }),
  'CRL and OCSP URLs': extension({
    crlDistributionPoints: 'URI:http://pki.invalid/ca.crl',
    authorityInfoAccess: 'OCSP;URI:http://pki.invalid/ocsp',
  }),
  'private extension': extension({ '1.3.6.1.4.1.32473.2': 'ASN1:UTF8String:SubCA' }),
  'PrintableString subject': subject((text) => text, 'nombstr'),
  'domain components': subject((text) => `/DC=org/DC=example${text}/emailAddress=pki@example.org`),
  'non-ASCII subject': subject((text) => `/L=Zürich${text}`),
  CRLF: encoded((chain) => chain.join('').replaceAll('\n', '\r\n')),
  'text between certificates': encoded((chain) => chain.map((pem) => `Bag Attributes\n${pem}\n`).join('')),
  'no final newline': encoded((chain) => chain.join('').trimEnd()),
  'traditional key format': keyFile('pkey -in key.pem -traditional'),
  signer: delivered({ signerUsages: 'serverAuth,clientAuth' }),
};

/** Rare or broken. The coordinator may refuse them; if it accepts one, the real clients decide whether it was right. */
export const unusualCaTraits: Readonly<Record<string, Trait>> = {
  'RSA 1024': spec({ key: 'RSA:1024' }),
  'RSA-PSS key': spec({ key: 'RSA-PSS:2048' }),
  'RSA-PSS signature': spec({ key: 'RSA:2048', isPss: true }),
  'P-224': spec({ key: 'EC:P-224' }),
  'P-521': spec({ key: 'EC:P-521' }),
  secp256k1: spec({ key: 'EC:secp256k1' }),
  brainpool: spec({ key: 'EC:brainpoolP256r1' }),
  Ed25519: spec({ key: 'ED25519' }),
  Ed448: spec({ key: 'ED448' }),
  'SHA-1': spec({ digest: 'sha1' }),
  'SHA-224': spec({ digest: 'sha224' }),
  expired: spec({ days: [-400, -1] }),
  'not yet valid': spec({ days: [1, 3650] }),
  'expires tomorrow': spec({ days: [-400, 1] }),
  'expires in 20 days': spec({ days: [-400, 20] }),
  'no extensions': ({ ca }) => Object.assign(ca, { extensions: {} }),
  'short pathlen': pathLength(-1),
  'CA:false': extension({ basicConstraints: 'critical,CA:false' }),
  'non-critical basic constraints': extension({ basicConstraints: 'CA:true' }),
  'no key usage': extension({ keyUsage: undefined }),
  'no keyCertSign': extension({ keyUsage: 'critical,digitalSignature,cRLSign' }),
  'no cRLSign': extension({ keyUsage: 'critical,keyCertSign' }),
  'serverAuth only': extension({ extendedKeyUsage: 'serverAuth' }),
  'clientAuth only': extension({ extendedKeyUsage: 'clientAuth' }),
  anyExtendedKeyUsage: extension({ extendedKeyUsage: 'anyExtendedKeyUsage' }),
  'no key identifiers': extension({ subjectKeyIdentifier: 'none', authorityKeyIdentifier: 'none' }),
  'custom key identifier': extension({ subjectKeyIdentifier: '01:02:03:04' }),
  'issuer and serial as identifier': extension({ authorityKeyIdentifier: 'keyid,issuer:always' }),
  'DNS constraint': extension({ nameConstraints: 'critical,permitted;DNS:example.org' }),
  'IP constraint': extension({ nameConstraints: 'critical,permitted;IP:127.9.0.0/255.255.0.0' }),
  'directory constraint': extension({ nameConstraints: 'permitted;dirName:directory' }),
  'unrelated constraint': extension({ nameConstraints: 'critical,excluded;DNS:example.net' }),
  'explicit policy required': extension({ policyConstraints: 'critical,requireExplicitPolicy:0' }),
  'unknown critical extension': extension({ '1.3.6.1.4.1.32473.3': 'critical,ASN1:NULL' }),
  'no common name': subject((text) => text.replace('/CN=', '/OU=')),
  'BMPString subject': subject((text) => text, 'MASK:0x800'),
  DER: encoded((chain) => Buffer.concat(chain.map((pem) => new X509Certificate(pem).raw))),
  'byte order mark': encoded((chain) => `\ufeff${chain.join('')}`),
  'UTF-16': encoded((chain) => Buffer.from(`\ufeff${chain.join('')}`, 'utf16le')),
  'root first': encoded((chain) => chain.toReversed().join('')),
  'duplicate certificate': encoded((chain) => [chain[0], ...chain].join('')),
  'missing certificate': ({ below, delivery }) =>
    Object.assign(delivery, { encode: (chain: string[]) => chain.toSpliced(below, 1).join('') }),
  'signer without its certificate': delivered({
    signerUsages: 'serverAuth,clientAuth',
    encode: (chain) => chain.at(-1)!,
  }),
  'serverAuth-only signer': delivered({ signerUsages: 'serverAuth' }),
  'DER key': keyFile('pkey -in key.pem -outform DER'),
  'encrypted key': keyFile('pkey -in key.pem -aes256 -passout pass:secret'),
  'wrong key': keyFile('ecparam -genkey -name prime256v1'),
};
