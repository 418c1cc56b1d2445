/** Prepares untrusted text for a terminal. This module has no side effects. */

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

const doubleWidth = /[\p{sc=Han}\p{sc=Hangul}\p{Emoji_Presentation}\u3000-\u30ff\uff01-\uff60]/u;

function prefixOf(text: string, columns: number): string {
  let width = 0;
  let length = 0;
  for (const character of text) {
    width += doubleWidth.test(character) ? 2 : 1;
    if (width > columns) break;
    length += character.length;
  }
  return text.slice(0, length);
}
