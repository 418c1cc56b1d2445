/**
 * Parses hand-written YAML and validates it against a caller-supplied schema. The result is either the parsed value or
 * a list of all errors with line numbers. Used by both the agent and the coordinator.
 */
import { type Document, isMap, isNode, LineCounter, type ParsedNode, parseDocument } from 'yaml';
import type { z } from 'zod';
import { normalizeLineEndings } from './decode-text.js';
import { type AlternativeSpellings, normalizeDocument } from './normalize.js';
import {
  diagnoseSyntaxError,
  findUnicodeSpace,
  quoteWithEscapes,
  type SyntaxErrorCause,
} from './syntax-errors.js';

export { type DecodeTextResult, decodeText } from './decode-text.js';
export { readLenientYaml } from './lenient.js';
export type { AlternativeSpellings } from './normalize.js';

/** An error or warning in a file. */
export interface YamlProblem {
  /** A location such as `cluster.yaml:12`, or just the file name if the line is unknown. */
  readonly where: string;
  /** The key's path in dot notation. Empty if the problem applies to the whole file. */
  readonly path: string;
  readonly message: string;
}

export type YamlPath = readonly (string | number)[];

export type YamlParseResult<T> =
  /** `text` is the file with LF line ends and the standard spelling of each key and value. */
  | {
      readonly kind: 'ok';
      readonly value: T;
      readonly text: string;
      readonly locate: (path: YamlPath) => string;
    }
  | { readonly kind: 'problems'; readonly problems: readonly YamlProblem[] };

/** Maximum file size. For comparison, a nine-node topology is under 8 KiB. */
export const yamlFileBytesMax = 256 * 1024;

/**
 * Parses YAML text and validates it against `schema`. `label` is the file name to show in messages. Messages never quote
 * a value at or below a `concealed` path, where a user might have written a secret by mistake. `spellings` adds to
 * the generic spellings in normalize.ts.
 */
