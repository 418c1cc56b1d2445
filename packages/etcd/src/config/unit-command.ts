/**
 * Splits a command line into arguments in order to identify its flags. This is not a complete parser: it handles
 * quotes, backslashes, systemd's `$NAME` and `${NAME}`, and one level of `sh -c "…"`. Command substitutions are not
 * evaluated.
 */

/** Splits a command line from a unit file or from `systemctl show`. Undefined variables expand to nothing. */
export function splitUnitCommand(command: string, environment: ReadonlyMap<string, string>): string[] {
  const shown = /argv\[\]=(.*?) ; /.exec(command)?.[1];
  const words = split(shown ?? command).flatMap((word) => expand(word, environment));
  const script = words.findIndex((word, at) => word === '-c' && isShell(words[at - 1]));
  if (script < 0) return words;
  // `systemctl show` drops the quotes around the script, so treat everything after -c as the script.
  return words.slice(script + 1).flatMap(split);
}

function isShell(word: string | undefined): boolean {
  return word !== undefined && /(^|\/)(ba|da)?sh$/.test(word);
}

/** Expands variables as systemd does. A standalone `$NAME` is split into words, whereas `${NAME}` is not. */
function expand(word: string, environment: ReadonlyMap<string, string>): string[] {
  const whole = /^\$([A-Za-z_][A-Za-z0-9_]*)$/.exec(word);
  if (whole !== null) return split(environment.get(whole[1]!) ?? '');
  return [word.replace(/\$\{([A-Za-z_][A-Za-z0-9_]*)\}/g, (_, name: string) => environment.get(name) ?? '')];
}

function split(text: string): string[] {
  const words: string[] = [];
  // Match one word at a time. A word is any sequence of unquoted characters, escapes, $(…) and quoted strings.
  for (const [word] of text.matchAll(/(?:\$\([^)]*\)|"(?:\\.|[^"\\])*"|'[^']*'|\\.|[^\s"'\\])+/gs)) {
    words.push(word.replace(/"((?:\\.|[^"\\])*)"|'([^']*)'|\\(.)/gs, unquote));
  }
  return words;
}

function unquote(
  _: string,
  double: string | undefined,
  single: string | undefined,
  escaped: string | undefined,
): string {
  return double?.replace(/\\(.)/gs, '$1') ?? single ?? escaped ?? '';
}
