/** Reads a few fields of a stored object, in protobuf or JSON, without a schema. Values are never encoded again. */
import { decodeLatin1 } from '../keys/key-text.js';
import { ProtobufMessage } from '../protobuf.js';

/** Each method takes a field's JSON name and its protobuf number. A missing field is empty or zero. */
export interface ObjectFields {
  number(name: string, field: number): number;
  text(name: string, field: number): string;
  texts(name: string, field: number): string[];
  child(name: string, field: number): ObjectFields;
  children(name: string, field: number): ObjectFields[];
  timeMs(name: string, field: number): number;
  /** Reads one entry of a map of strings. */
  entry(name: string, field: number, key: string): string;
}

/** Returns undefined for another encoding. Damaged input throws Malformed or SyntaxError, here or in `ObjectFields`. */
export function decodeObjectEnvelope(
  value: Uint8Array,
): { readonly type: ObjectFields; readonly object: ObjectFields } | undefined {
  const magic = decodeLatin1(value.subarray(0, 4));
  if (magic === 'k8s\0') {
    const unknown = new ProtobufMessage(value.subarray(4));
    return { type: protobufFields(unknown.message(1)), object: protobufFields(unknown.message(2)) };
  }
  if (!magic.startsWith('{')) return undefined;
  const object = jsonFields(JSON.parse(Buffer.from(value).toString()));
  return { type: object, object };
}

function protobufFields(message: ProtobufMessage): ObjectFields {
  return {
    number: (_, field) => message.number(field),
    text: (_, field) => message.text(field),
    texts: (_, field) => message.texts(field),
    child: (_, field) => protobufFields(message.message(field)),
    children: (_, field) => message.messages(field).map(protobufFields),
    entry: (_, field, key) =>
      message
        .messages(field)
        .find((each) => each.text(1) === key)
        ?.text(2) ?? '',
    timeMs: (_, field) => message.message(field).number(1) * 1_000,
  };
}

function jsonFields(object: unknown): ObjectFields {
  const values = (name: string): unknown[] =>
    [(object as Record<string, unknown> | null)?.[name] ?? []].flat();
  const texts = (name: string): string[] => values(name).filter((each) => typeof each === 'string');
  return {
    number: (name) => values(name).find((each) => typeof each === 'number') ?? 0,
    text: (name) => texts(name)[0] ?? '',
    texts,
    child: (name) => jsonFields(values(name)[0]),
    children: (name) => values(name).map(jsonFields),
    entry: (name, field, key) => jsonFields(values(name)[0]).text(key, field),
    timeMs: (name) => Date.parse(texts(name)[0] ?? '') || 0,
  };
}