export function readStrictYaml<T>(
  written: string,
  schema: z.ZodType<T>,
  label: string,
  {
    concealed = [],
    spellings,
  }: { readonly concealed?: readonly YamlPath[]; readonly spellings?: AlternativeSpellings } = {},
): YamlParseResult<T> {
  const text = normalizeLineEndings(written);
  if (Buffer.byteLength(text) > yamlFileBytesMax) {
    return {
      kind: 'problems',
      problems: [{ where: label, path: '', message: `is larger than ${yamlFileBytesMax} bytes` }],
    };
  }
  const lines = new LineCounter();
  // YAML aliases are rejected below (maxAliasCount: 0), because nested aliases can expand exponentially. Our files do
  // not need them.
  const document = parseDocument(text, { lineCounter: lines, prettyErrors: false, uniqueKeys: true });
  const lineAt = (offset: number) => lines.linePos(offset).line;
  const because = ({ line, message }: SyntaxErrorCause): YamlParseResult<T> => ({
    kind: 'problems',
    problems: [{ where: `${label}:${line}`, path: '', message }],
  });
  const twice = document.errors.filter(({ code }) => code === 'DUPLICATE_KEY');
  // Report only the first syntax error, since later errors usually result from it.
  const [broken] = document.errors.filter((error) => !twice.includes(error));
  if (broken !== undefined) {
    const message = broken.message.split('\n')[0]!;
    return because(diagnoseSyntaxError(text, lineAt(broken.pos[0]), broken.code, message));
  }
  if (twice.length > 0) {
    const problems = twice.map(({ pos: [at] }) => ({
      where: `${label}:${lineAt(at)}`,
      path: '',
      message: `duplicate key ${/^[^:\s]*/.exec(text.slice(at))![0]}`,
    }));
    return { kind: 'problems', problems };
  }
  const locate = (path: YamlPath) => {
    const line = lineOf(document.contents, path, lines);
    return line === undefined ? label : `${label}:${line}`;
  };
  let body: unknown;
  try {
    body = document.toJS({ maxAliasCount: 0 });
  } catch {
    // The document parsed successfully, so only a YAML alias can have caused this error.
    const alias = /^[^#]*?\*\w/m.exec(text);
    const where =
      alias === null ? label : `${label}:${lines.linePos(alias.index + alias[0].length - 1).line}`;
    const message = 'has a YAML alias (*name), which is not supported: replace it with the value';
    return { kind: 'problems', problems: [{ where, path: '', message }] };
  }
  let parsed = schema.safeParse(body ?? {});
  if (parsed.success) return { kind: 'ok', value: parsed.data, text, locate };
  normalizeDocument(document, schema, spellings);
  body = document.toJS();
  parsed = schema.safeParse(body ?? {});
  if (parsed.success)
    return { kind: 'ok', value: parsed.data, text: document.toString({ lineWidth: 0 }), locate };
  const space = findUnicodeSpace(text);
  if (space !== undefined) return because(space);
  const lineIn = ({ path }: SchemaViolation) => lineOf(document.contents, path, lines) ?? 0;
  const problems = schemaViolationsOf(parsed.error.issues, body, concealed)
    .sort((a, b) => lineIn(a) - lineIn(b))
    .map(({ path, message }) => ({ where: locate(path), path: formatYamlPath(path), message }));
  return { kind: 'problems', problems };
}

/** Parses a file that `readStrictYaml` accepts into an editable document with the standard spellings. */
export function readYamlDocument(text: string, schema: z.ZodType, spellings: AlternativeSpellings): Document {
  const document = parseDocument(normalizeLineEndings(text));
  normalizeDocument(document, schema, spellings);
  return document;
}

/** A key or value that does not fit the schema. */
interface SchemaViolation {
  readonly path: YamlPath;
  readonly message: string;
}

/** Converts Zod issues. Each unknown key is reported separately. */
function schemaViolationsOf(
  issues: readonly z.core.$ZodIssue[],
  body: unknown,
  concealed: readonly YamlPath[],
): SchemaViolation[] {
  return issues.flatMap((issue) => {
    const path = issue.path.map((part) => (typeof part === 'number' ? part : String(part)));
    if (issue.code === 'unrecognized_keys') {
      return issue.keys.map((key) => ({
        path: [...path, key],
        // A schema can replace zod's default message with advice.
        message: issue.message.startsWith('Unrecognized key') ? 'is not a known key' : issue.message,
      }));
    }
    // A file that is one scalar may be a key or a password that was passed to the wrong option.
    const isConcealed =
      issue.path.length === 0 || concealed.some((parent) => parent.every((part, at) => part === path[at]));
    const message = messageOf(issue, valueAt(body, issue.path), isConcealed);
    return [{ path, message }];
  });
}

/**
 * Formats a validation error. The message includes the invalid value, so the user does not have to look it up in the
 * file.
 */
function messageOf(issue: z.core.$ZodIssue, value: unknown, isConcealed: boolean): string {
  const shown = isConcealed ? undefined : quoted(value);
  switch (issue.code) {
    case 'invalid_type':
      if (value === undefined) return 'is required';
      return `must be ${article(issue.expected)}${shown === undefined ? '' : `, not ${shown}`}`;
    case 'too_big':
    case 'too_small': {
      if (typeof value !== 'number') break;
      const [word, bound] =
        issue.code === 'too_big' ? ['at most', issue.maximum] : ['at least', issue.minimum];
      return `must be ${word} ${bound}, not ${value}`;
    }
    case 'invalid_value':
      return `must be ${issue.values.map((each) => JSON.stringify(each)).join(' or ')}${shown === undefined ? '' : `, not ${shown}`}`;
  }
  return shown === undefined || issue.message.includes(shown) ? issue.message : `${shown} ${issue.message}`;
}

const quotedCharsMax = 80;

/** Formats a scalar as JSON, truncated if necessary. Returns undefined for lists and mappings. */
function quoted(value: unknown): string | undefined {
  if (value === undefined || (typeof value === 'object' && value !== null)) return undefined;
  const text = typeof value === 'string' ? quoteWithEscapes(value) : JSON.stringify(value);
  return text.length > quotedCharsMax ? `${text.slice(0, quotedCharsMax)}...` : text;
}

function valueAt(body: unknown, path: readonly PropertyKey[]): unknown {
  return path.reduce<unknown>(
    (value, part) =>
      typeof value === 'object' && value !== null ? (value as Record<PropertyKey, unknown>)[part] : undefined,
    body,
  );
}

function article(type: string): string {
  const names: Record<string, string> = {
    object: 'a mapping',
    array: 'a list',
    string: 'a string',
    int: 'a whole number',
  };
  return names[type] ?? `a ${type}`;
}

/** Formats a path, for example `nodes[2].address`. */
export function formatYamlPath(path: YamlPath): string {
  return path.reduce<string>((text, part) => {
    if (typeof part === 'number') return `${text}[${part}]`;
    return text === '' ? part : `${text}.${part}`;
  }, '');
}

// Returns the line number of the key at `path`. If the key is missing, uses its nearest existing ancestor.
function lineOf(root: unknown, path: YamlPath, lines: LineCounter): number | undefined {
  let node = root as ParsedNode | null;
  let offset = isNode(node) ? node.range?.[0] : undefined;
  for (const part of path) {
    if (isMap(node)) {
      const pair = node.items.find((item) => isNode(item.key) && String(item.key) === String(part));
      if (pair === undefined) break;
      offset = (pair.key as ParsedNode).range?.[0] ?? offset;
      node = pair.value as ParsedNode | null;
    } else {
      const next = (node as { items?: unknown[] } | null)?.items?.[Number(part)];
      if (!isNode(next)) break;
      offset = (next as ParsedNode).range?.[0] ?? offset;
      node = next as ParsedNode;
    }
  }
  return offset === undefined ? undefined : lines.linePos(offset).line;
}
