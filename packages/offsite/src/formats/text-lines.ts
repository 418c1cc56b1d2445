/** Splits a file that an editor may have saved with a byte order mark, CRLF line endings or indentation. */
export function trimmedLines(text: string): string[] {
  // trim() also removes the byte order mark.
  return text.split(/\r\n?|\n/).map((line) => line.trim());
}
