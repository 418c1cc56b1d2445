/** Splits a command at spaces outside quotes, and expands nothing. Returns undefined if it is malformed or empty. */
export function splitCommandLine(commandLine: string): string[] | undefined {
  const quoted = /"([^"]*)"|'([^']*)'/g;
  if (commandLine.includes('\0') || /["']/.test(commandLine.replace(quoted, ''))) return undefined;
  const words = commandLine
    .match(/(?:"[^"]*"|'[^']*'|[^\s"'])+/g)
    ?.map((word) => word.replace(quoted, '$1$2'));
  return words?.[0] ? words : undefined;
}
