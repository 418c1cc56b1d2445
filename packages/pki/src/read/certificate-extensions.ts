/**
 * Parses certificate extensions from DER: SANs by type, usages, constraints and key identifiers. SANs are read from the
 * raw bytes because node:crypto returns them as a comma-separated string, and a name can itself contain a comma.
 */
import {
  DerError,
  derTags,
  expectTag,
  oidText,
  readSingleTlv,
  type Tlv,
  tlvChildren,
} from '../encoding/der-read.js';
import { formatIp } from '../encoding/ip-address.js';
import { constraintOids, extensionOids, generalNameTags } from '../encoding/oids.js';
import type { SubjectAltNames } from '../fields/hosts.js';
import type { X509Usages } from '../fields/usages.js';

export interface CertificateExtensions {
  readonly altNames: SubjectAltNames;
  readonly usages: X509Usages;
  readonly pathLength: number | undefined;
  readonly subjectKeyId: Buffer | undefined;
  /** The DER-encoded subject. A CA copies these bytes into the issuer field of each certificate that it signs. */
  readonly subjectName: Buffer;
  readonly issuerName: Buffer;
  readonly publicKeyInfo: Buffer;
  readonly signatureAlgorithm: Tlv;
  /** All extensions in undecoded form, keyed by OID. */
  readonly all: ReadonlyMap<string, X509Extension>;
  /** Unrecognized critical extensions. A certificate with such an extension must not be trusted (RFC 5280, 4.2). */
  readonly unknownCritical: readonly string[];
}

/** Reads the extensions of a DER certificate that node:crypto has already parsed. Throws DerError if they are malformed. */
export function readExtensions(der: Buffer): CertificateExtensions {
  const certificate = tlvChildren(readSingleTlv(der, derTags.sequence));
  const fields = tlvChildren(expectTag(certificate[0], derTags.sequence));
  // Version 1 certificates omit the version field, so their other fields come one position earlier.
  const shift = fields[0]?.tag === derTags.explicit0 ? 0 : -1;
  const list = fields.find((field) => field.tag === derTags.explicit3);
  const extensions = list === undefined ? [] : readList(list);
  const extensionValue = (oid: string) => extensions.find((extension) => extension.oid === oid)?.value;
  return {
    altNames: readAltNames(extensionValue(extensionOids.subjectAltName)),
    usages: {
      keyUsageBits: readNamedBits(extensionValue(extensionOids.keyUsage)),
      extended: readOids(extensionValue(extensionOids.extendedKeyUsage)),
    },
    pathLength: readPathLength(extensionValue(extensionOids.basicConstraints)),
    subjectKeyId: readKeyId(extensionValue(extensionOids.subjectKeyIdentifier)),
    subjectName: expectTag(fields[5 + shift], derTags.sequence).der,
    issuerName: expectTag(fields[3 + shift], derTags.sequence).der,
    publicKeyInfo: expectTag(fields[6 + shift], derTags.sequence).der,
    all: new Map(extensions.map((extension) => [extension.oid, extension])),
    signatureAlgorithm: expectTag(certificate[1], derTags.sequence),
    unknownCritical: extensions
      .filter(({ critical, oid }) => critical && !understood.has(oid))
      .map(({ oid }) => oid),
  };
}

const understood = new Set<string>([...Object.values(extensionOids), ...Object.values(constraintOids)]);

export interface X509Extension {
  readonly oid: string;
  readonly critical: boolean;
  readonly value: Buffer;
}

function readList(list: Tlv): X509Extension[] {
  const extensions = tlvChildren(readSingleTlv(list.content, derTags.sequence)).map((tlv): X509Extension => {
    const parts = tlvChildren(expectTag(tlv, derTags.sequence));
    const critical = parts[1]?.tag === derTags.boolean && parts[1].content[0] !== 0;
    return { oid: oidText(parts[0]), critical, value: expectTag(parts.at(-1), derTags.octetString).content };
  });
  const oids = new Set(extensions.map(({ oid }) => oid));
  if (oids.size !== extensions.length) throw new DerError('duplicate extension');
  return extensions;
}

