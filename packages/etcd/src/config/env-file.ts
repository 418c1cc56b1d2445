/**
 * Parses and edits files in systemd's `EnvironmentFile=` format, which differs from shell, dotenv and INI syntax.
 *
 * The parser follows systemd's rules exactly. Comments start with `#` or `;`, and backslash is the escape character. A
 * value may mix quoted and unquoted parts, and a quoted value may span lines.
 *
 * The parser records source offsets so that an edit changes only the requested values. It does not interpret the
 * variables.
 */

/**
 * A variable assignment. `start` and `end` are the offsets of the value in the source text, including quotes but
 * excluding trailing whitespace.
 */
export interface EnvAssignment {
  readonly kind: 'assignment';
  readonly key: string;
  /** The value with quotes and escapes removed. */
  readonly value: string;
  readonly line: number;
  readonly start: number;
  readonly end: number;
}

/** An assignment or a comment. `line` is 1-based. */
export type EnvLine =
  EnvAssignment | { readonly kind: 'comment'; readonly text: string; readonly line: number };

/** A line that systemd skips or interprets in a surprising way. */
export interface EnvProblem {
  readonly line: number;
  readonly message: string;
}

/** A parsed file. `values` is the environment the process would see; the last assignment to a name wins. */
export interface EnvFile {
  readonly lines: readonly EnvLine[];
  readonly values: ReadonlyMap<string, string>;
  readonly problems: readonly EnvProblem[];
}

/** Parses an environment file. Syntax errors are returned in `problems` rather than thrown. */
export function parseEnvFile(text: string): EnvFile {
  return new Reader(text).read();
}

/**
 * Replaces the values of the given variables and preserves everything else byte for byte. If a variable is assigned
 * more than once, every assignment is updated. Throws RangeError if a variable is never assigned or a value cannot be
 * written (see {@link quoteEnvValue}).
 */
export function replaceEnvValues(text: string, values: Readonly<Record<string, string>>): string {
  const replacements = new Map(Object.entries(values));
  const assignments = parseEnvFile(text).lines.filter((line) => line.kind === 'assignment');
  const present = new Set(assignments.map(({ key }) => key));
  const missing = [...replacements.keys()].filter((key) => !present.has(key));
  if (missing.length > 0) throw new RangeError(`variables missing from the file: ${missing.join(', ')}`);

  let result = '';
  let kept = 0;
  for (const { key, start, end } of assignments) {
    const value = replacements.get(key);
    if (value === undefined) continue;
    result += text.slice(kept, start) + quoteEnvValue(value);
    kept = end;
  }
  return result + text.slice(kept);
}

/**
 * Wraps a value in double quotes. Throws RangeError if it contains quotes, backslashes, `$`, backticks or non-printing
 * characters. These are rejected rather than escaped because etcd settings do not need them, they are easy to misread,
 * and systemd and shells interpret them differently.
 */
export function quoteEnvValue(value: string): string {
  const bad = unwritable.exec(value);
  if (bad !== null) {
    throw new RangeError(
      `${JSON.stringify(value)} contains ${describe(bad[0])}, which is not allowed in etcd.conf`,
    );
  }
  return `"${value}"`;
}

/**
 * Matches characters that are not allowed in a value: line separators, anything that would need escaping, and Unicode
 * category C (control, format, surrogate, private-use and unassigned).
 */
