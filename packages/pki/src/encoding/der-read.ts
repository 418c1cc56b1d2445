/**
 * A strict DER parser for fields that node:crypto does not expose. Trust decisions are left to node:crypto.
 *
 * The parser rejects multi-byte tags, trailing bytes, and indefinite or non-minimal lengths. It returns slices of the
 * input so that signatures can be verified against the original bytes.
 */

/** A tag-length-value element. `der` is the full encoding and `content` is the value; both are views into the input. */
export interface Tlv {
  readonly tag: number;
  readonly der: Buffer;
  readonly content: Buffer;
}

/**
 * The DER tags used by this package. Each value is the full tag byte, including the class bits and the "constructed"
 * bit.
 */
export const derTags = {
  boolean: 0x01,
  integer: 0x02,
  bitString: 0x03,
  octetString: 0x04,
  oid: 0x06,
  printableString: 0x13,
  utcTime: 0x17,
  generalizedTime: 0x18,
  sequence: 0x30,
  set: 0x31,
  explicit0: 0xa0,
  explicit3: 0xa3,
} as const;

/** Thrown if the input is not valid DER or has an unexpected structure. Callers convert it to a PkiError. */
export class DerError extends Error {}

/** Parses `bytes` as exactly one element with the given tag. */
export function readSingleTlv(bytes: Buffer, tag: number): Tlv {
  const tlv = readAt(bytes, 0);
  if (tlv.der.length !== bytes.length) throw new DerError('unexpected trailing bytes');
  return expectTag(tlv, tag);
}

/** Parses the children of a constructed element. */
export function tlvChildren(parent: Tlv): Tlv[] {
  return readAllTlvs(parent.content);
}

/** Parses a series of consecutive elements. */
export function readAllTlvs(bytes: Buffer): Tlv[] {
  const found: Tlv[] = [];
  for (let offset = 0; offset < bytes.length;) {
    const child = readAt(bytes, offset);
    found.push(child);
    offset += child.der.length;
  }
  return found;
}

export function expectTag(tlv: Tlv | undefined, tag: number): Tlv {
  if (tlv === undefined) throw new DerError(`missing element with tag 0x${tag.toString(16)}`);
  if (tlv.tag !== tag)
    throw new DerError(`expected tag 0x${tag.toString(16)}, found 0x${tlv.tag.toString(16)}`);
  return tlv;
}

/** Formats an OID in dotted notation. */
export function oidText(tlv: Tlv | undefined): string {
  const { content } = expectTag(tlv, derTags.oid);
  const arcs: number[] = [];
  let value = 0;
  for (const [index, byte] of content.entries()) {
    if (value > 2 ** 45) throw new DerError('an OID component is too large');
    if (value === 0 && byte === 0x80) throw new DerError('an OID is not minimally encoded');
    value = value * 128 + (byte & 0x7f);
    if (byte & 0x80) {
      if (index === content.length - 1) throw new DerError('an OID is truncated');
      continue;
    }
    arcs.push(value);
    value = 0;
  }
  const first = arcs.shift();
  if (first === undefined) throw new DerError('an OID is empty');
  const root = Math.min(Math.floor(first / 40), 2);
  return [root, first - root * 40, ...arcs].join('.');
}

/** Returns the contents of a bit string, which must have no unused bits. */
export function wholeBitString(tlv: Tlv | undefined): Buffer {
  const { content } = expectTag(tlv, derTags.bitString);
  if (content[0] !== 0) throw new DerError('a bit string has unexpected unused bits');
  return content.subarray(1);
}

function readAt(bytes: Buffer, offset: number): Tlv {
  const tag = bytes[offset];
  const first = bytes[offset + 1];
  if (tag === undefined || first === undefined) throw new DerError('unexpected end of data');
  if ((tag & 0x1f) === 0x1f) throw new DerError('tag numbers above 30 are not supported');
  let length = first;
  let start = offset + 2;
  if (first >= 0x80) {
    const count = first & 0x7f;
    if (count === 0 || count > 3) throw new DerError('a DER length field is indefinite or too large');
    if (start + count > bytes.length) throw new DerError('unexpected end of data');
    length = bytes.readUIntBE(start, count);
    if (length < 0x80 || (count > 1 && length < 2 ** (8 * (count - 1))))
      throw new DerError('a DER length field is not minimally encoded');
    start += count;
  }
  const end = start + length;
  if (end > bytes.length) throw new DerError('unexpected end of data');
  return { tag, der: bytes.subarray(offset, end), content: bytes.subarray(start, end) };
}
