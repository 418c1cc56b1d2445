/**
 * Rewrites the keys and values that a schema rejects into the spelling that it accepts, such as `"5"` to `5` or `Watch`
 * to `watch`. A valid value is never changed, so a new spelling cannot alter the meaning of an existing file.
 */
import { isDeepStrictEqual } from 'node:util';
import { type Document, isMap, isScalar, isSeq, type Node, Scalar, type YAMLMap, YAMLSeq } from 'yaml';
import type { z } from 'zod';

/** Returns other spellings of the text at `key` that have the same meaning. The first valid one is used. */
export type AlternativeSpellings = (text: string, key: string) => readonly unknown[];

interface Location {
  readonly key: string;
  readonly spellings: AlternativeSpellings;
}

/** Edits the document in place. Comments and source positions are preserved. */
export function normalizeDocument(
  document: Document,
  schema: z.ZodType,
  spellings: AlternativeSpellings = () => [],
): void {
  if (document.contents !== null)
    document.contents = normalizeNode(document.contents, schema, { key: '', spellings });
}

function normalizeNode(node: Node, schema: z.ZodType, at: Location): Node {
  if (accepts(schema, node)) return node;
  const def = definitionOf(schema);
  if (def.type === 'array') return normalizeList(node, def.element as z.ZodType, at);
  if (def.type === 'object') return isMap(node) ? normalizeMap(node, def.shape as Shape, at) : node;
  if (isScalar(node)) {
    const values = node.value === null ? [] : candidates(String(node.source ?? node.value), def, at);
    // A number that is out of range is converted too, so that the error names the limit.
    const value =
      values.find((each) => schema.safeParse(each).success) ??
      values.find((each) => def.type === 'number' && typeof each === 'number');
    if (value !== undefined) return withSourceInfo(node, new Scalar(value));
  }
  if (def.type !== 'union') return node;
  const options = def.options.map((option) => normalizeNode(node.clone() as Node, option as z.ZodType, at));
  return options.find((each) => accepts(schema, each)) ?? node;
}

type Shape = Readonly<Record<string, z.ZodType>>;

function normalizeMap(map: YAMLMap, shape: Shape, at: Location): Node {
  for (const pair of [...map.items]) {
    if (!isScalar(pair.key)) continue;
    const written = String(pair.key.value);
    const key = Object.keys(shape).find((each) => folded(each) === folded(written));
    // A second spelling of a key remains, and is reported as unknown.
    if (key === undefined || (key !== written && map.has(key))) continue;
    pair.key.value = key;
    const value = pair.value as Node | null;
    if (value !== null && value.toJSON() !== null)
      pair.value = normalizeNode(value, shape[key]!, { ...at, key });
    else if (isOmittedIfEmpty(shape[key]!)) map.delete(key);
  }
  return map;
}

/**
 * Whether a section without entries means the same as no section. Any other key without a value remains an error,
 * because it often comes from an unset template variable.
 */
function isOmittedIfEmpty(schema: z.ZodType): boolean {
  const omitted = schema.safeParse(undefined);
  const empty = schema.safeParse({});
  if (!omitted.success || schema.safeParse(null).success) return false;
  return (
    definitionOf(schema).type === 'record' || (empty.success && isDeepStrictEqual(omitted.data, empty.data))
  );
}

/** A list may be written as a single item, or as `a, b` without brackets. */
function normalizeList(node: Node, element: z.ZodType, at: Location): Node {
  if (isSeq(node)) {
    node.items = node.items.map((item) => normalizeNode(item as Node, element, at));
    return node;
  }
  const words = isScalar(node) && typeof node.value === 'string' ? node.value.trim().split(/[, ]+/) : [];
  // If the whole text is a valid item, as a command line is, the separators may be part of it.
  if (words.length > 1 && accepts(element, node)) return node;
  const items = (words.length > 0 ? words.map((word) => new Scalar(word)) : [node.clone() as Node]).map(
    (item) => normalizeNode(item, element, at),
  );
  if (!items.every((item) => accepts(element, item))) return node;
  const list = Object.assign(new YAMLSeq(), { items, flow: isScalar(node) });
  return isScalar(node) ? withSourceInfo(node, list) : Object.assign(list, { range: node.range });
}

function candidates(written: string, def: Definition, { key, spellings }: Location): unknown[] {
  const text = written.replace(/^[ “”‘’]+|[ “”‘’]+$/g, '');
  const words = def.type === 'enum' ? Object.values(def.entries) : def.type === 'literal' ? def.values : [];
  return [
    text,
    ...words.filter((word) => typeof word === 'string' && folded(word) === folded(text)),
    ...(/^-?(\d+(\.\d+)?|[1-9]\d{0,2}([,_ ]\d{3})+)$/.test(text) ? [Number(text.replace(/[,_ ]/g, ''))] : []),
    ...(/^(true|yes|on)$/i.test(text) ? [true] : /^(false|no|off)$/i.test(text) ? [false] : []),
    ...spellings(text, key),
  ];
}

function folded(name: string): string {
  return name.toLowerCase().replace(/[-_ ]/g, '');
}

function withSourceInfo({ range, comment, commentBefore, spaceBefore }: Node, node: Node): Node {
  return Object.assign(node, { range, comment, commentBefore, spaceBefore });
}

function accepts(schema: z.ZodType, node: Node): boolean {
  return schema.safeParse(node.toJSON()).success;
}

type Definition = z.core.$ZodTypes['_zod']['def'];

/** Returns the definition of the schema's input, without wrappers such as `optional` and `transform`. */
function definitionOf(schema: z.core.$ZodType): Definition {
  const { def } = (schema as z.core.$ZodTypes)._zod;
  if (def.type === 'pipe') return definitionOf(def.in);
  return 'innerType' in def ? definitionOf(def.innerType) : def;
}