const unwritable = /[\p{C}\p{Zl}\p{Zp}"'\\$`]/u;

function describe(character: string): string {
  return /[\p{C}\p{Z}]/u.test(character)
    ? `U+${character.codePointAt(0)!.toString(16).toUpperCase().padStart(4, '0')}`
    : `the character ${character}`;
}

const isNewline = (c: string | undefined) => c === '\n' || c === '\r';
const isBlank = (c: string | undefined) => c === ' ' || c === '\t' || isNewline(c);

/** A cursor over the text, with one method per grammar rule. */
class Reader {
  private at = 0;
  private line = 1;
  private readonly lines: EnvLine[] = [];
  private readonly problems: EnvProblem[] = [];

  constructor(private readonly text: string) {}

  read(): EnvFile {
    if (this.text.includes('\0'))
      this.problem(this.line, 'the file contains a NUL byte, so systemd rejects it');
    while (this.skipBlanks()) {
      const c = this.text[this.at];
      if (c === '#' || c === ';') this.readComment();
      else this.readAssignment();
    }
    const values = new Map<string, string>();
    for (const each of this.lines) {
      if (each.kind !== 'assignment') continue;
      if (values.has(each.key))
        this.problem(each.line, `${each.key} is assigned more than once; the last value wins`);
      values.set(each.key, each.value);
    }
    return { lines: this.lines, values, problems: this.problems };
  }

  private readComment(): void {
    const { line, at: start } = this;
    while (this.at < this.text.length && !isNewline(this.text[this.at])) this.at++;
    const text = this.text.slice(start, this.at);
    if (text.endsWith('\\')) {
      // systemd versions before 254 treat the next line as part of the comment.
      this.problem(
        line,
        'a comment ends in a backslash; some systemd versions treat the next line as part of the comment',
      );
    }
    this.lines.push({ kind: 'comment', text, line });
  }

  private readAssignment(): void {
    const { line, at: keyStart } = this;
    this.at++; // systemd always treats the first character as part of the name, even if it is "=".
    while (this.at < this.text.length && this.text[this.at] !== '=' && !isNewline(this.text[this.at]))
      this.at++;
    const key = this.text.slice(keyStart, this.at).trimEnd();
    if (this.text[this.at] !== '=') {
      this.problem(line, `missing "=" after ${JSON.stringify(key)}`);
      return;
    }
    this.at++;
    const { value, start, end } = this.readValue(line);
    if (!/^[A-Za-z_][A-Za-z0-9_]*$/.test(key)) {
      this.problem(line, `${JSON.stringify(key)} is not a valid variable name`);
      return;
    }
    this.lines.push({ kind: 'assignment', key, value, line, start, end });
  }

  /** Reads from just after "=" up to, but not including, the newline that ends the value. */
  private readValue(line: number): { value: string; start: number; end: number } {
    while (this.text[this.at] === ' ' || this.text[this.at] === '\t') this.at++;
    const start = this.at;
    let end = start;
    let value = '';
    let c = this.text[this.at];
    while (c !== undefined && !isNewline(c)) {
      if (isBlank(c)) {
        this.at++;
      } else {
        value += c === '"' || c === "'" ? this.readQuoted(c, line) : this.readBare();
        end = this.at;
        while (end > start && isBlank(this.text[end - 1])) end--;
      }
      c = this.text[this.at];
    }
    return { value, start, end };
  }

  /** Reads unquoted text up to the end of the line. Quotes in it are literal, and trailing whitespace is dropped. */
  private readBare(): string {
    let value = '';
    let length = 0;
    let c = this.text[this.at];
    while (c !== undefined && !isNewline(c)) {
      if (c === '\\') {
        const next = this.text[this.at + 1];
        if (next !== undefined && !isNewline(next)) value += next;
        this.advance(next === undefined ? 1 : 2);
        length = value.length;
      } else {
        value += c;
        if (!isBlank(c)) length = value.length;
        this.at++;
      }
      c = this.text[this.at];
    }
    return value.slice(0, length);
  }

  private readQuoted(quote: '"' | "'", line: number): string {
    let value = '';
    this.at++;
    for (let c = this.text[this.at]; c !== undefined; c = this.text[this.at]) {
      if (c === quote) {
        this.at++;
        return value;
      }
      const next = this.text[this.at + 1];
      if (c === '\\' && quote === '"') {
        if (next !== undefined && '"\\`$'.includes(next)) value += next;
        else if (next !== undefined && !isNewline(next)) value += c + next;
        this.advance(next === undefined ? 1 : 2);
      } else {
        value += c;
        this.advance(1);
      }
    }
    this.problem(line, 'missing closing quote');
    return value;
  }

  private skipBlanks(): boolean {
    while (this.at < this.text.length && isBlank(this.text[this.at])) this.advance(1);
    return this.at < this.text.length;
  }

  private advance(count: number): void {
    for (const end = this.at + count; this.at < end; this.at++) if (this.text[this.at] === '\n') this.line++;
  }

  private problem(line: number, message: string): void {
    this.problems.push({ line, message });
  }
}
