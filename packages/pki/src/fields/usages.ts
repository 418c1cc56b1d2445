/** Maps cfssl usage names to X.509 keyUsage bits and extendedKeyUsage OIDs. */
import { type PkiProblem, throwIfProblems } from '../pki-error.js';

/** Bit positions in the keyUsage extension (RFC 5280, 4.2.1.3), keyed by cfssl usage name. */
export const keyUsageBits = {
  signing: 0,
  'digital signature': 0,
  // cfssl 1.2 misspells this name; later versions accept both spellings.
  'content committment': 1,
  'content commitment': 1,
  'key encipherment': 2,
  'data encipherment': 3,
  'key agreement': 4,
  'cert sign': 5,
  'crl sign': 6,
  'encipher only': 7,
  'decipher only': 8,
} as const;

const extendedUsageOids = {
  any: '2.5.29.37.0',
  'server auth': '1.3.6.1.5.5.7.3.1',
  'client auth': '1.3.6.1.5.5.7.3.2',
  'code signing': '1.3.6.1.5.5.7.3.3',
  'email protection': '1.3.6.1.5.5.7.3.4',
  's/mime': '1.3.6.1.5.5.7.3.4',
  'ipsec end system': '1.3.6.1.5.5.7.3.5',
  'ipsec tunnel': '1.3.6.1.5.5.7.3.6',
  'ipsec user': '1.3.6.1.5.5.7.3.7',
  timestamping: '1.3.6.1.5.5.7.3.8',
  'ocsp signing': '1.3.6.1.5.5.7.3.9',
  'microsoft sgc': '1.3.6.1.4.1.311.10.3.3',
  'netscape sgc': '2.16.840.1.113730.4.1',
} as const;

/** A cfssl usage name. */
export type KeyUsage = keyof typeof keyUsageBits | keyof typeof extendedUsageOids;

export const knownKeyUsages: readonly KeyUsage[] = [
  ...(Object.keys(keyUsageBits) as (keyof typeof keyUsageBits)[]),
  ...(Object.keys(extendedUsageOids) as (keyof typeof extendedUsageOids)[]),
];

export function isKeyUsage(word: string): word is KeyUsage {
  return (knownKeyUsages as readonly string[]).includes(word);
}

/** Usages in X.509 form, without duplicates. `extended` keeps the input order. */
export interface X509Usages {
  readonly keyUsageBits: readonly number[];
  readonly extended: readonly string[];
}

/** Converts cfssl usages to X.509 form. Throws PkiError `badUsage` if a name is unknown or the list is empty. */
export function x509Usages(usages: readonly KeyUsage[]): X509Usages {
  throwIfProblems('badUsage', 'bad usages', usageProblems(usages));
  const bits = usages.flatMap((word) =>
    word in keyUsageBits ? [keyUsageBits[word as keyof typeof keyUsageBits]] : [],
  );
  const extended = usages.flatMap((word) =>
    word in extendedUsageOids ? [extendedUsageOids[word as keyof typeof extendedUsageOids]] : [],
  );
  return { keyUsageBits: [...new Set<number>(bits)].sort((a, b) => a - b), extended: [...new Set(extended)] };
}

/** Returns the validation errors for a list of usages. Each includes a field path such as `usages[2]`. */
function usageProblems(usages: readonly string[]): PkiProblem[] {
  if (usages.length === 0) return [{ path: 'usages', message: 'is empty; at least one usage is required' }];
  return usages.flatMap((word, index) =>
    isKeyUsage(word)
      ? []
      : [
          {
            path: `usages[${index}]`,
            message: `${JSON.stringify(word)} is unknown; valid usages: ${knownKeyUsages.join(', ')}`,
          },
        ],
  );
}

/**
 * Converts X.509 usages to cfssl names. If a usage has several names, the first is used. Unknown OIDs are returned
 * unchanged.
 */
export function cfsslUsageNames(found: X509Usages): string[] {
  const wordOf = (table: Record<string, number | string>, value: number | string) =>
    Object.keys(table).find((word) => table[word] === value) ?? String(value);
  return [
    ...found.keyUsageBits.map((bit) => wordOf(keyUsageBits, bit)),
    ...found.extended.map((oid) => wordOf(extendedUsageOids, oid)),
  ];
}

export const extendedUsageOid = extendedUsageOids;
