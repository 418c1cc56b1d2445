/** Draws a company's CA hierarchy. The seed fixes its shape; keys and serial numbers are random. */
import { mkdtempSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { SimChance } from '../../simulated/chance.js';
import { type Ca, type CaSpec, createCa, createSigner, openssl } from './openssl.js';
import { type CaDeliveryOptions, ordinaryCaTraits, unusualCaTraits } from './traits.js';

export interface CaHierarchySpec {
  /** The number of CAs to create. */
  readonly depth: number;
  /** Level 0 is the topmost of them. */
  readonly traits: readonly { readonly name: string; readonly level: number }[];
}

export interface CaHierarchy {
  readonly root: Ca;
  /** The value of `pki.etcdCa` or `pki.peerCa`. */
  readonly setting: object;
}

export const plainHierarchySpec: CaHierarchySpec = { depth: 2, traits: [] };

/**
 * Every third seed is ordinary. The others cycle through the unusual traits, one each, so that no defect masks another.
 */
export function randomHierarchySpec(seed: number, chance: SimChance): CaHierarchySpec {
  const depth = chance.pick([1, 2, 2, 2, 3, 3, 4]);
  const names = chance.shuffled(Object.keys(ordinaryCaTraits)).slice(0, chance.int(2, 5));
  const unusual = Object.keys(unusualCaTraits);
  if (seed % 3 !== 0) names.push(unusual[(seed - Math.ceil(seed / 3)) % unusual.length]!);
  return { depth, traits: names.map((name) => ({ name, level: chance.int(0, depth - 1) })) };
}

export function unusualTraitOf({ traits }: CaHierarchySpec): string | undefined {
  return traits.find(({ name }) => name in unusualCaTraits)?.name;
}

export function describeHierarchySpec({ depth, traits }: CaHierarchySpec): string {
  return [`depth ${depth}`, ...traits.map(({ name, level }) => `${name} @${level}`)].join(', ');
}

/** Creates the CAs in a new directory inside `parent`, below `root` if there is one. */
export async function createCaHierarchy(
  parent: string,
  { depth, traits }: CaHierarchySpec,
  root?: Ca,
): Promise<CaHierarchy> {
  const dir = mkdtempSync(join(parent, 'company-'));
  const delivery: CaDeliveryOptions = { encode: (pems) => pems.join(''), keyCommand: 'pkey -in key.pem' };
  const chain = root === undefined ? [] : [root];
  const specs = Array.from({ length: depth }, (_, level) =>
    plainSpec(`Level ${chain.length + level} CA ${dir.slice(-6)}`),
  );
  for (const { name, level } of traits)
    (ordinaryCaTraits[name] ?? unusualCaTraits[name])!({
      ca: specs[level]!,
      below: depth - 1 - level,
      delivery,
    });
  for (const [level, spec] of specs.entries())
    chain.unshift(await createCa(join(dir, String(level)), spec, chain[0]));
  const signing = chain[0]!;
  const cert = join(dir, 'chain');
  const key = join(dir, 'key');
  writeFileSync(cert, delivery.encode(chain.map(({ pem }) => pem)));
  const { signerUsages, keyCommand } = delivery;
  const hasTraditionalFormat = /^(RSA|EC):/.test(signing.spec.key);
  await openssl(signing.dir, hasTraditionalFormat ? keyCommand : keyCommand.replace(' -traditional', ''), [
    '-out',
    key,
  ]);
  return {
    root: chain.at(-1)!,
    setting:
      signerUsages === undefined ? { cert, key } : { cert, signer: [createSigner(signing, signerUsages)] },
  };
}

function plainSpec(name: string): CaSpec {
  return {
    subject: `/O=Company/CN=${name}`,
    key: 'EC:P-256',
    digest: 'sha256',
    isPss: false,
    days: [-10, 5475],
    stringMask: 'utf8only',
    extensions: {
      basicConstraints: 'critical,CA:true',
      keyUsage: 'critical,keyCertSign,cRLSign',
      subjectKeyIdentifier: 'hash',
    },
  };
}
