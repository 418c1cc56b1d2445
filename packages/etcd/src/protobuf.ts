/** Encodes and decodes the subset of protobuf that etcd uses in its files and in its API: varints and byte strings. */

/** Thrown if data does not match etcd's format. */
export class MalformedDataError extends Error {}

/** Encodes a message whose fields are numbered from 1. Undefined fields are omitted. */
export function encodeMessage(...fields: readonly (Uint8Array | string | bigint | undefined)[]): Uint8Array {
  return Buffer.concat(
    fields.flatMap((value, index) => {
      const tag = BigInt(index + 1) << 3n;
      if (value === undefined) return [];
      if (typeof value === 'bigint') return [varint(tag), varint(value)];
      const bytes = Buffer.from(value);
      return [varint(tag | 2n), varint(BigInt(bytes.length)), bytes];
    }),
  );
}

function varint(value: bigint): Uint8Array {
  const bytes: number[] = [];
  let rest = BigInt.asUintN(64, value);
  for (; rest >= 0x80n; rest >>= 7n) bytes.push(Number(rest & 0x7fn) | 0x80);
  return Uint8Array.of(...bytes, Number(rest));
}

const empty = new Uint8Array();

/** A decoded message. A missing field has its zero value, because protobuf omits zero values on the wire. */
export class ProtobufMessage {
  readonly #numbers = new Map<number, number | bigint>();
  readonly #strings: (readonly [field: number, bytes: Uint8Array])[] = [];

  /** Throws {@link MalformedDataError} if the message is invalid. */
  constructor(encoded: Uint8Array) {
    for (const fields = new ProtobufFieldReader(encoded); fields.next();) {
      if (fields.isNumber) this.#numbers.set(fields.field, fields.uint64());
      else this.#strings.push([fields.field, fields.bytes()]);
    }
  }

  uint64(field: number): bigint {
    return BigInt(this.#numbers.get(field) ?? 0);
  }

  /** Returns a uint64 field as a decimal string. */
  decimal(field: number): string {
    return String(this.#numbers.get(field) ?? 0);
  }

  /** For sizes and counts. Values above 2^53 lose precision. */
  number(field: number): number {
    return Number(this.#numbers.get(field) ?? 0);
  }

  flag(field: number): boolean {
    return this.number(field) !== 0;
  }

  /** Returns a view into the encoded message, not a copy. */
  bytes(field: number): Uint8Array {
    return this.#strings.findLast(([each]) => each === field)?.[1] ?? empty;
  }

  text(field: number): string {
    return Buffer.from(this.bytes(field)).toString('utf8');
  }

  texts(field: number): string[] {
    return this.repeated(field).map((bytes) => Buffer.from(bytes).toString('utf8'));
  }

  message(field: number): ProtobufMessage {
    return new ProtobufMessage(this.bytes(field));
  }

  messages(field: number): ProtobufMessage[] {
    return this.repeated(field).map((bytes) => new ProtobufMessage(bytes));
  }

  repeated(field: number): Uint8Array[] {
    return this.#strings.filter(([each]) => each === field).map(([, bytes]) => bytes);
  }
}

/**
 * Iterates over the fields of a protobuf message. Supports only varints and byte strings. A WAL segment can hold half a
 * million records, so for speed the reader keeps only the current field and uses bigint only for large numbers.
 */
export class ProtobufFieldReader {
  /** The current field number. */
  field = 0;
  private at = 0;
  private number: number | bigint = 0;
  /** Where the current byte string begins, or -1 for a number. A view is created only on request. */
  private stringAt = -1;

  constructor(private readonly message: Uint8Array) {}

  /**
   * Advances to the next field, or returns false at the end of the message. Throws {@link MalformedDataError} if the field is
   * invalid.
   */
  next(): boolean {
    if (this.at >= this.message.length) return false;
    const tag = this.varint();
    if (typeof tag !== 'number' || tag < 8 || tag > 0xffff)
      throw new MalformedDataError('a protobuf message has an invalid field number');
    this.field = tag >>> 3;
    this.number = this.varint();
    this.stringAt = -1;
    if ((tag & 7) === 2) {
      if (this.number > this.message.length - this.at)
        throw new MalformedDataError('a field extends past the end of its protobuf message');
      this.stringAt = this.at;
      this.at += Number(this.number);
    } else if ((tag & 7) !== 0) {
      throw new MalformedDataError('a protobuf message has a field with an unexpected wire type');
    }
    return true;
  }

  get isNumber(): boolean {
    return this.stringAt < 0;
  }

  uint64(): number | bigint {
    if (!this.isNumber)
      throw new MalformedDataError(`field ${this.field} of a protobuf message is not a number`);
    return this.number;
  }

  bytes(): Uint8Array {
    if (this.isNumber)
      throw new MalformedDataError(`field ${this.field} of a protobuf message is a number, expected bytes`);
    return this.message.subarray(this.stringAt, this.at);
  }

  private varint(): number | bigint {
    let value = 0;
    let factor = 1;
    for (let length = 1; length <= exactVarintBytes; length++) {
      const byte = this.message[this.at++];
      if (byte === undefined) throw new MalformedDataError('a varint in a protobuf message is truncated');
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
      factor *= 128;
    }
    return this.longVarint(value);
  }

  private longVarint(low: number): bigint {
    let value = BigInt(low);
    for (let length = exactVarintBytes; length < varintBytesMax; length++) {
      const byte = this.message[this.at++];
      if (byte === undefined) throw new MalformedDataError('a varint in a protobuf message is truncated');
      value |= BigInt(byte & 0x7f) << BigInt(7 * length);
      if (byte >= 0x80) continue;
      if (value <= 0xffff_ffff_ffff_ffffn) return value;
      break;
    }
    throw new MalformedDataError('a varint in a protobuf message is too long');
  }
}

/**
 * Maximum varint lengths. Up to 7 bytes (49 bits) fit in a JavaScript number without losing precision, whereas a full
 * uint64 takes up to 10 bytes.
 */
const exactVarintBytes = 7;
const varintBytesMax = 10;
