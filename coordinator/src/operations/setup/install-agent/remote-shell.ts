/**
 * Matches arguments that are safe to pass to the remote login shell. That shell is unknown, so only characters that
 * need no quoting in any shell are allowed. The only topology values among the arguments are paths, whose schema
 * allows no other characters.
 */
const plainWord = /^[A-Za-z0-9_./:=@%+,-]+$/;

/** Throws if an argument contains shell metacharacters. Such an argument indicates a bug, not an operator error. */
export function checkedRemoteArgs(words: readonly string[]): readonly string[] {
  for (const word of words) {
    if (!plainWord.test(word)) throw new Error(`unsafe argument for a remote shell: ${JSON.stringify(word)}`);
  }
  return words;
}
