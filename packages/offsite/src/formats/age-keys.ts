/** Checks the text form of age X25519 keys, so that a typo is found before anything is encrypted. */
import { bech32 } from '@scure/base';
import { OffsiteError } from './offsite-error.js';
import { trimmedLines } from './text-lines.js';

/** 52 characters for the 32 bytes, and 6 for the checksum. */
const keyCharacters = 58;

export function ageRecipientProblem(text: string): string | undefined {
  if (/AGE-SECRET-KEY-/i.test(text))
    return 'is a private key; use its public key, which starts with age1, and keep the private key secret';
  if (!text.startsWith('age1') || text.length !== 'age1'.length + keyCharacters)
    return 'must be an age X25519 public key: 62 characters that start with age1';
  return isBech32Key('age1', text) ? undefined : 'has an incorrect checksum; copy the public key again';
}

/** Returns the private keys in a recovery file or an `age-keygen` file. @throws {OffsiteError} `invalidFile` */
export function parseAgeIdentities(text: string, fileName: string): string[] {
  const invalid = (problem: string) =>
    new OffsiteError(
      'invalidFile',
      `${fileName} ${problem}`,
      'Use an unmodified copy of the recovery file, or a file from age-keygen. ' +
        'The private key is a line of 74 characters that starts with AGE-SECRET-KEY-1.',
    );
  const lines = trimmedLines(text);
  const identities = lines.filter((line) => line.startsWith('AGE-SECRET-KEY-1'));
  if (identities.length === 0) throw invalid('contains no age private key');
  for (const identity of identities) {
    if (!isBech32Key('AGE-SECRET-KEY-1', identity))
      throw invalid(`has a damaged private key on line ${lines.indexOf(identity) + 1}`);
  }
  return identities;
}

/** `start` is the Bech32 prefix and its separator, which is the last `1` of the text. */
function isBech32Key(start: string, text: string): boolean {
  return (
    text.length === start.length + keyCharacters &&
    !text.includes('1', start.length) &&
    bech32.decodeUnsafe(text) !== undefined
  );
}
