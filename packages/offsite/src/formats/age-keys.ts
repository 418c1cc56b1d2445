/** Checks the text form of age X25519 keys, so that a typo is found before anything is encrypted. */
import { OffsiteError } from './offsite-error.js';
import { trimmedLines } from './text-lines.js';

const alphabet = 'qpzry9x8gf2tvdw0s3jn54khce6mua7l';
const generators = [0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3];

/** 52 characters for the 32 bytes, and 6 for the checksum. */
const keyCharacters = 58;

export function ageRecipientProblem(text: string): string | undefined {
  if (/AGE-SECRET-KEY-/i.test(text))
    return 'is a private key; use its public key, which starts with age1, and keep the private key secret';
  if (!text.startsWith('age1') || text.length !== 'age1'.length + keyCharacters)
    return 'must be an age X25519 public key: 62 characters that start with age1';
  return hasChecksum('age', text.slice('age1'.length))
    ? undefined
    : 'has an incorrect checksum; copy the public key again';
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
    const data = identity.slice('AGE-SECRET-KEY-1'.length);
    if (data !== data.toUpperCase() || !hasChecksum('age-secret-key-', data.toLowerCase()))
      throw invalid(`has a damaged private key on line ${lines.indexOf(identity) + 1}`);
  }
  return identities;
}

/** The Bech32 checksum of BIP 173. */
function hasChecksum(label: string, data: string): boolean {
  const codes = [...label].map((character) => character.charCodeAt(0));
  const values = [...data].map((character) => alphabet.indexOf(character));
  if (values.length !== keyCharacters || values.includes(-1)) return false;
  let sum = 1;
  for (const value of [...codes.map((code) => code >> 5), 0, ...codes.map((code) => code & 31), ...values]) {
    const top = sum >> 25;
    sum = ((sum & 0x1ffffff) << 5) ^ value;
    for (const [bit, generator] of generators.entries()) if ((top >> bit) & 1) sum ^= generator;
  }
  return sum === 1;
}
