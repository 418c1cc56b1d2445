/** A word as a shell reads it back: quoted only where it must be. */
export function shellWord(text: string): string {
  return /^[A-Za-z0-9_/.:,@%+=-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
