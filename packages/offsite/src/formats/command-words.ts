/** Splits a command at spaces outside quotes, and expands nothing. Returns undefined if it is malformed or empty. */
export function commandWords(command: string): string[] | undefined {
  const quoted = /"([^"]*)"|'([^']*)'/g;
  if (command.includes('\0') || /["']/.test(command.replace(quoted, ''))) return undefined;
  const words = command.match(/(?:"[^"]*"|'[^']*'|[^\s"'])+/g)?.map((word) => word.replace(quoted, '$1$2'));
  return words?.[0] ? words : undefined;
}
