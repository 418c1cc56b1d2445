/**
 * Finds the typo that most likely caused a YAML syntax error. The parser's own messages are unhelpful: they cite
 * grammar rules and often point to the wrong line. Line numbers are 1-based.
 */

export interface SyntaxErrorCause {
  readonly line: number;
  readonly message: string;
}

/**
 * Matches a Unicode space (such as a non-breaking space) in the indentation or after a dash or key. YAML does not treat
 * these characters as whitespace.
 */
const unicodeSpace = /^[ \t]*(?:- *)?(?:[\w.-]+:)?[ \t]*([\u00a0\u2000-\u200b\u202f\u205f\u3000\ufeff])/;

/**
 * Characters that resemble YAML punctuation. They typically come from word processors, chat apps and input method
 * editors (IMEs).
 */
const lookalikes: readonly (readonly [where: RegExp, advice: string])[] = [
  [unicodeSpace, 'type a plain space instead'],
  [/^[ \t]*(?:- *)?[\w.-]+ *(：)/, 'type a plain colon and a space instead'],
  [/^[ \t]*([–—‐‑−•])/, 'type a plain dash and a space instead'],
  [/[:,[{-][ \t]*([“”„‘’‚«»])/, 'type plain quotes instead, or remove the quotes'],
  [/[[{][^#"']*(，)/, 'type a plain comma instead'],
];

/** Finds the first Unicode space that the parser would treat as part of a key or value. */
export function findUnicodeSpace(text: string): SyntaxErrorCause | undefined {
  return firstOf(text, lookalikes.slice(0, 1), () => true);
}

function firstOf(
  text: string,
  candidates: typeof lookalikes,
  isNear: (line: number) => boolean,
): SyntaxErrorCause | undefined {
  for (const [at, line] of linesOf(text).entries()) {
    if (!isNear(at + 1)) continue;
    for (const [where, advice] of candidates) {
      const found = where.exec(line)?.[1];
      if (found !== undefined) return { line: at + 1, message: `has ${named(found)}: ${advice}` };
    }
  }
  return undefined;
}

/** Determines the likely cause of the parser error `code` reported at `line`. */
export function diagnoseSyntaxError(
  text: string,
  line: number,
  code: string,
  message: string,
): SyntaxErrorCause {
  // Blank lines and comments can separate a Unicode space from the syntax error that it causes.
  const lookalike =
    firstOf(text, lookalikes, (each) => Math.abs(each - line) <= 1) ??
    firstOf(text, lookalikes.slice(0, 1), (each) => each < line);
  if (lookalike !== undefined) return lookalike;
  const lines = linesOf(text);
  const here = lines[line - 1] ?? '';
  if (/^\s*(```|~~~)/.test(here)) return { line, message: 'is a Markdown code fence: delete it' };
  if (code === 'TAB_AS_INDENT' || /^ *\t/.test(here))
    return { line, message: 'is indented with a tab: use spaces' };
  if (/^\s*-[\w"']/.test(here)) return { line, message: 'needs a space after the dash' };
  if (/^\s*(?:- +)?[\w.-]+:[^\s/]/.test(here)) return { line, message: 'needs a space after the colon' };
  if (code === 'MISSING_CHAR' && message.includes('closing')) {
    const quote = message.slice(-1) === "'" ? "'" : '"';
    const opened = lines.findIndex((each) => (each.split(quote).length - 1) % 2 === 1);
    return { line: opened === -1 ? line : opened + 1, message: `has an unclosed ${quote}` };
  }
  if (!indentation.has(code) && !message.startsWith('Sequence item')) return { line, message };
  const next = lines.findIndex((each, at) => at >= line && /^\s*[^\s#]/.test(each));
  const hasValue = /:\s+[^\s#|>[{&!]/.test(here) && hasValidIndent(lines, line);
  return hasValue && next !== -1 && indentOf(lines[next]!) > /^\s*(?:- +)?/.exec(here)![0].length
    ? {
        line: next + 1,
        message: `is indented deeper than line ${line}, which already has a value: align the two lines`,
      }
    : {
        line,
        message: 'has inconsistent indentation: align it with the other entries in its block',
      };
}

/**
 * Returns true if a line's indentation looks valid: the line is either aligned with an earlier line or indented deeper
 * than the previous one.
 */
function hasValidIndent(lines: readonly string[], line: number): boolean {
  const before = lines.slice(0, line - 1).filter((each) => /^\s*[^\s#]/.test(each));
  const indent = indentOf(lines[line - 1]!);
  return (
    indent > indentOf(before.at(-1) ?? '') || before.some((each) => indentOf(each) === indent) || indent === 0
  );
}

/** Parser error codes that almost always indicate incorrect indentation. */
const indentation = new Set(['BLOCK_AS_IMPLICIT_KEY', 'MULTILINE_IMPLICIT_KEY']);

function indentOf(line: string): number {
  return /^\s*/.exec(line)![0].length;
}

function linesOf(text: string): string[] {
  return text.split(/\r\n|\r|\n/);
}

/** Describes a character for an error message. Includes the code point, because the character may be invisible. */
function named(character: string): string {
  const code = `U+${character.codePointAt(0)!.toString(16).toUpperCase().padStart(4, '0')}`;
  if (character === '\u00a0') return `a no-break space (${code})`;
  return invisible.test(character) ? `a special space (${code})` : `${character} (${code})`;
}

const invisible = /[\p{Cc}\p{Cf}\p{Zs}\p{Zl}\p{Zp}]/u;

/** Quotes text as JSON, escaping all invisible characters except the plain space. */
export function quoteWithEscapes(text: string): string {
  return JSON.stringify(text).replace(
    /(?! )[\p{Cc}\p{Cf}\p{Zs}\p{Zl}\p{Zp}]/gu,
    (each) => `\\u${each.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
