/**
 * Parses an environment file the same way as systemd's EnvironmentFile=, so that etcd.conf has the same meaning under
 * the built-in supervisor. This module does not write environment files.
 */

export type EnvironmentParseResult =
  | { readonly kind: 'values'; readonly values: Readonly<Record<string, string>> }
  /** The file has an unterminated quote or a line continuation on `line` (1-based). */
  | { readonly kind: 'unterminated'; readonly line: number };

/**
 * Parses lines of the form `KEY=value`, `KEY="value"` or `KEY='value'`. As in systemd, comments (`#` or `;`) and lines
 * that are not assignments are ignored. The last assignment to a key wins.
 */
export function parseEnvironmentFile(text: string): EnvironmentParseResult {
  const values: Record<string, string> = {};
  for (const [index, raw] of text.split('\n').entries()) {
    const assignment = /^\s*([A-Za-z_][A-Za-z0-9_]*)\s*=(.*)$/.exec(raw);
    const [, key, rest] = assignment ?? [];
    if (key === undefined || rest === undefined) {
      continue;
    }
    const value = unquote(rest.trim());
    if (value === undefined) {
      return { kind: 'unterminated', line: index + 1 };
    }
    values[key] = value;
  }
  return { kind: 'values', values };
}

/**
 * Removes the quotes and escapes from a value. Returns undefined for an unterminated quote or a line continuation,
 * neither of which occurs in the files that we generate.
 */
function unquote(text: string): string | undefined {
  const quote = text[0];
  let value = '';
  if (quote !== '"' && quote !== "'") {
    return text.endsWith('\\') ? undefined : text.replace(/\\(.)/g, '$1');
  }
  for (let at = 1; at < text.length; at += 1) {
    const character = text[at];
    if (character === quote) {
      return value;
    }
    const next = text[at + 1];
    if (quote === '"' && character === '\\' && next !== undefined && '"\\`$'.includes(next)) {
      value += next;
      at += 1;
    } else {
      value += character;
    }
  }
  return undefined;
}
