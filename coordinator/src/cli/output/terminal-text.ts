/**
 * Prepares untrusted text for a terminal. This module has no side effects. It uses the width table of string-width 9,
 * because that library, which wrap-ansi also loads, would add 50 ms and 4 MiB to the start of `status`.
 */
import { eastAsianWidth } from 'get-east-asian-width';

/** Replaces control characters, which can move the cursor, and format characters, which can reorder or hide text. */
export function sanitizeForTerminal(text: string): string {
  return text.replace(/[\t\n]/g, ' ').replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, '?');
}

export function truncateToWidth(text: string, columns: number): string {
  return prefixOf(text, columns) === text ? text : `${prefixOf(text, columns - 1)}>`;
}

/** Breaks lines at spaces where possible, and indents the continuation lines. */
export function wrapToWidth(text: string, columns: number): string[] {
  const indent = columns < 20 ? '' : '  ';
  const lines: string[] = [];
  for (let rest = text; ;) {
    const fitting = prefixOf(rest, Math.max(2, columns));
    if (fitting === rest) return [...lines, rest];
    const space = rest.lastIndexOf(' ', fitting.length);
    const end = space > fitting.length / 2 ? space : fitting.length;
    lines.push(rest.slice(0, end));
    rest = indent + rest.slice(end).trimStart();
  }
}

/** Returns the number of terminal columns that sanitized text takes. */
export function displayWidth(text: string): number {
  let width = 0;
  for (const character of text.replace(/[\p{Mn}\p{Me}]/gu, ''))
    width += eastAsianWidth(character.codePointAt(0)!);
  return width;
}

function prefixOf(text: string, columns: number): string {
  let width = 0;
  let length = 0;
  for (const character of text) {
    width += displayWidth(character);
    if (width > columns) break;
    length += character.length;
  }
  return text.slice(0, length);
}
