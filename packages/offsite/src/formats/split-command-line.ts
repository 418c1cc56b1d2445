import { split } from 'shlex';

/** Splits a command into words as a shell does, but expands nothing. Returns undefined if it is malformed or empty. */
export function splitCommandLine(commandLine: string): string[] | undefined {
  try {
    const words = split(commandLine);
    return words[0] && !words.some((word) => word.includes('\0')) ? words : undefined;
  } catch {
    return undefined;
  }
}
