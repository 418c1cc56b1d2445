/** Parses and formats sizes such as `8GiB`, `8Gi`, `512 MiB` and `8GB`. Numeric values are in bytes. */

/** The largest quota that `quota set` accepts. */
export const quotaBytesMax = 16 * 1024 ** 3;

const prefixes = ['K', 'M', 'G', 'T'];

/**
 * The accepted spellings, without flags so that a JSON schema can use the same pattern. A bare prefix, as in `8G`, is
 * rejected: it is binary in systemd and decimal in Kubernetes.
 */
export const sizePattern =
  /^(?:\d{1,16}(?:\.0+)?(?: ?[Bb])?|\d{1,16}(?:\.\d+)? ?[KMGTkmgt](?:[Ii][Bb]?|[Bb]))$/;

/** Returns the size rounded to whole bytes, or undefined if the text is invalid. */
export function parseSize(text: string): number | undefined {
  if (!sizePattern.test(text)) return undefined;
  const unit = text.replace(/^[\d. ]+/, '').toUpperCase();
  const power = prefixes.indexOf(unit.charAt(0)) + 1;
  return Math.round(Number.parseFloat(text) * (unit.includes('I') ? 1024 : 1000) ** power);
}

/** Explains how to correct a text that `parseSize` rejects, as the predicate of a sentence. */
export function invalidSizeReason(text: string, example: string): string {
  const [, amount, letter] = /^(\d+(?:\.\d+)?) ?([KMGT])$/.exec(text.toUpperCase()) ?? [];
  return amount === undefined
    ? `is not a valid size, such as ${example}`
    : `is ambiguous: write ${amount}${letter}iB (powers of 1024) or ${amount}${letter}B (powers of 1000)`;
}

/** Formats `bytes` with the largest binary unit that represents it exactly. */
export function exactSizeText(bytes: number): string {
  const at = prefixes.findLastIndex((_, index) => bytes > 0 && bytes % 1024 ** (index + 1) === 0);
  return at === -1 ? String(bytes) : `${bytes / 1024 ** (at + 1)}${prefixes[at]}iB`;
}