function readAltNames(value: Buffer | undefined): SubjectAltNames {
  const names = value === undefined ? [] : tlvChildren(readSingleTlv(value, derTags.sequence));
  const contentsOf = (tag: number) =>
    names.filter((name) => name.tag === (0x80 | tag)).map((name) => name.content);
  return {
    dns: contentsOf(generalNameTags.dns).map(asciiText),
    emails: contentsOf(generalNameTags.email).map(asciiText),
    ips: contentsOf(generalNameTags.ip).map((bytes) => {
      if (bytes.length !== 4 && bytes.length !== 16)
        throw new DerError('an IP address is neither 4 nor 16 bytes long');
      return formatIp(bytes);
    }),
    uris: contentsOf(generalNameTags.uri).map(asciiText),
  };
}

/** Decodes a SAN. Throws unless it is printable ASCII, because NUL bytes and line breaks could be used to spoof names. */
function asciiText(bytes: Buffer): string {
  if (bytes.some((byte) => byte < 0x20 || byte > 0x7e)) {
    throw new DerError('a subject alternative name contains a byte that is not printable ASCII');
  }
  return bytes.toString('ascii');
}

function readNamedBits(value: Buffer | undefined): number[] {
  if (value === undefined) return [];
  const { content } = readSingleTlv(value, derTags.bitString);
  const unusedBits = content[0];
  if (unusedBits === undefined || unusedBits > 7) throw new DerError('a bit string has invalid padding');
  const bytes = content.subarray(1);
  return Array.from({ length: bytes.length * 8 - unusedBits }, (_, bit) => bit).filter(
    (bit) => bytes[bit >> 3]! & (0x80 >> (bit & 7)),
  );
}

function readOids(value: Buffer | undefined): string[] {
  return value === undefined ? [] : tlvChildren(readSingleTlv(value, derTags.sequence)).map(oidText);
}

function readPathLength(value: Buffer | undefined): number | undefined {
  if (value === undefined) return undefined;
  const length = tlvChildren(readSingleTlv(value, derTags.sequence)).find(
    (part) => part.tag === derTags.integer,
  );
  if (length === undefined) return undefined;
  const first = length.content[0];
  if (first === undefined || first >= 0x80) throw new DerError('the path length is empty or negative');
  return Number(`0x${length.content.toString('hex')}`);
}

function readKeyId(value: Buffer | undefined): Buffer | undefined {
  return value === undefined ? undefined : readSingleTlv(value, derTags.octetString).content;
}

/**
 * Formats a nameConstraints extension (RFC 5280, 4.2.1.10) for display. Enforcement is left to the TLS libraries.
 *
 * `isKnownToGo` is true if the constraints use only the name types that Go supports: DNS names, IP addresses, email
 * addresses and URIs. Throws DerError if the extension is malformed.
 */
export function describeNameConstraints(value: Buffer): { text: string; isKnownToGo: boolean } {
  const groups = tlvChildren(readSingleTlv(value, derTags.sequence)).map((group) => ({
    kind: group.tag === derTags.explicit0 ? 'permitted' : 'excluded',
    names: tlvChildren(group).flatMap((subtree) => tlvChildren(subtree).slice(0, 1)),
  }));
  return {
    text: groups.map(({ kind, names }) => `${kind}: ${names.map(nameText).join(', ')}`).join('; '),
    isKnownToGo: groups.every(({ names }) => names.every((name) => typeOf(name) !== undefined)),
  };
}

const directoryNameTag = 0xa4;

function typeOf({ tag }: Tlv): string | undefined {
  return Object.entries(generalNameTags).find(([, number]) => tag === (0x80 | number))?.[0];
}

function nameText(name: Tlv): string {
  const type = typeOf(name);
  if (type === undefined) return name.tag === directoryNameTag ? 'a directory name' : 'another name type';
  const { content } = name;
  if (type !== 'ip') return `${type.toUpperCase()}:${content.toString('latin1').replaceAll(/[^ -~]/g, '?')}`;
  const size = content.length / 2;
  if (size !== 4 && size !== 16) throw new DerError('an IP range is neither 8 nor 32 bytes long');
  const prefix = BigInt(`0x${content.toString('hex', size)}`)
    .toString(2)
    .replaceAll('0', '').length;
  return `IP:${formatIp(content.subarray(0, size))}/${prefix}`;
}
